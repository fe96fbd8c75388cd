name: install topology
description: Puts `topology` on the PATH, from the cache or from the source that the workflow's `env` names.
runs:
  using: composite
  steps:
    - name: resolve the version of topology
      id: resolve
      shell: bash
      run: |
        fail() { echo "::error::$1"; exit 1; }
        if [ -n "$INSTALL_ARCHIVE_URL" ]; then
          [[ $INSTALL_ARCHIVE_SHA256 =~ ^[0-9a-fA-F]{64}$ ]] ||
            fail "set the repository variable TOPOLOGY_ARCHIVE_SHA256 to the 64 hexadecimal digits of the archive's checksum"
          # The URL is part of the key, so that a new URL with the old checksum fails instead of using the old binary.
          pin=$(echo "$INSTALL_ARCHIVE_URL $INSTALL_ARCHIVE_SHA256" | sha256sum | cut -d ' ' -f 1)
        elif [ -n "$INSTALL_REPOSITORY" ]; then
          git init --quiet --bare "$RUNNER_TEMP/topology.git"
          git -C "$RUNNER_TEMP/topology.git" fetch --quiet --depth 1 "$INSTALL_REPOSITORY" "${INSTALL_REVISION:-HEAD}" ||
            fail "cannot fetch ${INSTALL_REVISION:-HEAD}; check the repository variables TOPOLOGY_REPOSITORY and TOPOLOGY_REVISION"
          pin=$(git -C "$RUNNER_TEMP/topology.git" rev-parse 'FETCH_HEAD^{commit}')
          echo "INSTALL_COMMIT=$pin" >> "$GITHUB_ENV"
        else
          fail "set the repository variables TOPOLOGY_ARCHIVE_URL and TOPOLOGY_ARCHIVE_SHA256, or TOPOLOGY_REPOSITORY"
        fi
        echo "key=topology-$RUNNER_OS-$RUNNER_ARCH-$pin" >> "$GITHUB_OUTPUT"
    - uses: actions/cache/restore@v4
      id: cache
      with:
        path: ${{ runner.temp }}/topology
        key: ${{ steps.resolve.outputs.key }}
    - name: install topology
      if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: |
        if [ -n "$INSTALL_ARCHIVE_URL" ]; then
          archive=$RUNNER_TEMP/topology.tar.gz
          curl --fail --silent --show-error --location --retry 3 --output "$archive" "$INSTALL_ARCHIVE_URL"
          if ! echo "$INSTALL_ARCHIVE_SHA256  $archive" | sha256sum --check --status; then
            echo "::error::the archive at TOPOLOGY_ARCHIVE_URL does not have the checksum TOPOLOGY_ARCHIVE_SHA256"
            exit 1
          fi
          mkdir -p "$RUNNER_TEMP/topology"
          tar --extract --gzip --file "$archive" --strip-components 1 --directory "$RUNNER_TEMP/topology"
        else
          cargo install --locked --git "$INSTALL_REPOSITORY" --rev "$INSTALL_COMMIT" --root "$RUNNER_TEMP/topology" topology-cli
        fi
        # A binary that does not run here, such as one for another architecture, must not be cached.
        "$RUNNER_TEMP/topology/bin/topology" --version
    - uses: actions/cache/save@v4
      if: steps.cache.outputs.cache-hit != 'true'
      with:
        path: ${{ runner.temp }}/topology
        key: ${{ steps.resolve.outputs.key }}
    - name: add topology to the PATH
      shell: bash
      run: echo "$RUNNER_TEMP/topology/bin" >> "$GITHUB_PATH"
