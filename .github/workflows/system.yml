name: System tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  system:
    strategy:
      fail-fast: false
      matrix:
        kind: [behaviour, build, simulation]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      # Each night, the simulations get new seeds. A repeated run of the workflow keeps its number, and so its seeds.
      FIRST_SEED: ${{ github.run_number }}00000
    steps:
      - uses: actions/checkout@v4
        with:
          # A test builds a program that depends on this repository by its git URL.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # Debian's own Python, Java and Go are too old.
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: languages
          create-args: --channel conda-forge python=3.15 pip openjdk=25 maven go=1.27
      # The tests need root, namespaces and Debian's packages. Some mount overlays, which needs a volume for /tmp.
      - name: Run the tests in Debian
        run: |
          echo "to repeat this run: FIRST_SEED=$FIRST_SEED .ci/full --release ${{ matrix.kind }}"
          docker run --rm --privileged --volume "$PWD:/tidings" --volume /tmp --workdir /tidings --env FIRST_SEED \
            --volume "$MAMBA_ROOT_PREFIX:$MAMBA_ROOT_PREFIX" --env LANGUAGES="$MAMBA_ROOT_PREFIX/envs/languages" \
            --volume "$(dirname "$(command -v node)")/..:/node:ro" "rust:$RUSTUP_TOOLCHAIN-bookworm" bash -euc '
              PATH="/node/bin:$LANGUAGES/bin:$PATH"
              apt-get update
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
