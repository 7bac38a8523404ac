#!/usr/bin/env bash
# Lints the Python and JavaScript files added since a commit. The linters are installed in the user's cache directory.
set -euo pipefail
cd "$(dirname "$0")/.."
base=$1
ruff=0.17.8 mypy=2.5.0 eslint=10.17.0
requirements=$(git hash-object examples/bridge/requirements.txt)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/surehook-tests/ruff-$ruff-mypy-$mypy-eslint-$eslint-${requirements:0:12}

scripts/install-test-deps.sh lint-new
if [ ! -e "$tools/.complete" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check "ruff==$ruff" "mypy==$mypy" --requirement examples/bridge/requirements.txt
  npm install --prefix "$tools" --ignore-scripts --no-audit --no-fund --loglevel=error "eslint@$eslint" @eslint/js@10.0.1 globals@17.16.0
  echo 'const { node, browser } = require("globals");
module.exports = [require("@eslint/js").configs.recommended, { languageOptions: { globals: { ...node, ...browser } } }];' >"$tools/eslint.config.cjs"
  touch "$tools/.complete"
fi

added() { git diff --name-only --find-renames -l0 --diff-filter=A "$base" -- "$@"; }
added '*.py' | xargs -r "$tools/bin/ruff" check --no-cache
"$tools/bin/mypy" --strict --cache-dir "$tools/mypy-cache" examples/bridge
"$tools/bin/mypy" --strict --cache-dir "$tools/mypy-cache" --ignore-missing-imports internal/testkit/motoserver/testdata
added '*.js' '*.mjs' | xargs -r "$tools/node_modules/.bin/eslint" --config "$tools/eslint.config.cjs"
