#!/usr/bin/env bash
# Moves a kube-apiserver with its objects from a real etcd to the store, by the steps of docs/guides/operations/moving-from-etcd.md.
# See lib.sh for the environment. The store must be empty.
. "$(dirname "$0")/lib.sh"
need kube-apiserver kubectl etcd dkvctl curl jq openssl
. "$(dirname "$0")/apiserver.sh"

store=$urls
urls=http://127.0.0.1:$((port + 1))
peer=http://127.0.0.1:$((port + 2))
mirror=(dkvctl --endpoint="$hosts" mirror --from="$urls")
objects() { field '[.items[] | .metadata.name + " " + .metadata.uid] | join(",")' "$1"; }
watch_from() { field '"\(.type) \(.object.code)"' "$1?watch=1&timeoutSeconds=5&resourceVersion=$2"; }

step "Kubernetes runs on etcd"
start etcd etcd --data-dir="$work/etcd" --listen-client-urls="$urls" --advertise-client-urls="$urls" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer"
etcd=$!
start_apiserver
must k create namespace shop
must create $maps $(seq -f 'item-%03g' 1 60)

step "the mirror copies, and follows"
start mirror "${mirror[@]}"
within 30 grep following "$work/mirror.log"
must create $secrets one two

fault

must create $maps after-fault
must api "$maps/item-055" -f -X DELETE
within 30 "${mirror[@]}" --compare
old_object=$(api "$maps/item-001")
before=$(objects $maps; objects $secrets)

step "the switch"
stop KILL "$apiserver"
must "${mirror[@]}" --finish
stop KILL "$etcd"
urls=$store
start_apiserver

step "all objects are there, and revisions of etcd match nothing"
must test "$before" = "$(objects $maps; objects $secrets)"
old_version=$(jq -r .metadata.resourceVersion <<<"$old_object")
must prints true field "(.metadata.resourceVersion | tonumber) > $old_version" "$maps/item-001"
must prints Conflict field .reason "$maps/item-001" -X PUT -d "$old_object"
for path in $maps $secrets; do must prints "ERROR 410" watch_from "$path" "$old_version"; done
must create $maps after-move

pass
