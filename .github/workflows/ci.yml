# The same commands as .ci/run and a contributor's: nothing is checked here that cannot be checked at home.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    container:
      image: gcc:16
      options: --privileged  # the tests of the pages and of faults make network namespaces
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - run: SINCE=HEAD bash .ci/run  # the next job gives clang-tidy all files
      - run: OTTLA_CI=1 .ci/build test smoke_tests  # with SINCE=HEAD, .ci/run sees no change in their files
  lint:
    runs-on: ubuntu-latest
    container: gcc:16
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - run: make lint
  sanitizers:
    runs-on: ubuntu-latest
    container: gcc:16
    strategy:
      fail-fast: false
      matrix:
        target: [asan, tsan, fuzz]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - run: make ${{ matrix.target }}
