# Runs Ottla on a Mac: the wheel that is compiled on Linux, and the one that the Mac compiles itself.
name: macos
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  linux:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged  # some tests make namespaces
    strategy:
      fail-fast: false
      matrix:
        target: [wheels-macos, stress-portable]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make bzip2 ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: VERSIONS=3.14 make ${{ matrix.target }}
      - if: matrix.target == 'wheels-macos'
        uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: dist
          if-no-files-found: error
  mac:
    needs: linux
    if: ${{ !cancelled() }}
    runs-on: macos-15
    strategy:
      fail-fast: false
      matrix:
        compiled_on: [linux, mac]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.14"
      - if: matrix.compiled_on == 'linux'
        uses: actions/download-artifact@v4
        with:
          name: wheel
          path: dist
      # The tests look for the program and the library in build/release.
      - if: matrix.compiled_on == 'linux'
        run: |
          pip install dist/ottla-*.whl
          package=$(python -c 'import ottla; print(ottla.__path__[0])')
          mkdir -p build/release/{bin,lib,include}
          cp "$package/bin/ottla" build/release/bin
          cp "$package/libottla.0.dylib" build/release/lib
          ln -s libottla.0.dylib build/release/lib/libottla.dylib
          ln -s lib/libottla.0.dylib build/release/
          ln -s "$PWD/capi" build/release/include/ottla
          build/release/bin/ottla demo
      - if: matrix.compiled_on == 'mac'
        run: make build demo && pip install .
      - run: pip install -r bindings-tests/requirements.txt
      - run: python -m pytest -q -n auto -m "not slow" bindings-tests/python bindings-tests/sql
