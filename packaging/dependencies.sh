#!/usr/bin/env bash
# Checks that the system has what these groups of dependencies.txt need. With apt, it names the missing packages and installs them. On other
# distributions, it prints the command and fails. It never removes a package or enables a service, and needs root only to install.
#
#   dependencies.sh GROUP...
set -euo pipefail
table=$(dirname "$0")/dependencies.txt
groups=" ${*:?usage: dependencies.sh GROUP...} "

is_present() {
  local name=${1#*:}
  case $1 in
    library:*) pkg-config --exists "$name" ;;
    command:*) PATH=$PATH:/usr/sbin:/sbin command -v "$name" ;;
    python:*) /usr/bin/python3 -c "import importlib.util, sys; sys.exit(not importlib.util.find_spec('$name'))" ;;
    file:*) compgen -G "$name" ;;
    *) false ;;
  esac > /dev/null 2>&1
}

# Prints the missing packages by their names in a column of the table, counted from 0.
missing() {
  local row group
  while read -r -a row; do
    [[ ${row[0]:-#} != \#* ]] || continue
    for group in ${row[0]//,/ }; do
      if [[ $groups == *" $group "* ]] && ! is_present "${row[1]}"; then echo "${row[$1]}"; fi
    done
  done < "$table" | sort -u | paste -s -d ' '
}

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

advise() { fail "Some required packages are missing. Install them as root, and then run make again:" "  $*"; }

install_with_apt() {
  local sudo=() install=(install --no-remove --no-upgrade --no-install-recommends "$@") plan tool
  if [ "$(id -u)" != 0 ]; then
    command -v sudo > /dev/null || advise "apt-get update && apt-get ${install[*]}"
    sudo=(sudo)
  fi
  echo "These packages are missing, and will be installed with apt: $*"
  "${sudo[@]}" apt-get update -qq || advise "apt-get update && apt-get ${install[*]}"
  plan=$(apt-get --simulate "${install[@]}") || fail "$plan" "apt cannot install these packages beside the present ones. Nothing was changed."
  echo "With their dependencies: $(sed -n 's/^Inst \([^ ]*\).*/\1/p' <<< "$plan" | paste -s -d ' ')"
  # A dependency may include a service, as man-db does. Debian's package scripts enable and start services through these tools, which
  # are replaced for this one command. Unlike a policy-rc.d file, that leaves nothing behind if the command is interrupted.
  stubs=$(mktemp -d)
  trap 'rm -r "$stubs"' EXIT
  for tool in deb-systemd-helper deb-systemd-invoke update-rc.d invoke-rc.d; do ln -s /bin/true "$stubs/$tool"; done
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -y -qq -o DPkg::Lock::Timeout=300 \
    -o "DPkg::Path=$stubs:/usr/sbin:/usr/bin:/sbin:/bin" "${install[@]}" > "$stubs/log" 2>&1 < /dev/null || fail "$(tail -n 30 "$stubs/log")"
}

read -r -a packages <<< "$(missing 2)"
if [ ${#packages[@]} = 0 ]; then
  exit
elif command -v apt-get > /dev/null; then
  install_with_apt "${packages[@]}"
  [ -z "$(missing 1)" ] || fail "The packages are installed, but these were not found: $(missing 1). Check PATH and PKG_CONFIG_PATH."
elif [[ $groups == *" proof "* || $groups == *" package "* ]]; then
  fail "This target needs Debian, with the packages ${packages[*]}."
elif command -v dnf > /dev/null; then
  advise "dnf install $(missing 3)"
elif command -v zypper > /dev/null; then
  advise "zypper install $(missing 4)"
elif command -v pacman > /dev/null; then
  advise "pacman -S --needed $(missing 5)"
else
  advise "your distribution's equivalents of the Debian packages ${packages[*]}"
fi
