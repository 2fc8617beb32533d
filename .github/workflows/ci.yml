name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # One of each kind of test, with clients of other projects and clusters of real processes.
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-linux
      # Object stores come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  # What needs nothing but Node, on each system.
  systems:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - name: Check, pack, install and try the package
        run: npm run release -- --dry-run
      - name: Add the loopback addresses that tests connect from
        if: runner.os == 'macOS'
        run: for host in 2 9; do sudo ifconfig lo0 alias "127.0.0.$host" up; done
      - if: runner.os != 'Windows'
        run: npm test -- unit golden integration released
      # The other suites stop brokers with signals and run recipes in a POSIX shell.
      - if: runner.os == 'Windows'
        run: npm test -- unit golden
