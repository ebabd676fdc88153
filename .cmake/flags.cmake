# The compiler and linker flags that all modules share. tuning.cmake has the exceptions.

# Most of a file's compile time goes into its headers, so a module's files are compiled as one unity batch, which
# small modules share (batches.cmake). Names in unnamed namespaces must therefore be unique in a batch.
if(NOT OTTLA_INCREMENTAL)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  ottla_stop_for_missing_compiler("GCC 16 or later; ${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan would take time and defeat the cache.
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
if(NOT EMSCRIPTEN)
  set(CMAKE_POSITION_INDEPENDENT_CODE ON)
endif()
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)  # a library need not wait for those it uses
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

# No object has the path of the checkout in it, so that all checkouts of a machine share the compiler's cache.
add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")
find_program(OTTLA_CCACHE ccache)
if(OTTLA_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER AND NOT OTTLA_INCREMENTAL)  # it skips precompiled headers
  set(CMAKE_C_COMPILER_LAUNCHER env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" "${OTTLA_CCACHE}")
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
endif()

# The flags of all our targets. Include paths start at the repository's root.
add_library(ottla_flags INTERFACE)
target_include_directories(ottla_flags INTERFACE "${PROJECT_SOURCE_DIR}")
target_compile_definitions(ottla_flags INTERFACE OTTLA_VERSION="${PROJECT_VERSION}")
target_compile_options(ottla_flags INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wno-sign-conversion
                                             $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor> -Wimplicit-fallthrough -Wundef)
# In a unity batch a local name may be that of a constant in another file, which plain -Wshadow would report.
target_compile_options(ottla_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wshadow=local>)
# GCC warns wrongly where a std::variant or kj::Maybe without a value is moved, and each version in other places.
target_compile_options(ottla_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# GCC collects its garbage less often, and compiles a sixth faster.
target_compile_options(ottla_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
if(OTTLA_WERROR)
  target_compile_options(ottla_flags INTERFACE -Werror)
endif()
# The hardening that distributions give their packages, for the code that is shipped.
add_library(ottla_hardening INTERFACE)
if(CMAKE_BUILD_TYPE STREQUAL Release AND NOT OTTLA_SANITIZE)
  target_compile_options(ottla_hardening INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong)
  if(APPLE)  # has the rest by default
    add_link_options(LINKER:-dead_strip)
  else()
    target_compile_options(ottla_hardening INTERFACE -fstack-clash-protection)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
      target_compile_options(ottla_hardening INTERFACE -fcf-protection)
    elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
      target_compile_options(ottla_hardening INTERFACE -mbranch-protection=standard)
    endif()
    target_compile_options(ottla_hardening INTERFACE -ffunction-sections)
    add_link_options(LINKER:-z,relro LINKER:-z,now LINKER:-z,noexecstack LINKER:--gc-sections)
  endif()
  include(CheckPIESupported)
  check_pie_supported(LANGUAGES CXX)
endif()
if(OTTLA_SANITIZE)
  # vptr needs type information, which core is built without, so it would report every virtual call from a test.
  add_compile_options(-fsanitize=${OTTLA_SANITIZE} -fno-sanitize=vptr -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${OTTLA_SANITIZE})
  add_compile_definitions(_GLIBCXX_ASSERTIONS)  # an empty optional, or an index behind the end but inside the capacity
endif()
if(OTTLA_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# OTTLA_CONDA is the conda environment of the compiler, if it has one. All files look for their libraries there, also after they
# are installed, and so does the dlopen() of OpenSSL. Portable wheels take only the compiler from conda.
get_filename_component(OTTLA_CONDA "${CMAKE_CXX_COMPILER}/../.." ABSOLUTE)
if(EXISTS "${OTTLA_CONDA}/conda-meta" AND NOT CMAKE_CROSSCOMPILING)
  add_link_options("LINKER:-rpath,${OTTLA_CONDA}/lib")
else()
  set(OTTLA_CONDA "")
endif()

# Apple's libc++ cannot read floats before macOS 26 (core/foundation/base/real_chars.h).
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  include(CheckCXXSourceCompiles)
  check_cxx_source_compiles("#include <charconv>\nint main(int, char** words) { double real; std::from_chars(*words, *words, real); }" OTTLA_READS_FLOATS)
  if(NOT OTTLA_READS_FLOATS)
    find_path(OTTLA_fast_float_INCLUDE fast_float/fast_float.h)
    if(NOT OTTLA_fast_float_INCLUDE)
      message(FATAL_ERROR "This C++ library cannot read floats, so Ottla needs fast_float 7 or later. On macOS: brew bundle")
    endif()
    target_include_directories(ottla_flags SYSTEM INTERFACE "${OTTLA_fast_float_INCLUDE}")
    target_compile_definitions(ottla_flags INTERFACE OTTLA_FAST_FLOAT)
  endif()
endif()

# The library's headers are found as <ottla/ottla.h>, as they are when installed.
set(OTTLA_HEADERS capi/ottla.h capi/ottla.hpp capi/error_codes.h)
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/include")
file(CREATE_LINK "${PROJECT_SOURCE_DIR}/capi" "${PROJECT_BINARY_DIR}/include/ottla" SYMBOLIC)
add_library(ottla_headers INTERFACE)
target_include_directories(ottla_headers INTERFACE "${PROJECT_BINARY_DIR}/include")
