name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml
    with:
      platforms: true

  install:
    runs-on: ubuntu-latest # not in a container: Podman needs namespaces and control groups
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the rolling upgrade builds earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Copy the checkout to where root owns it and the user postgres can read it
        run: sudo cp -R "$GITHUB_WORKSPACE" /srv/surehook
      - run: sudo env PATH="$PATH" make -C /srv/surehook test-install

  release:
    needs: [test, install]
    runs-on: ubuntu-latest
    timeout-minutes: 40
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Compare the tag with the source's version
        run: test "${GITHUB_REF_NAME%%-*}" = "v$(make -s version)"
      - run: make dist VERSION="$GITHUB_REF_NAME" SDKS='python typescript'
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes --prerelease="$PRERELEASE"
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
