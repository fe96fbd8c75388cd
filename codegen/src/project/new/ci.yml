name: ci
on:
  push: { branches: [main] }
  pull_request:
  workflow_dispatch: # continues after the job `apply` has refused a change
    inputs:
      reviewed_run:
        description: The id of the run whose saved plan you have reviewed
      supersede:
        description: The last applied commit, to replace it with one that does not contain it

jobs:
  # Puts `topology` into the cache for the other jobs. Choose its source with repository variables:
  # - TOPOLOGY_ARCHIVE_URL and TOPOLOGY_ARCHIVE_SHA256: a `.tar.gz` package and its checksum. Nothing is compiled.
  # - Otherwise TOPOLOGY_REPOSITORY, a Git URL, and optionally TOPOLOGY_REVISION, a tag, branch or full commit hash.
  #   Each commit is compiled once.
  install:
    runs-on: ubuntu-latest
    defaults: { run: { shell: bash } }
    env:
      TOPOLOGY_ARCHIVE_URL: ${{ vars.TOPOLOGY_ARCHIVE_URL }}
      TOPOLOGY_ARCHIVE_SHA256: ${{ vars.TOPOLOGY_ARCHIVE_SHA256 }}
      TOPOLOGY_REPOSITORY: ${{ vars.TOPOLOGY_REPOSITORY }}
      TOPOLOGY_REVISION: ${{ vars.TOPOLOGY_REVISION }}
    outputs:
      key: ${{ steps.resolve.outputs.key }}
    steps:
      - name: resolve the version of topology
        id: resolve
        run: |
          fail() { echo "::error::$1"; exit 1; }
          if [ -n "$TOPOLOGY_ARCHIVE_URL" ]; then
            [[ $TOPOLOGY_ARCHIVE_SHA256 =~ ^[0-9a-fA-F]{64}$ ]] ||
              fail "set the repository variable TOPOLOGY_ARCHIVE_SHA256 to the 64 hexadecimal digits of the archive's checksum"
            # The URL is part of the key, so that a new URL with the old checksum fails instead of using the old binary.
            pin=$(echo "$TOPOLOGY_ARCHIVE_URL $TOPOLOGY_ARCHIVE_SHA256" | sha256sum | cut -d ' ' -f 1)
          elif [ -n "$TOPOLOGY_REPOSITORY" ]; then
            git init --quiet --bare "$RUNNER_TEMP/topology.git"
            git -C "$RUNNER_TEMP/topology.git" fetch --quiet --depth 1 "$TOPOLOGY_REPOSITORY" "${TOPOLOGY_REVISION:-HEAD}" ||
              fail "cannot fetch ${TOPOLOGY_REVISION:-HEAD}; check the repository variables TOPOLOGY_REPOSITORY and TOPOLOGY_REVISION"
            pin=$(git -C "$RUNNER_TEMP/topology.git" rev-parse 'FETCH_HEAD^{commit}')
            echo "TOPOLOGY_COMMIT=$pin" >> "$GITHUB_ENV"
          else
            fail "set the repository variables TOPOLOGY_ARCHIVE_URL and TOPOLOGY_ARCHIVE_SHA256, or TOPOLOGY_REPOSITORY"
          fi
          echo "key=topology-$RUNNER_OS-$RUNNER_ARCH-$pin" >> "$GITHUB_OUTPUT"
      - uses: actions/cache@v4
        id: cache
        with:
          path: ${{ runner.temp }}/topology
          key: ${{ steps.resolve.outputs.key }}
          lookup-only: true
      - name: install topology
        if: steps.cache.outputs.cache-hit != 'true'
        run: |
          if [ -n "$TOPOLOGY_ARCHIVE_URL" ]; then
            archive=$RUNNER_TEMP/topology.tar.gz
            curl --fail --silent --show-error --location --retry 3 --output "$archive" "$TOPOLOGY_ARCHIVE_URL"
            if ! echo "$TOPOLOGY_ARCHIVE_SHA256  $archive" | sha256sum --check --status; then
              echo "::error::the archive at TOPOLOGY_ARCHIVE_URL does not have the checksum TOPOLOGY_ARCHIVE_SHA256"
              exit 1
            fi
            mkdir -p "$RUNNER_TEMP/topology"
            tar --extract --gzip --file "$archive" --strip-components 1 --directory "$RUNNER_TEMP/topology"
          else
            cargo install --locked --git "$TOPOLOGY_REPOSITORY" --rev "$TOPOLOGY_COMMIT" --root "$RUNNER_TEMP/topology" topology-cli
          fi
          # A binary that does not run here, such as one for another architecture, must not be cached.
          "$RUNNER_TEMP/topology/bin/topology" --version

  check:
    needs: install
    if: ${{ !cancelled() }} # fails if `install` failed; a skipped job would count as a passed check
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `lint --against` needs the target branch
      - uses: actions/cache/restore@v4
        with:
          path: ${{ runner.temp }}/topology
          key: ${{ needs.install.outputs.key }}
          fail-on-cache-miss: true
      - name: add topology to the PATH
        run: echo "$RUNNER_TEMP/topology/bin" >> "$GITHUB_PATH"
      - name: lint the manifest and check schema compatibility
        run: topology lint --format github ${{ github.base_ref && format('--against origin/{0}', github.base_ref) }}
{{services}}

  # Comments on a pull request with what `topology apply` would change. To enable it, set the repository variable
  # TOPOLOGY_PLAN_ENV to an environment of the manifest, such as `{{environment}}`, and add the secrets that it needs.
  plan:
    needs: install
    if: vars.TOPOLOGY_PLAN_ENV && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    permissions: { contents: read, pull-requests: write }
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `plan --against` needs the target branch
      - uses: actions/cache/restore@v4
        with:
          path: ${{ runner.temp }}/topology
          key: ${{ needs.install.outputs.key }}
          fail-on-cache-miss: true
      - name: add topology to the PATH
        run: echo "$RUNNER_TEMP/topology/bin" >> "$GITHUB_PATH"
      - name: plan
        run: topology plan --format markdown --against "origin/$GITHUB_BASE_REF" > plan.md
        env:
          TOPOLOGY_ENV: ${{ vars.TOPOLOGY_PLAN_ENV }}
{{variables}}
      - name: comment on the pull request
        if: ${{ !cancelled() }} # a blocked plan fails the job, and is worth a comment too
        env:
          TOPOLOGY_ENV: ${{ vars.TOPOLOGY_PLAN_ENV }}
          GH_TOKEN: ${{ github.token }}
          ISSUES: repos/${{ github.repository }}/issues
          NUMBER: ${{ github.event.pull_request.number }}
        run: |
          # Without a plan, the comment of an earlier run must not stay as if it were current.
          test -s plan.md || printf '%s\n' "<!-- topology-plan: {{name}} $TOPOLOGY_ENV -->" "The plan failed; see the log." > plan.md
          # The first line of the plan is a hidden marker, which identifies the comment of an earlier run.
          MARKER=$(head -n 1 plan.md)
          export MARKER
          id=$(gh api --paginate "$ISSUES/$NUMBER/comments" \
            --jq '.[] | select(.user.type == "Bot" and (.body | startswith(env.MARKER))) | .id' | tail -n 1)
          if [ -n "$id" ]; then
            gh api --silent --method PATCH "$ISSUES/comments/$id" --field body=@plan.md
          else
            gh api --silent "$ISSUES/$NUMBER/comments" --field body=@plan.md
          fi

  # Applies each commit of `main`. To enable it, set the repository variable TOPOLOGY_APPLY_ENV to an environment of the
  # manifest, such as `{{environment}}`. `--strict` refuses an older commit, and a loss of records that no saved plan has
  # shown. A run never applies a plan that it has saved itself, because that plan would be unreviewed.
  apply:
    needs: [install, check]
    if: vars.TOPOLOGY_APPLY_ENV && github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    environment: ${{ vars.TOPOLOGY_APPLY_ENV }} # can have its own secrets, for a principal that may write
    permissions: { contents: read, actions: read }
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `--strict` needs the history
      - uses: actions/cache/restore@v4
        with:
          path: ${{ runner.temp }}/topology
          key: ${{ needs.install.outputs.key }}
          fail-on-cache-miss: true
      - name: add topology to the PATH
        run: echo "$RUNNER_TEMP/topology/bin" >> "$GITHUB_PATH"
      - uses: actions/download-artifact@v4
        if: inputs.reviewed_run
        with:
          name: plan
          path: ${{ runner.temp }}/reviewed
          run-id: ${{ inputs.reviewed_run }}
          github-token: ${{ github.token }}
      - name: apply
        run: |
          options=(--strict --yes)
          [ -z "$SUPERSEDE" ] || options+=(--supersede "$SUPERSEDE")
          [ -z "$REVIEWED_RUN" ] || options+=("$RUNNER_TEMP/reviewed/plan.json")
          topology apply "${options[@]}" && exit
          topology plan --format markdown --output "$RUNNER_TEMP/plan.json" >> "$GITHUB_STEP_SUMMARY"
          echo "::error::see the log. To accept a loss of records, review the plan in the summary, and run this workflow with reviewed_run=$GITHUB_RUN_ID"
          exit 1
        env:
          REVIEWED_RUN: ${{ inputs.reviewed_run }}
          SUPERSEDE: ${{ inputs.supersede }}
          TOPOLOGY_ENV: ${{ vars.TOPOLOGY_APPLY_ENV }}
{{variables}}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: plan
          path: ${{ runner.temp }}/plan.json
          if-no-files-found: ignore
          overwrite: true
