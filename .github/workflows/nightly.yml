name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # What takes too long for each change: other releases of Node, the ecosystem, long chaos and many seeds.
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v5
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-linux
      # The tests of deploy/ get their programs from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/nightly
