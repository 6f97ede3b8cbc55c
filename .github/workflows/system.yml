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
        # The arguments of .ci/full. Each job takes at most about three hours on two cores, and GitHub allows six.
        steps:
          - behaviour --without=worlds
          - worlds
          - networks
          - build
          - compatibility --without=install --without=install-from-source
          - install install-from-source
          - simulation --without=planted --without=simulated-services
          - planted simulated-services
          - benchmark
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      STEPS: ${{ matrix.steps }}
      # Each night, the simulations and the worlds get new seeds. A repeated run keeps its number, and so its seeds.
      FIRST_SEED: ${{ github.run_number }}00000
      WORLD_COUNT: 150
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Debian's own Go, Python and Java are too old.
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: languages
          create-args: --channel conda-forge python=3.15 pip openjdk=25 maven
      # The tests need root, namespaces and Debian's packages. Some mount overlays, which needs a volume for /tmp.
      - name: Run the tests in Debian
        run: |
          echo "to repeat this run: FIRST_SEED=$FIRST_SEED WORLD_COUNT=$WORLD_COUNT .ci/full --release $STEPS"
          docker run --rm --privileged --volume "$PWD:/tidings" --volume /tmp --workdir /tidings \
            --env FIRST_SEED --env WORLD_COUNT --env STEPS --env LANGUAGES="$MAMBA_ROOT_PREFIX/envs/languages" \
            --volume "$MAMBA_ROOT_PREFIX:$MAMBA_ROOT_PREFIX" --volume "$MAMBA_EXE:/usr/local/bin/micromamba:ro" \
            --volume "$(dirname "$(command -v node)")/..:/node:ro" --volume "$(go env GOROOT):/usr/local/go:ro" \
            "rust:$RUSTUP_TOOLCHAIN-bookworm" bash -euc '
              PATH="/node/bin:/usr/local/go/bin:$LANGUAGES/bin:$PATH"
              apt-get update
              git config --global --add safe.directory "*"
              .ci/full --release $STEPS'
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: ${{ matrix.steps }}
          path: |
            target/system/results.xml
            target/system/setup.log
            target/system/logs

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - name: Run each fuzz target for two minutes
        run: SECONDS_EACH=120 .ci/fuzz
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: fuzz
          path: fuzz/artifacts
