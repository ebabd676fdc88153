cmake_minimum_required(VERSION 3.25)
if(CMAKE_HOST_WIN32)
  message(FATAL_ERROR "Ottla is built for Linux and macOS only. On Windows use a container, or WSL.")
endif()
project(ottla VERSION 0.1.0 LANGUAGES C CXX)

option(OTTLA_LIBRARY "Build the shared library, libottla.so, and install it" ON)
option(OTTLA_PYTHON "Build the Python package's parts (what pip asks for)" OFF)
set(OTTLA_BUILT "" CACHE PATH "A folder with libottla.so and the program, for a Python package that compiles neither")
option(OTTLA_TESTS "Build tests and benchmarks" OFF)
option(OTTLA_FUZZ "Build the fuzzers (needs Clang)" OFF)
option(OTTLA_WERROR "Warnings are errors, as in CI" OFF)
set(OTTLA_TESTED ".*" CACHE STRING "A regular expression: the modules whose tests are built")
set(OTTLA_SANITIZE "" CACHE STRING "Sanitizers for every target, as in -fsanitize=")
set(OTTLA_TEST_OPTIMISATION -O0 CACHE STRING "How the *_test.cc files are optimised")

# Most of a small file's compile time goes into its headers, so the files of a target are compiled in batches. Names in unnamed
# namespaces must therefore be unique in a module.
option(CMAKE_UNITY_BUILD "Compile several files at once; OFF is quicker when one file changes" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)  # a library need not wait for those it uses
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

