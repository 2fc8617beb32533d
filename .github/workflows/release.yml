# scripts/release/release-step.ts has the logic, and docs/internals/releasing.md lists the variables and secrets.
# Nothing is published unless every build job has passed and every registry has accepted the credentials.
# npm and PyPI trust this file by its name, together with the environment `release`.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

concurrency: release

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          # The step builds from a clone of this checkout.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - run: npm run release:step -- packages "$GITHUB_REF_NAME" "$NPM_SCOPE"
        env:
          NPM_SCOPE: ${{ vars.NPM_SCOPE }}
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: dist/release/packages
          if-no-files-found: error

  wheel:
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15-intel, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/setup-python@v7
        with:
          python-version: '3.15'
      - run: npm run release:step -- wheel
      - uses: actions/upload-artifact@v7
        with:
          name: wheels-${{ matrix.os }}
          path: dist/release/wheels
          if-no-files-found: error

  image:
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - run: npm run release:step -- image
      - uses: actions/upload-artifact@v7
        with:
          name: images-${{ matrix.os }}
          path: dist/release/images
          if-no-files-found: error

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/configure-pages@v6
        id: pages
      - run: npm run release:step -- site "$BASE_PATH"
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
          NPM_SCOPE: ${{ vars.NPM_SCOPE }}
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/release/site
          # The default of one day is too short for rerunning a failed release.
          retention-days: 30

  check-access:
    needs: [packages, wheel, image, site]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/download-artifact@v8
        with:
          pattern: packages*
          path: dist/release/packages
          merge-multiple: true
      - run: npm run release:step -- check-access "$NPM_REGISTRY" "$PYPI_UPLOAD_URL" "$IMAGE_NAME"
        env:
          NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}
          PYPI_UPLOAD_URL: ${{ vars.PYPI_UPLOAD_URL }}
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_TOKEN: ${{ secrets.IMAGE_TOKEN }}

  publish-packages:
    needs: [check-access]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/download-artifact@v8
        with:
          pattern: packages*
          path: dist/release/packages
          merge-multiple: true
      - run: npm run release:step -- publish-packages "$NPM_REGISTRY"
        env:
          NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}

  publish-wheels:
    needs: [publish-packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/download-artifact@v8
        with:
          pattern: wheels*
          path: dist/release/wheels
          merge-multiple: true
      - run: npm run release:step -- publish-wheels "$PYPI_UPLOAD_URL"
        env:
          PYPI_UPLOAD_URL: ${{ vars.PYPI_UPLOAD_URL }}

  publish-image:
    needs: [publish-wheels]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-release
      - uses: actions/download-artifact@v8
        with:
          pattern: images*
          path: dist/release/images
          merge-multiple: true
      - run: npm run release:step -- publish-image "$IMAGE_NAME"
        env:
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_TOKEN: ${{ secrets.IMAGE_TOKEN }}

  # The site describes the new version, so it follows the packages.
  publish-site:
    needs: [publish-image]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
      - uses: actions/deploy-pages@v5

  # Also runs after a cancellation, which would otherwise leave no error.
  report-incomplete:
    needs: [check-access, publish-packages, publish-wheels, publish-image, publish-site]
    if: always() && needs.check-access.result == 'success' && needs.publish-site.result != 'success'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: |
          echo "::error title=Release $GITHUB_REF_NAME is incomplete::$RESULTS. Fix the cause and rerun the failed jobs."
          exit 1
        env:
          RESULTS: >-
            npm: ${{ needs.publish-packages.result }}, PyPI: ${{ needs.publish-wheels.result }},
            image: ${{ needs.publish-image.result }}, site: ${{ needs.publish-site.result }}
