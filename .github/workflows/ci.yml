name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      platforms:
        description: Vet for macOS and Windows, even if no platform code has changed
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - job: static
            stages: vet lint-new ${{ inputs.platforms && 'vet-platforms' || 'vet-changed-platforms' }}
          - job: tests
            stages: test test-rest
          - job: race
            stages: race
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm # as root: what is missing is installed by package name
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linter compares with an earlier commit
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE" # the checkout is another user's
      - id: go
        run: |
          echo "version=$(go env GOVERSION)" >>"$GITHUB_OUTPUT"
          echo "cache=$(go env GOCACHE)" >>"$GITHUB_OUTPUT"
          echo "path=$(go env GOPATH)" >>"$GITHUB_OUTPUT"
      # An entry is written once for each set of dependencies and tools, which are most of the compile time.
      - uses: actions/cache@v4
        with:
          path: |
            ${{ steps.go.outputs.cache }}
            ${{ steps.go.outputs.path }}
          key: ${{ matrix.job }}-${{ steps.go.outputs.version }}-${{ hashFiles('go.sum', 'Makefile') }}
          restore-keys: ${{ matrix.job }}-${{ steps.go.outputs.version }}-
      # Debian's Python and Node.js are older than the client packages need.
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-java@v5
        if: matrix.job != 'static' # Kafka and Keycloak run on it
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2 # the install script gets Traefik and gh with it
        if: matrix.job != 'static'
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stages }}
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - uses: actions/upload-artifact@v4
        if: always() && matrix.job != 'static' # the console's pictures say most when a test has failed
        with:
          name: artifacts-${{ matrix.job }}
          path: artifacts/
          if-no-files-found: ignore
          retention-days: 30
