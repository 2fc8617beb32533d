name: Prepare a release job
description: Installs Node and the dependencies, without caches that another workflow could have written.

runs:
  using: composite
  steps:
    # The wheels contain this Node.
    - uses: actions/setup-node@v7
      with:
        node-version: 26
        # Otherwise the job uses the release that happens to be in the runner's image.
        check-latest: true
        package-manager-cache: false
    - run: npm ci --ignore-scripts
      shell: bash
