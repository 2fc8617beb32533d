name: Prepare Linux
description: Gives the scripts in .ci Node, the other toolchains, micromamba, cached downloads and network namespaces.

inputs:
  cache-name:
    description: Only the first job that ends can save a cache under a key, so jobs with different downloads need different names.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: 26
        cache: npm
    - uses: actions/setup-python@v7
      with:
        python-version: '3.15'
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - uses: actions/setup-go@v7
      with:
        go-version: '1.27'
        cache: false
    - uses: actions/cache@v6
      with:
        path: |
          ~/.cache/sluice-test
          ~/.m2/repository
        key: downloads-${{ inputs.cache-name }}-${{ hashFiles('test/**/*pom.xml', 'test/**/go.sum', 'test/**/package-lock.json', 'test/harness/**', 'examples/*/pom.xml', 'java/**/pom.xml', 'python/check-requirements.txt', 'test/deploy/tools.ts', 'scripts/protocol/kafka-definitions.ts') }}
        restore-keys: downloads-${{ inputs.cache-name }}-
    # Object stores and the programs for the tests of deploy/ come from conda-forge.
    - uses: mamba-org/setup-micromamba@v3
    # The runner has systemd, which would start the server of each package that the scripts install.
    - run: printf '#!/bin/sh\nexit 101\n' | sudo tee /usr/sbin/policy-rc.d && sudo chmod +x /usr/sbin/policy-rc.d
      shell: bash
    # Clusters run in namespaces of their own, which Ubuntu permits only to root by default.
    - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
    # A test attaches strace to a running broker, which Ubuntu permits only to its parents by default.
    - run: sudo sysctl -w kernel.yama.ptrace_scope=0
      shell: bash
