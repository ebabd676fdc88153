# The long simulations and model checks, with fresh seeds, Kafka's own tests, the long tests that CI leaves out, and an
# upgrade from an older commit: every night, and before a release is drafted.
# The log has a line SEED=..., and `make test-safety` with that argument repeats the run.
name: safety
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  safety:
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
      - run: make test-safety
      - run: make test-kafka
  all:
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
      - run: make test-all
  upgrade:
    runs-on: ubuntu-latest
    container: gcc:16
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - run: make test-upgrade
