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
