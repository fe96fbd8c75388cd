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

# The source of `topology`: a `.tar.gz` package with its checksum, or else a Git revision, which is compiled once.
env:
  INSTALL_ARCHIVE_URL: ${{ vars.TOPOLOGY_ARCHIVE_URL }}
  INSTALL_ARCHIVE_SHA256: ${{ vars.TOPOLOGY_ARCHIVE_SHA256 }}
  INSTALL_REPOSITORY: ${{ vars.TOPOLOGY_REPOSITORY }}
  INSTALL_REVISION: ${{ vars.TOPOLOGY_REVISION }}

jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `lint --against` needs the target branch
      - uses: ./.github/actions/install-topology
      - name: lint the manifest and check schema compatibility
        run: topology lint --format github ${{ github.base_ref && format('--against origin/{0}', github.base_ref) }}
{{services}}

  # Comments on a pull request with what `topology apply` would change. To enable it, set the repository variable
  # TOPOLOGY_PLAN_ENV to an environment of the manifest, such as `{{environment}}`, and add the secrets that it needs.
  plan:
    if: vars.TOPOLOGY_PLAN_ENV && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    permissions: { contents: read, pull-requests: write }
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `plan --against` needs the target branch
      - uses: ./.github/actions/install-topology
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
    needs: check
    if: vars.TOPOLOGY_APPLY_ENV && github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    environment: ${{ vars.TOPOLOGY_APPLY_ENV }} # can have its own secrets, for a principal that may write
    permissions: { contents: read, actions: read }
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `--strict` needs the history
      - uses: ./.github/actions/install-topology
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
