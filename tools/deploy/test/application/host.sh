# Replaces the programs of docs/guides/applications/production.md that would change this machine or reach another one.
# Each host is a directory in $SITE.
set -eu

hostname() { basename "$PWD" .example.org; }
loginctl() { :; }
npx() { test "$1 $2" = "--no --" && shift 2 && "$@"; }
npm() { test "$1" = ci && test -f package-lock.json -a -f dkv-*.tgz && ln -sfn "$SITE/modules" node_modules; }

scp() {
  local target=${!#}
  target=${target#app@}
  cp "${@:1:$#-1}" "$SITE/${target%:}/"
}
