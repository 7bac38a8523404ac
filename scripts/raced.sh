#!/bin/sh
# Prints those of the given packages in which the race detector could find something.
set -eu

# These start the binary, or test the tools.
not_product='/(bench|deploy|e2e|examples|scripts|testkit)(/|$)'

# A package qualifies if it or one of its tests starts a goroutine or a server, uses a test
# harness or a store, or needs the detector's pointer checks.
goroutines='^[[:space:]]*go |\.Go\(|\.Parallel\(|AfterFunc\(|Bubble\(|httptest|net\.Listen'
imports='"unsafe"|/testkit/|surehook/(engine|store/sqlite|store/postgres|internal/app)"'

packages=$("${GO:-go}" list -f '{{.ImportPath}} {{.Dir}}' "$@")
echo "$packages" | while read -r package dir; do
	if echo "$package" | grep -qE "$not_product"; then continue; fi
	if grep -qE "$goroutines|$imports" "$dir"/*.go; then echo "$package"; fi
done
