# Replaces the programs of docs/guides/operations/production.md that would change this machine or reach another one.
# Each machine is the directory $MACHINES/NAME, and $MACHINE is the name of this one.
set -euo pipefail

hostname() { echo "$MACHINE"; }

# The test uses the Prometheus on its PATH, and a user id without a name.
apt-get() { :; }
useradd() { :; }

# dkv and dkvctl are those of the clone. $MACHINES/package has the files of tools/deploy that the package lists.
npm() {
  local modules=$MACHINES/$MACHINE/node_modules
  case "$1 $2" in
    "install --global") test -f "$3" && mkdir "$modules" && cp -r "$MACHINES/package" "$modules/dkv" ;;
    "root --global") echo "$modules" ;;
    *) return 1 ;;
  esac
}

# Copies to root@ADDRESS:, which is a link to the home directory there.
scp() { cp "${@:1:$#-1}" "$MACHINES/${!#}/"; }

# The test starts the service when the block has ended.
systemctl() { echo "$*" >> "$MACHINES/$MACHINE/systemctl"; }
