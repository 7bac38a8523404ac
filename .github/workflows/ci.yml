name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    container: golang:1.26-bookworm # as root: what is missing is installed by package name
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linter compares with an earlier commit
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE" # the checkout is another user's
      - uses: mamba-org/setup-micromamba@v2 # the install script gets Traefik and gh with it
        with:
          init-shell: none
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: always() # the console's pictures say most when a test has failed
        with:
          name: artifacts
          path: artifacts/
          retention-days: 30
