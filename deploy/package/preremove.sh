#!/bin/sh
set -e
# This also runs during an upgrade. For a removal, dpkg passes "remove" and rpm passes 0.
case $1 in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable --now surehook.service || true
	fi
	;;
esac
