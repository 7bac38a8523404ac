#!/bin/sh
set -e
# Even a purge keeps the data, its owner and surehook.env, which may hold the master key.
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
