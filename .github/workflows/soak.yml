# Runs the tiers `full` and `soak` every week, and for each release. A part that has failed can be run again alone.
# Two more jobs check what CI does not build: the core tests without OpenSSL, and the wheel of the release profile.
name: soak
on:
  schedule: [{ cron: "17 2 * * 6" }]
  workflow_dispatch:
  workflow_call:

permissions: { contents: read }

defaults: { run: { shell: bash } }

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        part: [full, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24]
    runs-on: ubuntu-24.04
    container: { image: "rust:trixie", options: --init }
    env: { CI: "true" }
    steps:
      - uses: actions/checkout@v4
        # One test builds the runtime of an earlier commit.
        with: { fetch-depth: 0 }
      - name: install the toolchain
        run: |
          rustup toolchain install
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - uses: actions/setup-go@v5
        with: { go-version: stable, cache: false }
      - name: install the Debian packages of the tests
        run: |
          apt-get update
          cargo xtask test packages soak | xargs apt-get install --yes --no-install-recommends
      - if: matrix.part == 'full'
        run: cargo xtask test full
      - if: matrix.part != 'full'
        run: cargo xtask test soak --part ${{ matrix.part }}/24

  core:
    runs-on: ubuntu-24.04
    # This image has no OpenSSL headers.
    container: { image: "rust:slim-bookworm", options: --init }
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends git make
      - uses: actions/checkout@v4
      - name: install the toolchain
        run: |
          rustup toolchain install
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: cargo xtask test

  wheel:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: astral-sh/setup-uv@v6
      - run: rustup toolchain install
      - run: cargo xtask package
      - run: bash .github/smoke-wheel.sh target/package/*.whl
