# shellcheck shell=bash
# Virtual environments for the scripts of this folder.
log=$(mktemp)
trap 'rm -f "$log"' EXIT
fail() {  # WHAT; the log of the last command has the reason
  if grep -qE 'Temporary failure in name resolution|Name or service not known|Connection refused|Network is unreachable|No route to host|[Tt]imed out|HTTP error 5|5[0-9][0-9] Server Error' "$log"; then
    echo "${0##*/}: $1: the package registry does not answer" >&2
    exit 1
  fi
  tail -40 "$log" >&2
  echo "${0##*/}: $1 failed (the end of its output stands above)" >&2
  exit 1
}
in_conda() { [ -d "${CONDA_PREFIX:-/nowhere}/include/capnp" ]; }  # that of environment.yml, and not conda's base
venv() {  # FOLDER PYTHON REQUIREMENT...: a virtual environment with these packages, which may be `-r FILE`
  local folder=$1 python=$2 wanted; shift 2
  wanted=$("$python" -c 'import sys; print(sys.base_prefix, sys.version_info[:2])'; echo "$*"; [ "$1" != -r ] || cat "$2")
  [ "$(cat "$folder/.has" 2> /dev/null)" != "$wanted" ] || ! "$folder/bin/python" -c '' 2> "$log" || return 0
  rm -rf "$folder"
  "$python" -m venv "$folder" > "$log" 2>&1 || fail "making $folder"
  # Most modules of these packages are never imported, and compiling them would take most of the time.
  "$folder/bin/python" -m pip install -q --no-input --no-compile "$@" > "$log" 2>&1 || fail "installing $* in $folder"
  echo "$wanted" > "$folder/.has"
}
