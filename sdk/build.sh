#!/bin/sh
# Builds the Python wheel and the npm archive from copies of their sources. Run it with make sdk or make dist.
set -eu
usage="usage: $0 DIRECTORY VERSION [python] [typescript]"
out=${1:?$usage}
version=${2:?$usage}
version=${version#v}
shift 2
[ $# -gt 0 ] || exit 0
# Python's version rules allow no other suffix.
if ! echo "$version" | grep -Eqx '[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc|dev)\.?[0-9]*)?'; then
	echo "VERSION must look like 1.2.3, optionally with -alpha.N, -beta.N, -rc.N or -dev.N, not '$version'" >&2
	exit 1
fi
mkdir -p "$out"
out=$(CDPATH='' cd "$out" && pwd)
sdk=$(CDPATH='' cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

build_python() {
	cp -R LICENSE README.md surehook "$1"
	sed "s/^version = .*/version = \"$version\"/" pyproject.toml >"$1/pyproject.toml"
	python=python3
	if ! $python -m pip --version >/dev/null 2>&1; then
		$python -m venv "$work/venv"
		python=$work/venv/bin/python
	fi
	"$python" -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$out" "$1"
}

build_typescript() {
	cp -R LICENSE README.md package.json package-lock.json tsconfig.json build.mjs src "$1"
	static=internal/server/console/kit/layout/static
	mkdir -p "$work/$static"
	cp "$sdk/../$static/embed.js" "$work/$static"
	cd "$1"
	npm ci --include=dev --prefer-offline --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null
	node build.mjs
	npm pkg set "version=$version"
	npm pack --ignore-scripts --loglevel=error --pack-destination "$out" >/dev/null
}

for language; do
	case $language in
	python | typescript) ;;
	*) echo "$usage" >&2 && exit 2 ;;
	esac
	echo "building the $language package in $out"
	mkdir -p "$work/sdk/$language"
	cd "$sdk/$language"
	"build_$language" "$work/sdk/$language"
done
