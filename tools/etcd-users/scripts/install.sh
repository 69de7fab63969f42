#!/usr/bin/env bash
# Installs the programs that the acceptance scripts drive into one folder.
#   install.sh DIR [conda] [debian]      (both parts when none is named)
# Afterwards put DIR/bin first on PATH. Debian's packages are unpacked, not installed:
# nothing outside DIR changes and no service starts. DIR must be readable by the user
# "nobody" when the scripts run as root, because PostgreSQL refuses to run as root.
set -euo pipefail

[ $# -ge 1 ] || { echo "usage: install.sh DIR [conda] [debian]" >&2; exit 2; }
mkdir -p "$1/bin"
dir=$(cd "$1" && pwd)
shift
[ $# -gt 0 ] || set -- conda debian

# launcher NAME LINE...: a small script in DIR/bin, in which $root is DIR.
launcher() {
  local name=$1
  shift
  printf '%s\n' '#!/usr/bin/env bash' 'root=$(cd "$(dirname "$0")/.." && pwd)' "$@" >"$dir/bin/$name"
  chmod 755 "$dir/bin/$name"
}

part_conda() {
  command -v micromamba >/dev/null || { echo "micromamba is not on PATH: install it for Kubernetes and Traefik" >&2; exit 1; }
  micromamba create -q -y -p "$dir/conda" -c conda-forge \
    'kubernetes-server=1.34' 'kubernetes-client=1.34' traefik
  for name in kube-apiserver kube-controller-manager kubectl traefik; do
    [ -x "$dir/conda/bin/$name" ] || { echo "conda-forge gave no $name" >&2; exit 1; }
    ln -sf "../conda/bin/$name" "$dir/bin/$name"
  done
}

part_debian() {
  local major
  major=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p' | head -1)
  [ -n "$major" ] || { echo "apt knows no postgresql: run apt-get update" >&2; exit 1; }
  mkdir -p "$dir/archives/partial" "$dir/debian"
  # Downloads the named packages and whatever they need that this system lacks.
  apt-get -qq -y install --download-only --reinstall --no-install-recommends \
    -o Dir::Cache::archives="$dir/archives" -o Debug::NoLocking=1 -o APT::Sandbox::User="$(id -un)" \
    patroni python3-etcd "postgresql-$major" "postgresql-client-$major" \
    python3-etcd3 prometheus etcd-client etcd-server jq
  for package in "$dir"/archives/*.deb; do dpkg-deb -x "$package" "$dir/debian"; done
  rm -rf "$dir/archives"

  local libraries='export LD_LIBRARY_PATH=$(echo "$root"/debian/usr/lib/*-linux-gnu)'
  # Debian's compiled modules need Debian's interpreter, whichever python3 comes first on PATH.
  launcher debian-python3 "$libraries" \
    'export PYTHONPATH=$root/debian/usr/lib/python3/dist-packages' \
    'exec "$(command -p -v python3)" "$@"'
  for name in patroni patronictl; do
    launcher "$name" "exec \"\$root/bin/debian-python3\" \"\$root/debian/usr/bin/$name\" \"\$@\""
  done
  for name in postgres initdb pg_ctl pg_basebackup pg_controldata pg_isready pg_rewind pg_waldump psql; do
    launcher "$name" "$libraries" "exec \"\$root/debian/usr/lib/postgresql/$major/bin/$name\" \"\$@\""
  done
  for name in prometheus promtool etcd etcdctl; do ln -sf "../debian/usr/bin/$name" "$dir/bin/$name"; done
  launcher jq "$libraries" 'exec "$root/debian/usr/bin/jq" "$@"'
  # Shows that the modules load, and leaves their byte code, without which each start takes seconds.
  "$dir/bin/debian-python3" -c \
    'import patroni.__main__, patroni.api, patroni.ctl, patroni.dcs.etcd3, patroni.ha, etcd3'
}

for part in "$@"; do
  case $part in
    conda | debian) "part_$part" ;;
    *) echo "unknown part: $part" >&2; exit 2 ;;
  esac
done
echo "installed: put $dir/bin first on PATH"
