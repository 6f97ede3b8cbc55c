name: System tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.95.0

jobs:
  system:
    strategy:
      fail-fast: false
      matrix:
        kind: [behaviour, build, simulation]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          # A test builds a program that depends on this repository by its git URL.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      # The tests need root, namespaces and Debian's packages. Some mount overlays, which needs a volume for /tmp.
      - name: Run the tests in Debian
        run: |
          docker run --rm --privileged --volume "$PWD:/tidings" --volume /tmp --workdir /tidings \
            --volume "$(dirname "$(command -v node)")/..:/node:ro" "rust:$RUSTUP_TOOLCHAIN-bookworm" bash -euc '
              PATH="/node/bin:$PATH"
              apt-get update
              apt-get install --yes --no-install-recommends python3-dev python3-venv
              rustup toolchain install --profile minimal "$(grep ^rust-version.= Cargo.toml | tr -cd 0-9.)"
              git config --global --add safe.directory "*"
              .ci/full --release ${{ matrix.kind }}'
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ matrix.kind }}
          path: |
            target/system/results.xml
            target/system/setup.log
            target/system/logs

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - name: Run each fuzz target for two minutes
        run: SECONDS_EACH=120 .ci/fuzz
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: fuzz
          path: fuzz/artifacts
