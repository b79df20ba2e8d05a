# The checks of `.ci/run --full`, side by side. The fast and the long tier run on each supported system.
name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: ['26', latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      # This also installs the packages and builds.
      - run: npm test
      - run: npm run test:long

  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: '26'
          cache: npm
      - run: npm ci
      - name: Linter and types
        run: npm run lint
      - run: npm run format:check
      - run: npm run gen:check

  system:
    runs-on: ubuntu-latest
    # The tests need root, Debian's programs, and network namespaces of their own.
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # has the last release
      - uses: ./.github/actions/programs
      - run: npm run test:system
      - run: npm run demo
      - run: bash .ci/install
      - run: npm run soak:planned -- ci
