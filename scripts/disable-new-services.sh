#!/bin/sh
# Debian packages enable their services at boot. install-test-deps.sh undoes that by running
# this script before and after dpkg. ROOT is for tests.
#
# Usage: disable-new-services.sh before|after [ROOT]
set -eu
root=${2:-}
state=$root/run/surehook-enabled-services

# each_link FUNCTION calls FUNCTION SERVICE LINK for each link that enables a systemd unit or
# an init script. An upgrade may move a link, so services are compared by name.
each_link() {
	for link in "$root"/etc/systemd/system/* "$root"/etc/systemd/system/*/* \
		"$root"/etc/systemd/user/* "$root"/etc/systemd/user/*/* "$root"/etc/rc?.d/S*; do
		[ -L "$link" ] || continue
		target=$(readlink "$link")
		[ "$target" != /dev/null ] || continue # a masked unit
		name=${target##*/}
		"$1" "${name%.service}" "$link"
	done
}

print_name() { echo "$1"; }

disable_if_new() {
	while IFS= read -r enabled; do
		if [ "$enabled" = "$1" ]; then return; fi
	done <"$state"
	echo "Disabling $2"
	case $2 in
	# Without any link, the package's next upgrade would enable the init script again.
	"$root"/etc/rc?.d/*) mv "$2" "${2%/*}/K${2##*/S}" ;;
	*) rm "$2" ;;
	esac
}

case ${1:-} in
before) each_link print_name >"$state" ;;
after)
	[ -f "$state" ] || { echo "$0: 'before' has not run" >&2 && exit 1; }
	each_link disable_if_new
	rm "$state"
	;;
*) echo "usage: $0 before|after [ROOT]" >&2 && exit 2 ;;
esac
