# Runs README's test command on both versions of Debian that kv-stash supports.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
      # Tests kill servers, so process 1 must reap orphans. Regions lie in /dev/shm.
      options: --init --shm-size 4g
    steps:
      - name: Install git, so that the checkout is a repository
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tests build earlier releases from their commits
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./scripts/test
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-debian-${{ matrix.debian }}
          path: build-logs
