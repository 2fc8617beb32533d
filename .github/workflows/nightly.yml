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
    strategy:
      fail-fast: false
      matrix:
        part: [node, simulation, seeds, console, compat, cluster, shop, chaos, soak, tier, ecosystem, deploy, release, bench]
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-linux
        with:
          cache-name: nightly-${{ matrix.part }}
      - if: matrix.part != 'cluster' && matrix.part != 'deploy'
        run: .ci/nightly ${{ matrix.part }}
      # Loop devices, Podman and the kubelet need root.
      - if: matrix.part == 'cluster' || matrix.part == 'deploy'
        run: scripts/ci/as-root.sh .ci/nightly ${{ matrix.part }}
