# Shared by the scripts for Kubernetes, which source it after lib.sh: starts kube-apiserver on $urls, and calls it.
port=${PORT_BASE:-6440}
server=https://127.0.0.1:$port
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" >"$work/tokens.csv"
must openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=acceptance \
  -addext subjectAltName=IP:127.0.0.1 -keyout "$work/key.pem" -out "$work/cert.pem"
export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache KUBERC=off
cat >"$KUBECONFIG" <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "it",
 "clusters": [{"name": "it", "cluster": {"server": "$server", "certificate-authority": "$work/cert.pem"}}],
 "users": [{"name": "it", "user": {"token": "$token"}}],
 "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it", "namespace": "shop"}}]}
END

k() { timeout 20 kubectl --request-timeout=15s "$@"; }
curl_api=(curl -sS --cacert "$work/cert.pem" -H "Authorization: Bearer $token" -H 'Content-Type: application/json')
api() { local path=$1; shift; "${curl_api[@]}" -m 15 "$server$path" "$@"; }
field() { local filter=$1; shift; api "$@" | jq -r "$filter"; }
maps=/api/v1/namespaces/shop/configmaps
# Secrets have no watch cache here, so their lists and watches go to the store itself.
secrets=/api/v1/namespaces/shop/secrets
prefix=/registry-$(openssl rand -hex 4)

start_apiserver() {
  start apiserver kube-apiserver --etcd-servers="$urls" --etcd-prefix="$prefix" \
    --etcd-compaction-interval=10s --event-ttl=15s --watch-cache-sizes='secrets#0' \
    --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$port" --endpoint-reconciler-type=none \
    --tls-cert-file="$work/cert.pem" --tls-private-key-file="$work/key.pem" --token-auth-file="$work/tokens.csv" \
    --service-account-key-file="$work/cert.pem" --service-account-signing-key-file="$work/key.pem" \
    --service-account-issuer="$server" --service-cluster-ip-range=10.0.0.0/24 \
    --authorization-mode=RBAC --profiling=false
  apiserver=$!
  within 70 ready_or_gone
  kill -0 "$apiserver" 2>/dev/null || fail "kube-apiserver ended"
}
ready_or_gone() { ! kill -0 "$apiserver" || prints ok api /readyz; }

# create PATH NAME...: empty objects, over one connection. One that exists already counts as created.
create() {
  local path=$1 name calls=()
  shift
  for name; do
    calls+=(--next "${curl_api[@]:1}" -m 15 -o /dev/null -w '%{http_code}\n' -d "{\"metadata\":{\"name\":\"$name\"}}" "$server$path")
  done
  [ "$(timeout 40 curl "${calls[@]:1}" | grep -cE '^(201|409)$')" = $# ]
}
