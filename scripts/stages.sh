#!/usr/bin/env bash
# Runs make targets in order, even after a failure, and prints the time that each took.
# The CPU time includes the child processes that were waited for.
set -uo pipefail

table=$(mktemp)
trap 'rm -f "$table"' EXIT
trap 'exit 130' INT

failed=
for stage; do
  echo "== $stage"
  TIMEFORMAT="$stage %0R %0U %0S"
  { time "${MAKE:-make}" --no-print-directory "$stage" 2>&3; } 3>&2 2>>"$table" || failed="$failed $stage"
done

awk '
  function clock(s) { return sprintf("%d:%02d", s / 60, s % 60) }
  function row(name, elapsed, cpu) { printf "%-16s %8s %8s\n", name, elapsed, cpu }
  BEGIN { print ""; row("stage", "elapsed", "CPU") }
  { row($1, clock($2), clock($3 + $4)); elapsed += $2; cpu += $3 + $4 }
  END { row("total", clock(elapsed), clock(cpu)) }
' "$table"
if [ -n "$failed" ]; then
  echo "FAILED stages:$failed" >&2
  exit 1
fi
