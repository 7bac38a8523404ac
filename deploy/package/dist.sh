#!/bin/sh
# Builds release archives, packages and checksums. Run it with make dist.
set -eu
: "${GO:?}" "${NFPM:?}" "${DIST:?}" "${TARGETS:?}"
VERSION=${VERSION#v}
if ! echo "$VERSION" | grep -Eqx '[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?'; then
	echo "VERSION must look like 1.2.3 or v1.2.3-rc.1, not '$VERSION'" >&2
	exit 1
fi
umask 022
root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
mkdir "$work/out" "$work/completions"

# shellcheck disable=SC2086 # a list
sdk/build.sh "$work/out" "$VERSION" ${SDKS:-}

build() {
	GOOS=$1 GOARCH=$2 "$GO" build -trimpath -o "$3/" \
		-ldflags "-s -w -X github.com/surehook/surehook/internal/cli.Version=$VERSION -X github.com/surehook/surehook/internal/buildinfo.commit=${COMMIT:-}" \
		./cmd/surehook
}

build "$("$GO" env GOHOSTOS)" "$("$GO" env GOHOSTARCH)" "$work"
for shell in bash zsh fish; do
	"$work/surehook" completion $shell >"$work/completions/surehook.$shell"
done
"$work/surehook" completion powershell >"$work/completions/surehook.ps1"

for target in $TARGETS; do
	os=${target%/*} arch=${target#*/}
	name=surehook_${VERSION}_${os}_$arch
	echo "building $name"
	build "$os" "$arch" "$work/$name"
	cp -R LICENSE README.md CHANGELOG.md deploy/prometheus/rules.yml "$work/completions" "$work/$name"
	if [ "$os" = windows ]; then
		(cd "$work" && zip -qr "out/$name.zip" "$name")
	else
		tar -C "$work" --owner=0 --group=0 -czf "$work/out/$name.tar.gz" "$name"
	fi
	if [ "$os" = linux ]; then
		for format in deb rpm; do
			(cd "$root/deploy/package" && VERSION=$VERSION ARCH=$arch STAGE=$work/$name \
				"$NFPM" package --target "$work/out/$name.$format" >/dev/null)
		done
	fi
done

(cd "$work/out" && sha256sum surehook* >checksums.txt)
mkdir -p "$DIST"
mv "$work/out"/* "$DIST"
