#!/bin/sh
# Prints the directory for the tests' temporary files: memory, if it has 4 GB free and
# can run programs. Only the crash tests depend on a disk, and they do not use this.
if [ -n "${TMPDIR:-}" ]; then
	echo "$TMPDIR"
	exit
fi
free=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }')
if [ "${free:-0}" -ge 4194304 ] && [ -w /dev/shm ] && ! grep -q ' /dev/shm .*noexec' /proc/mounts; then
	echo /dev/shm
else
	echo /tmp
fi
