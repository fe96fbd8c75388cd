name: ci
on:
  push: { branches: [main] }
  pull_request:

jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # `lint --against` needs the target branch
      - uses: Swatinem/rust-cache@v2 # also caches `topology`, which is rebuilt only when its repository changes
      - name: install topology
        run: cargo install --locked --git "${{ vars.TOPOLOGY_REPOSITORY }}" topology-cli
      - name: lint the manifest and check schema compatibility
        run: topology lint --format github ${{ github.base_ref && format('--against origin/{0}', github.base_ref) }}
      - name: check that the generated crates are up to date
        run: topology generate --check
      - name: test the services
        run: cargo test --locked
      - name: start the system
        run: topology up --detach --wait
      # Add your integration tests here: `topology topic produce` and `topology topic tail` reach the running system.
      - name: stop the system
        if: always()
        run: topology down

  # Comments on a pull request with what `topology apply` would change. To enable it, set the repository variable
  # TOPOLOGY_PLAN_ENV to an environment of the manifest, such as `prod`, and add the secrets that it needs.
  plan:
    if: vars.TOPOLOGY_PLAN_ENV && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    permissions: { contents: read, pull-requests: write }
    steps:
      - uses: actions/checkout@v4
      - uses: Swatinem/rust-cache@v2
      - name: install topology
        run: cargo install --locked --git "${{ vars.TOPOLOGY_REPOSITORY }}" topology-cli
      - name: plan
        run: topology plan --format markdown > plan.md
        env:
          TOPOLOGY_ENV: ${{ vars.TOPOLOGY_PLAN_ENV }}
          KAFKA_BROKERS: ${{ vars.KAFKA_BROKERS }}
          KAFKA_USER: ${{ secrets.KAFKA_USER }}
          KAFKA_PASSWORD: ${{ secrets.KAFKA_PASSWORD }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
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
          export MARKER="$(head -n 1 plan.md)"
          id=$(gh api --paginate "$ISSUES/$NUMBER/comments" \
            --jq '.[] | select(.user.type == "Bot" and (.body | startswith(env.MARKER))) | .id' | tail -n 1)
          if [ -n "$id" ]; then
            gh api --silent --method PATCH "$ISSUES/comments/$id" --field body=@plan.md
          else
            gh api --silent "$ISSUES/$NUMBER/comments" --field body=@plan.md
          fi
