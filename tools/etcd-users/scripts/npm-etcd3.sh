#!/usr/bin/env bash
# The npm client etcd3, with all members as its hosts. See lib.sh for the environment.
# It turns authentication on for a moment: do not share the cluster with another test.
. "$(dirname "$0")/lib.sh"
need node

step "the client"
timeout 160 node "$(dirname "$0")/npm-etcd3.cjs" "$urls" 2>&1 | tee "$work/client.log" || fail "$(tail -1 "$work/client.log")"
checks=$(sed -n 's/^checks: //p' "$work/client.log")
[ -n "$checks" ] || fail "it ended early"
pass
