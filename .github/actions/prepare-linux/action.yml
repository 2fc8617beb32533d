name: Prepare Linux
description: Gives the scripts in .ci the oldest supported Node, cached downloads and network namespaces.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 20
        cache: npm
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/sluice-test
          ~/.m2/repository
        key: downloads-${{ github.workflow }}-${{ hashFiles('test/**/*pom.xml', 'test/**/go.sum', 'test/harness/**') }}
        restore-keys: downloads-${{ github.workflow }}-
    # Clusters run in namespaces of their own, which Ubuntu permits only to root by default.
    - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
