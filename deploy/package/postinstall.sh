#!/bin/sh
set -e
getent group surehook >/dev/null || groupadd --system surehook
getent passwd surehook >/dev/null ||
	useradd --system --gid surehook --no-create-home --home-dir /var/lib/surehook --shell /usr/sbin/nologin surehook

if [ ! -e /var/lib/surehook ]; then
	# Without a key, the server would generate one and print it to the journal.
	if [ ! -e /etc/surehook/surehook.env ]; then
		key=$(od -An -v -N32 -tx1 /dev/urandom | tr -d ' \n')
		(umask 077 && echo "SUREHOOK_ADMIN_KEY=${key:?}" >/etc/surehook/surehook.env)
		echo "The first admin key is in /etc/surehook/surehook.env."
	fi
	install -d -m 700 -o surehook -g surehook /var/lib/surehook
	echo "Start Surehook with: systemctl enable --now surehook"
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart surehook.service || echo "Surehook did not restart: see journalctl -u surehook" >&2
fi
