name: Release

on:
  push:
    tags: ["v*"]
  # Builds the files without publishing them, to try this workflow.
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    # The wheel and the npm tarball need about the glibc that they are built with.
    container: rust:1.100.1-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Debian's own Python and Java are too old.
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: languages
          create-args: --channel conda-forge python=3.15 pip openjdk=25 maven
      - name: Install the tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends jq umoci xz-utils
          echo "$MAMBA_ROOT_PREFIX/envs/languages/bin" >>"$GITHUB_PATH"
          git config --global --add safe.directory "$PWD"
      - name: Compare the tag with the version
        if: github.event_name == 'push'
        run: |
          version="$(cargo pkgid -p tidings-agent)"
          version="${version##*[#@]}"
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "the tag must be v$version, not $GITHUB_REF_NAME"; exit 1; }
      - run: contrib/release.sh
      - run: contrib/packages.sh dist
      - name: Start the program
        run: |
          install dist/tidings-*-linux /usr/local/bin/tidings
          tidings demo
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.machine }}
          path: dist
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: built
      - run: contrib/collect.sh dist built/*
      - name: Attach the files to the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          # The release exists already if the tag was made on GitHub's page.
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" --clobber dist/*
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag \
              --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)." dist/*
          fi
