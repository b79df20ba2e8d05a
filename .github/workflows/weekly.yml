# The long checks. `scripts/soaks` lists the soaks, and each gets a job.
name: Weekly

on:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    outputs:
      soaks: ${{ steps.list.outputs.soaks }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: '26'
          cache: npm
      - run: npm ci
      - id: list
        run: echo "soaks=$(npm run -s soak:planned -- weekly --list)" >> "$GITHUB_OUTPUT"

  soak:
    name: ${{ matrix.soak }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.soaks) }}
    runs-on: ubuntu-latest
    # The soaks need root, Debian's programs, and network namespaces of their own.
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # has the earlier releases
      - uses: ./.github/actions/programs
        with:
          debian: ${{ matrix.debian }}
          conda: ${{ matrix.conda }}
      - if: matrix.repository
        uses: actions/checkout@v6
        with:
          persist-credentials: false
          repository: ${{ matrix.repository }}
          ref: ${{ matrix.ref }}
          path: outside
      - env:
          SOAK: ${{ matrix.soak }}
          AWS_EC2_METADATA_DISABLED: 'true'
        run: |
          export WASI_TESTSUITE="$PWD/outside"
          export KEDA_CRD="$PWD/outside/config/crd/bases/keda.sh_scaledobjects.yaml"
          npm run soak -- "$SOAK"

  # The simulation of consensus groups, and the check that no cost grows faster than its work.
  script:
    strategy:
      fail-fast: false
      matrix:
        script: [sim, 'bench:growth']
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: '26'
          cache: npm
      - run: npm ci
      - run: npm run ${{ matrix.script }}
