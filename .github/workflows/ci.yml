name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  # Of the runs that wait in one group, GitHub keeps only the newest, so each push to main has its own.
  group: ci-${{ github.event_name == 'pull_request' && github.ref || github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-linux
        with:
          cache-name: ci-run
      - run: .ci/run

  # The other slow tests, which use third-party clients and multi-process clusters.
  remaining:
    strategy:
      fail-fast: false
      matrix:
        suite: [console, compat, cluster, shop]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-linux
        with:
          cache-name: ci-${{ matrix.suite }}
      - if: matrix.suite != 'cluster'
        run: .ci/remaining ${{ matrix.suite }}
      # Only root can mount the loop devices on which tests cut the power.
      - if: matrix.suite == 'cluster'
        run: scripts/ci/as-root.sh .ci/remaining cluster

  # What needs nothing but Node, on each system.
  systems:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - name: Check, pack, install and try the package
        run: npm run release -- --dry-run
      - name: Let a test attach strace to a running broker
        if: runner.os == 'Linux'
        run: sudo sysctl -w kernel.yama.ptrace_scope=0
      - if: runner.os != 'Windows'
        run: npm test
      - name: Add the loopback addresses that integration tests use
        if: runner.os == 'macOS'
        run: for host in 2 9; do sudo ifconfig lo0 alias "127.0.0.$host" up; done
      - if: runner.os != 'Windows'
        run: npm test -- integration released
      # The other suites stop brokers with signals and run recipes in a POSIX shell.
      - if: runner.os == 'Windows'
        run: npm test -- unit golden
