#!/bin/sh
# Regenerates cmd/surehook/default.pgo from the burst benchmark. Run it with make pgo.
set -eu
: "${GO:?}"
CPU_PROFILE_DIR=$(mktemp -d)
export CPU_PROFILE_DIR
trap 'rm -rf "$CPU_PROFILE_DIR"' EXIT
trap 'exit 1' INT TERM

# The profile records this path, so it is relative. -trimpath does the same for sources.
binary=bin/surehook-cpuprofile
"$GO" build -trimpath -pgo=off -tags cpuprofile -o $binary ./cmd/surehook
"$GO" run ./bench --traffic --scenario burst --store sqlite,postgres --duration 7s --baseline none --binary $binary ||
	echo "using the profiles although the benchmark missed a target" >&2
# SQLite is translated C, already optimized, and the slowest package to compile.
"$GO" tool pprof -proto -symbolize=none -ignore go-sqlite3-wasm -output cmd/surehook/default.pgo $binary "$CPU_PROFILE_DIR"/*.prof
