name: Prepare a release job
description: Installs Node and the dependencies, without caches that another workflow could have written.

runs:
  using: composite
  steps:
    # The wheels contain this Node, and Node 26 would need libatomic, which manylinux does not guarantee.
    # Its npm supports trusted publishing, which needs 11.5.1 or later.
    - uses: actions/setup-node@v5
      with:
        node-version: 24
        # Otherwise the job uses the release that happens to be in the runner's image.
        check-latest: true
        package-manager-cache: false
    - run: npm ci --ignore-scripts
      shell: bash
