# Tests a version tag, and publishes the packages of `cargo xtask package` as a release of this repository.
name: release
on:
  push: { tags: ["v[0-9]*"] }

permissions: { contents: read }

defaults: { run: { shell: bash } }

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - name: check that the tag is the version of the workspace
        run: |
          version=$(sed -n '/^\[workspace\.package\]/,/^\[/ s/^version = "\(.*\)"$/\1/p' Cargo.toml)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version"
            exit 1
          fi

  test:
    needs: version
    runs-on: ubuntu-24.04
    # `.ci/run` installs Debian packages, and expects to be root.
    container: { image: "rust:trixie", options: --init }
    env: { CI: "true" }
    steps:
      - uses: actions/checkout@v4
      - name: install the toolchain
        run: |
          rustup toolchain install
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  soak:
    needs: version
    uses: ./.github/workflows/soak.yml

  package:
    needs: version
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A binary needs a glibc at least as new as the one it was linked with. This image has glibc 2.35 and OpenSSL 3.
    container: { image: "ubuntu:22.04", options: --init }
    env: { DEBIAN_FRONTEND: noninteractive }
    steps:
      - name: install a C compiler and rustup
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends build-essential ca-certificates curl git libssl-dev pkg-config
          curl --proto '=https' --fail --silent --show-error https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - uses: actions/checkout@v4
      - name: install the toolchain of rust-toolchain.toml
        run: rustup toolchain install
      - run: cargo xtask package
      - name: install the Debian package and the archive
        working-directory: target/package
        run: |
          version=${GITHUB_REF_NAME#v}
          sha256sum --check ./*.sha256
          apt-get install --yes --no-install-recommends ./*.deb
          test "$(/usr/bin/topology --version)" = "topology $version"
          tar xzf "topology-$version-linux-$(uname -m).tar.gz" --strip-components 1 -C /usr/local
          test "$(/usr/local/bin/topology --version)" = "topology $version"
      - name: create and start a project outside the checkout
        run: |
          cd "$RUNNER_TEMP"
          /usr/local/bin/topology new smoke
          cd smoke
          # The only installed toolchain, which is not a default.
          cp "$GITHUB_WORKSPACE/rust-toolchain.toml" .
          /usr/local/bin/topology up --detach --wait
          /usr/local/bin/topology down
      - uses: astral-sh/setup-uv@v6
      - name: install the wheel, and run a Python service without Rust
        run: bash .github/smoke-wheel.sh target/package/*.whl
      - uses: actions/upload-artifact@v4
        with:
          name: packages-linux-${{ runner.arch }}
          path: |
            target/package/*.tar.gz
            target/package/*.deb
            target/package/*.whl
            target/package/*.sha256
          if-no-files-found: error

  package-macos:
    needs: version
    # Apple silicon. The packages need at least the runner's version of macOS.
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v4
      - name: install the toolchain of rust-toolchain.toml, and OpenSSL
        run: |
          rustup toolchain install
          brew install openssl@3
          echo "OPENSSL_DIR=$(brew --prefix openssl@3)" >> "$GITHUB_ENV"
      - run: cargo xtask package
      - name: install the archive
        working-directory: target/package
        run: |
          version=${GITHUB_REF_NAME#v}
          shasum --algorithm 256 --check ./*.sha256
          tar xzf "topology-$version-darwin-aarch64.tar.gz" --strip-components 1 -C "$RUNNER_TEMP"
          test "$("$RUNNER_TEMP/bin/topology" --version)" = "topology $version"
      - name: create and start a project, in a path with a space and with the limit of open files of a terminal
        run: |
          ulimit -Sn 256
          PATH=$RUNNER_TEMP/bin:$PATH
          mkdir "$RUNNER_TEMP/my projects"
          cd "$RUNNER_TEMP/my projects"
          topology new smoke
          cd smoke
          cp "$GITHUB_WORKSPACE/rust-toolchain.toml" .
          topology up --detach --wait
          topology down
      - uses: astral-sh/setup-uv@v6
      - name: install the wheel, and run a Python service without Rust
        run: bash .github/smoke-wheel.sh target/package/*.whl
      - uses: actions/upload-artifact@v4
        with:
          name: packages-macos-${{ runner.arch }}
          path: |
            target/package/*.tar.gz
            target/package/*.whl
            target/package/*.sha256
          if-no-files-found: error

  publish:
    needs: [test, soak, package, package-macos]
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v4
        with: { pattern: packages-*, merge-multiple: true }
      - name: publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check ./*.sha256
          options=(--verify-tag --title "topology ${GITHUB_REF_NAME#v}")
          if [[ $GITHUB_REF_NAME == *-* ]]; then options+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${options[@]}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)." \
            ./*.tar.gz ./*.deb ./*.whl ./*.sha256