# No object has the path of the checkout in it, so that all checkouts of a machine share the compiler's cache.
add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")
find_program(OTTLA_CCACHE ccache)
if(OTTLA_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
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

# Apple's libc++ cannot read floats before macOS 26 (core/base/real_chars.h).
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

if(OTTLA_BUILT)
  include(.cmake/python.cmake)
  return()
endif()

include(.cmake/packages.cmake)
include(.cmake/llhttp.cmake)
if(OTTLA_TESTS)
  include(GoogleTest)
  enable_testing()
  add_library(ottla_test_main STATIC core/base/tests/source_path.cc)
  target_compile_definitions(ottla_test_main PRIVATE OTTLA_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_libraries(ottla_test_main PRIVATE ottla_flags INTERFACE GTest::gmock_main GTest::gtest rapidcheck nlohmann_json::nlohmann_json Threads::Threads)
endif()

# The library's headers are found as <ottla/ottla.h>, as they are when installed.
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/include")
file(CREATE_LINK "${PROJECT_SOURCE_DIR}/capi" "${PROJECT_BINARY_DIR}/include/ottla" SYMBOLIC)
add_library(ottla_headers INTERFACE)
target_include_directories(ottla_headers INTERFACE "${PROJECT_BINARY_DIR}/include")

include(.cmake/modules.cmake)

# The sources that stay out of the unity build.
set(alone core/wire/internal_records.cc core/wire/registry.cc  # declare what the messages' files define
          core/wire/tests/allocation_test.cc core/base/tests/alloc_count_testing.cc  # replace operator new
          cluster/node/spdlog_sink.cc cluster/node/run_node.cc cluster/node/node_threads.cc  # need spdlog, which libottla.so does without
          cluster/node/security/invitation.cc cluster/node/security/startup_security.cc  # the same for Cap'n Proto's RPC
          cluster/node/security/secure_discovery.cc cluster/node/security/node_client.cc cluster/node/security/ca_rotation.cc
          core/metadata/ottla_version.cc  # a test program replaces it
          core/record/batch_check.cc)  # is 8 % faster alone, as the compiler inlines more
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# The layers, lowest first. A module may include and link only what its line names. `.ci/layers.py` checks every #include and every
# symbol against this table.
set(OTTLA_INNER_MODULES core/sim/world core/sim/lab)  # modules that lie inside another module's folder
ottla_module(core/base)
ottla_module(core/model    USES core/base)
ottla_module(core/json     USES core/base core/model LINKS nlohmann_json::nlohmann_json)
ottla_module(core/http     USES core/base)
ottla_module(core/io       USES core/base)
ottla_module(core/os       USES core/base core/io)
ottla_module(core/record   USES core/base core/model LINKS ottla_gzip snappy lz4 zstd)
ottla_module(core/wire     USES core/base core/model)
ottla_module(core/assignor USES core/base core/model)
ottla_module(core/balance  USES core/base)
ottla_module(core/log      USES core/base core/model core/io core/record TEST_USES core/sim core/os core/cleanup)
ottla_module(core/cleanup  USES core/base core/model core/io core/record core/log TEST_USES core/sim core/os)
ottla_module(core/state_machine USES core/base core/model core/record core/io core/log TEST_USES core/sim core/controller)
ottla_module(core/metadata USES core/base core/model core/record core/wire)
ottla_module(core/access   USES core/base core/model core/wire core/metadata)
ottla_module(core/share    USES core/base core/model core/record core/log)
ottla_module(core/group    USES core/base core/model core/record core/wire core/assignor core/io core/log core/state_machine core/metadata core/share TEST_USES core/sim core/controller)
ottla_module(core/transaction USES core/base core/model core/record core/wire core/io core/log core/state_machine core/metadata TEST_USES core/sim core/controller)
ottla_module(core/registry USES core/base core/model core/json core/http core/state_machine)
ottla_module(core/replica  USES core/base core/model core/record core/io core/log core/cleanup core/metadata TEST_USES core/sim core/os core/controller)
ottla_module(core/controller USES core/base core/balance core/model core/record core/wire core/log core/io core/state_machine core/metadata core/access core/replica TEST_USES core/sim)
ottla_module(core/raft     USES core/base core/model core/record core/wire core/io core/log TEST_USES core/sim)
ottla_module(core/client   USES core/base core/model core/wire core/record core/assignor core/access core/metadata)
ottla_module(core/broker   USES core/base core/model core/json core/http core/registry core/io core/record core/wire core/assignor core/log core/state_machine core/metadata core/access core/share core/group core/transaction core/raft core/controller core/replica TEST_USES core/sim core/os)
ottla_module(core/sim      USES core/base core/model core/io core/record core/wire core/assignor)
ottla_module(core/sim/world USES core/base core/balance core/model core/io core/record core/wire core/assignor core/log core/state_machine core/metadata core/share core/group core/transaction core/raft core/controller
                               core/replica core/client core/json core/http core/registry core/broker core/sim)
ottla_module(core/sim/lab USES core/base core/model core/io core/record core/wire core/log core/metadata core/group core/transaction core/replica
                             core/client core/broker core/sim core/sim/world)
ottla_module(cluster/net  USES core/base core/model core/io core/os core/client core/broker LINKS ottla_capnp ottla_ssl)
ottla_module(cluster/http USES core/base core/model core/os core/json core/http core/client core/broker cluster/net LINKS ottla_llhttp)
ottla_module(cluster/schema USES core/base core/model core/json core/registry LINKS ottla_protobuf ottla_re2)
ottla_module(cluster/rpc  USES core/base core/model core/http core/io core/os core/metadata core/broker cluster/net LINKS ottla_capnp)
ottla_module(cluster/admin USES core/base core/balance core/model core/os core/wire core/access core/client core/json cluster/net TEST_USES core/log core/metadata core/broker core/sim core/sim/world)
ottla_module(cluster/client USES core/base core/model core/os core/record core/wire core/client core/json core/http core/registry cluster/net cluster/admin cluster/http cluster/schema LINKS nlohmann_json::nlohmann_json TEST_USES core/broker cluster/node cluster/embedded)
ottla_module(cluster/mirror USES core/base core/model core/io core/os core/record core/wire core/access core/metadata core/client core/json core/http cluster/net cluster/http cluster/admin TEST_USES core/log core/replica core/broker core/sim core/sim/world)
ottla_module(cluster/console USES core/base core/model core/os core/record core/wire core/access core/client core/json core/http core/registry cluster/net cluster/http cluster/schema cluster/admin cluster/client LINKS ottla_re2)
ottla_module(cluster/node USES core/base core/model core/http core/registry cluster/http cluster/schema core/io core/os core/metadata core/access core/broker cluster/net cluster/rpc core/client cluster/console core/json LINKS spdlog::spdlog nlohmann_json::nlohmann_json ottla_re2 TEST_USES core/wire core/sim core/sim/world cluster/faults)
ottla_module(cluster/faults USES core/base core/model core/json core/http core/registry core/os core/wire core/metadata core/replica core/client core/broker cluster/net cluster/admin cluster/console cluster/node TEST_USES cluster/http cluster/embedded)
ottla_module(cluster/embedded USES core/base core/model core/io core/os core/broker core/json cluster/net cluster/admin cluster/console cluster/node cluster/faults TEST_USES core/client)
ottla_module(cluster/cli  USES core/base core/model core/io core/os core/record core/wire core/access core/log core/client core/json core/http core/registry core/broker cluster/net cluster/http cluster/schema cluster/admin cluster/client cluster/mirror cluster/console cluster/node cluster/faults cluster/embedded LINKS nlohmann_json::nlohmann_json CLI11::CLI11 PROGRAM ottla)
ottla_module(capi USES core/base core/model core/client core/record core/os core/json core/http core/registry core/sim/lab cluster/schema cluster/admin cluster/client cluster/console cluster/embedded LINKS ottla_headers)
include(.cmake/embed.cmake)

# The linker takes the test's own copy of each template that the libraries use too. Unoptimised, those slow every seed.
if(TARGET core_sim_world_test)
  target_compile_options(core_sim_world_test PRIVATE -O1)
  target_compile_options(core_share_test PRIVATE -O1)
  target_compile_options(cluster_mirror_test PRIVATE -O1)
endif()
# These modules are not on the path of produce and fetch, and the wheel has most of them twice.
foreach(module cluster_admin cluster_console cluster_faults cluster_embedded cluster_cli cluster_node core_sim_lab core_registry core_balance)
  target_compile_options(${module} PRIVATE $<$<CONFIG:Release>:-Os>)
endforeach()
set_source_files_properties(core/broker/audit/audit_log.cc core/broker/audit/audited_requests.cc
                            PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-Os>)
if(OTTLA_FUZZ)
  add_library(ottla_fuzz_cost OBJECT core/base/tests/fuzz_cost.cc core/base/tests/alloc_count_testing.cc)
  target_link_libraries(ottla_fuzz_cost PRIVATE ottla_flags)
  target_sources(expensive_requests_fuzz PRIVATE core/broker/tests/broker_testing.cc)
  target_sources(mirror_append_fuzz PRIVATE core/broker/tests/broker_testing.cc)
  target_link_libraries(mirror_append_fuzz PRIVATE core_sim core_os)
endif()
if(TARGET sasl_fuzz)  # it brings a pbkdf2() that costs nothing
  target_link_options(sasl_fuzz PRIVATE LINKER:--wrap=_ZN5ottla6pbkdf2ENS_4Sha2ENS_9BytesViewES1_i)
endif()

if(OTTLA_LIBRARY)
  include(.cmake/library.cmake)
endif()
include(.cmake/python.cmake)
if(OTTLA_TESTS)
  include(.cmake/bench.cmake)
endif()
# The programs of the Python tests. The first is Ottla as a later release would be, for the tests of upgrades.
add_executable(ottla_next cluster/cli/tests/next_release_testing.cc $<TARGET_OBJECTS:cluster_cli>)
target_link_libraries(ottla_next PRIVATE $<TARGET_PROPERTY:cluster_cli,LINK_LIBRARIES> ottla_flags)
add_executable(schema_driver cluster/schema/tests/schema_driver.cc)
target_link_libraries(schema_driver PRIVATE cluster_schema ottla_flags)
set_target_properties(ottla_next schema_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/test"
                                                          EXCLUDE_FROM_ALL $<NOT:$<BOOL:${OTTLA_TESTS}>>)

ottla_write_tables()
