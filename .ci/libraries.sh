# shellcheck shell=bash
# Compiles Ottla's libraries from Debian's source packages, with the toolchain of CMAKE_TOOLCHAIN_FILE. For .ci/portable and .ci/macos.
source .ci/venv.sh
here=$PWD/build/portable
# shellcheck disable=SC2034
versions=${VERSIONS:-3.14 3.15}
libraries="zlib lz4 libzstd snappy re2 fmtlib spdlog nlohmann-json3 cli11 capnproto protobuf"
# The optimisation and the hardening of Debian's own builds. With a section for each symbol, the linker drops what Ottla does not use.
library_flags="-O2 -DNDEBUG -D_FORTIFY_SOURCE=2 -fstack-protector-strong -ffunction-sections -fdata-sections"
mkdir -p "$here"

run() {  # WHAT COMMAND...
  local what=$1; shift
  "$@" > "$log" 2>&1 < /dev/null || fail "$what"
}

# A library is compiled again when the flags change.
has_library() { grep -qsxF -- "$library_flags" "$1/.has-$2"; }  # SYSTEM LIBRARY
mark_library() { echo "$library_flags" > "$1/.has-$2"; }

packages() {  # FOLDER PACKAGE...: a folder with these packages of conda-forge
  local folder=$1; shift
  [ "$(cat "$folder/.has" 2> /dev/null || true)" != "$*" ] || return 0
  if ! command -v micromamba > /dev/null; then
    echo "${0##*/}: micromamba is missing, which fetches $* from conda-forge; its manual says how to install it" >&2
    exit 1
  fi
  rm -rf "$folder"
  run "fetching $*" micromamba create -y -q -p "$folder" --override-channels -c conda-forge "$@"
  echo "$*" > "$folder/.has"
}

mend_source() {  # LIBRARY, in its folder
  case $1 in
    zlib)
      mkdir -p win32 && touch win32/zlib1.rc  # Debian leaves this file out, but zlib's CMakeLists.txt names it
      sed -i 's/ || defined(TARGET_OS_MAC)$//' zutil.h ;;  # it would take macOS for Mac OS 9
    # KJ leaves comparisons to C++20 that newer compilers do not make.
    capnproto) sed -i 's/^#if !__cpp_impl_three_way_comparison$/#if 1/' src/kj/string.h ;;
    # Debian leaves out RE2's generated tables, too. Their scripts need the packages unicode-data and python3-six.
    re2) PATH=/usr/bin:$PATH run "generating RE2's tables" make REBUILD_TABLES=1 re2/{perl_groups,unicode_casefold,unicode_groups}.cc ;;
  esac
}

# Fetches a source package of this machine's Debian release. Its lists name only compiled packages, so apt gets others here.
fetch_source() {  # LIBRARY
  local sources=$here/sources release
  [ ! -e "$sources/.has-$1" ] || return 0
  local apt=(apt-get -q -o Dir::Etc::SourceList="$sources/list" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::Lists="$sources/lists")
  if [ -z "${has_source_lists:-}" ]; then
    mkdir -p "$sources/lists/partial"
    # shellcheck disable=SC2016
    apt-get indextargets --format 'deb-src $(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' 'Origin: Debian' > "$sources/list"
    run "listing Debian's sources" "${apt[@]}" update
    has_source_lists=yes
  fi
  rm -rf "${sources:?}/$1"-*/
  pushd "$sources" > /dev/null
  if ! "${apt[@]}" source "$1" > "$log" 2>&1; then  # a mirror may lack the newest update's source
    echo "${0##*/}: the newest source of $1 cannot be had, so the build gets the one of Debian's release, without later security updates" >&2
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    run "fetching the source of $1" "${apt[@]}" source "$1/$release"
  fi
  cd "$1"-*/
  mend_source "$1"
  popd > /dev/null
  touch "$sources/.has-$1"
}

build_libraries() {  # WORK SYSTEM: compiles them in the first folder, and installs them under the second
  local library source shared
  [ -e build/llhttp/llhttp.c ] || run "unpacking llhttp" cmake -P .cmake/llhttp.cmake
  for library in $libraries; do
    ! has_library "$2" "$library" || continue
    fetch_source "$library"
    echo "compiling $library for ${1##*/}"
    source=$(echo "$here/sources/$library"-*/)
    [ -e "$source/CMakeLists.txt" ] || source+=build/cmake
    shared=OFF
    [ "$library" != snappy ] || shared=ON  # with OFF, Debian's snappy makes its static library twice and fails
    rm -rf "${1:?}/$library"
    # Some of these ask for a version of CMake that CMake 4 no longer imitates.
    CMAKE_POLICY_VERSION_MINIMUM=3.5 run "configuring $library" cmake -S "$source" -B "$1/$library" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_POSITION_INDEPENDENT_CODE=ON \
      -DCMAKE_{C,CXX}_FLAGS_RELEASE="$library_flags" -DCMAKE_INSTALL_PREFIX=/usr -DCMAKE_INSTALL_LIBDIR=lib -DBUILD_SHARED_LIBS=$shared -DBUILD_TESTING=OFF \
      -DLZ4_BUILD_CLI=OFF -DLZ4_BUILD_LEGACY_LZ4C=OFF -DZSTD_BUILD_PROGRAMS=OFF -DZSTD_BUILD_SHARED=OFF -DSNAPPY_BUILD_TESTS=OFF \
      -DSNAPPY_BUILD_BENCHMARKS=OFF -DFMT_TEST=OFF -DFMT_DOC=OFF -DSPDLOG_BUILD_EXAMPLE=OFF -DJSON_BuildTests=OFF -DCLI11_BUILD_EXAMPLES=OFF \
      -DRE2_BUILD_TESTING=OFF -DEXTERNAL_CAPNP=ON -DWITH_OPENSSL=OFF -Dprotobuf_BUILD_TESTS=OFF -Dprotobuf_BUILD_PROTOC_BINARIES=OFF -Dprotobuf_WITH_ZLIB=OFF
    run "compiling $library" cmake --build "$1/$library"
    DESTDIR=$2 run "installing $library" cmake --install "$1/$library"
    rm -f "$2"/usr/lib/lib{z,snappy}{.so*,*.dylib}  # the linker would prefer them
    mark_library "$2" "$library"
  done
}

copy_openssl_headers() {  # SYSTEM
  cp -rp /usr/include/openssl "/usr/include/$(gcc -print-multiarch)/openssl" "$1/usr/include/"
}
