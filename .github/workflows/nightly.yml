# Runs every test each night. The long tests of groups and clusters get a new seed.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: all
            command: ./.ci/run all
          - name: soak
            command: ./scripts/soak
    container:
      image: debian:12
      # Tests kill servers, so process 1 must reap orphans. Regions lie in /dev/shm. Partitions need
      # network namespaces.
      options: --init --shm-size 4g --privileged
    steps:
      - name: Install git, so that the checkout is a repository
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tests build earlier releases from their commits
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.command }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.name }}
          path: build-logs
