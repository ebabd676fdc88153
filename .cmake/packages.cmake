# The libraries that the modules and their tests link. Those that are missing are all named at once, as Debian names them: who
# has pip compile Ottla has not read CONTRIBUTING.md.

# A conda environment and the system each have their own C++ library, so the compiler decides whose libraries are taken.
if(OTTLA_CONDA)
  list(APPEND CMAKE_PREFIX_PATH "${OTTLA_CONDA}")
  set(CMAKE_FIND_USE_CMAKE_SYSTEM_PATH OFF)
  set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
elseif(DEFINED ENV{CONDA_PREFIX} AND NOT "$ENV{CONDA_PREFIX}" IN_LIST CMAKE_PREFIX_PATH)
  list(APPEND CMAKE_IGNORE_PREFIX_PATH "$ENV{CONDA_PREFIX}")
  list(APPEND CMAKE_IGNORE_PATH "$ENV{CONDA_PREFIX}/bin")
endif()

set(missing "")

macro(ottla_package package debian)
  find_package(${package} QUIET ${ARGN})
  if(NOT ${package}_FOUND)
    string(APPEND missing " ${debian}")
  endif()
endmacro()

# Defines the target `name`.
function(ottla_library name header debian)
  find_library(OTTLA_${name} "${name}")
  find_path(OTTLA_${name}_INCLUDE "${header}")
  if(NOT OTTLA_${name} OR NOT OTTLA_${name}_INCLUDE)
    set(missing "${missing} ${debian}" PARENT_SCOPE)
  endif()
  add_library(${name} UNKNOWN IMPORTED)
  set_target_properties(${name} PROPERTIES IMPORTED_LOCATION "${OTTLA_${name}}" INTERFACE_INCLUDE_DIRECTORIES "${OTTLA_${name}_INCLUDE}")
endfunction()

ottla_package(Threads libc6-dev)
ottla_package(ZLIB zlib1g-dev)
add_library(ottla_gzip INTERFACE)
target_link_libraries(ottla_gzip INTERFACE ZLIB::ZLIB)
find_library(OTTLA_isal isal)  # optional: with it, gzip takes less than half the time to read
find_path(OTTLA_isal_INCLUDE isa-l/igzip_lib.h)
if(OTTLA_isal AND OTTLA_isal_INCLUDE)
  target_link_libraries(ottla_gzip INTERFACE "${OTTLA_isal}")
  target_include_directories(ottla_gzip SYSTEM INTERFACE "${OTTLA_isal_INCLUDE}")
  set_source_files_properties(core/record/compression_gzip.cc core/record/compression_isal.cc PROPERTIES COMPILE_DEFINITIONS OTTLA_ISAL)
endif()
ottla_library(lz4 lz4frame.h liblz4-dev)
ottla_library(zstd zstd.h libzstd-dev)
ottla_library(snappy snappy-c.h libsnappy-dev)
ottla_library(re2 re2/re2.h libre2-dev)
add_library(ottla_ssl INTERFACE)
if(APPLE)
  ottla_package(OpenSSL libssl-dev 3)
  target_link_libraries(ottla_ssl INTERFACE OpenSSL::SSL)
else()
  find_path(OTTLA_ssl_INCLUDE openssl/ssl.h)  # its library is loaded when a connection needs it: cluster/net/open_ssl.h
  if(NOT OTTLA_ssl_INCLUDE)
    string(APPEND missing " libssl-dev")
  endif()
  target_link_libraries(ottla_ssl INTERFACE ${CMAKE_DL_LIBS})
endif()
ottla_package(nlohmann_json nlohmann-json3-dev CONFIG)
ottla_library(protobuf google/protobuf/descriptor.h libprotobuf-dev)
if(OTTLA_protobuf AND OTTLA_protobuf_INCLUDE AND NOT EXISTS "${OTTLA_protobuf_INCLUDE}/google/protobuf/stubs/logging.h")
  ottla_package(protobuf libprotobuf-dev CONFIG)  # versions after 3.21 need Abseil, which their CMake files know
endif()
find_path(OTTLA_protoc_INCLUDE google/protobuf/compiler/parser.h)  # the parser's code is in libprotobuf
if(NOT OTTLA_protoc_INCLUDE)
  string(APPEND missing " libprotoc-dev")
endif()
ottla_package(CLI11 libcli11-dev CONFIG)
ottla_package(spdlog libspdlog-dev CONFIG)
ottla_package(PkgConfig pkg-config)  # Cap'n Proto's CMake files ask for it
if(PkgConfig_FOUND)
  ottla_package(CapnProto "libcapnp-dev capnproto" CONFIG)
else()
  string(APPEND missing " libcapnp-dev capnproto")
endif()
if(OTTLA_TESTS)
  ottla_package(GTest libgtest-dev)
  if(NOT TARGET GTest::gmock_main)
    string(APPEND missing " libgmock-dev")
  endif()
  ottla_library(rapidcheck rapidcheck.h librapidcheck-dev)
  ottla_library(rdkafka librdkafka/rdkafka.h librdkafka-dev)
endif()

if(missing)
  set(where "")
  if(OTTLA_CONDA)
    set(where "The compiler belongs to the conda environment ${OTTLA_CONDA}, so the system's libraries do not count.\n")
  endif()
  message(FATAL_ERROR "Ottla is compiled here and needs libraries that are not installed.\n${where}"
                      "  On Debian and Ubuntu:        apt-get install g++${missing}\n"
                      "  On any Linux, without root:  conda env create -f environment.yml && conda activate ottla\n"
                      "  On macOS:                    brew bundle --file ${PROJECT_SOURCE_DIR}/Brewfile\n"
                      "A build folder keeps its compiler, so remove ${PROJECT_BINARY_DIR} when you change the environment.")
endif()

# In a release build, the program takes static libraries if there are any: with the shared ones the loader looks up twice as many
# symbols, which takes a quarter of a node's start. libottla.so cannot take them, because Debian compiles them for programs only;
# so a Python package has the shared ones anyway, and its program uses them, too.
set(takes_static "$<AND:$<CONFIG:Release>,$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>,$<NOT:$<BOOL:${OTTLA_PYTHON}>>>")

# Links an imported library. Only a static library beside it may take its place, because any other may be of another version.
function(ottla_link_static_or_shared target library)
  get_target_property(shared ${library} LOCATION)
  string(REGEX REPLACE "(-[0-9.]+)?\\.so[0-9.]*$" ".a" static "${shared}")
  if(EXISTS "${static}" AND NOT static STREQUAL shared)
    target_include_directories(${target} SYSTEM INTERFACE "$<TARGET_PROPERTY:${library},INTERFACE_INCLUDE_DIRECTORIES>")
    target_link_libraries(${target} INTERFACE "$<IF:${takes_static},${static},${library}>" Threads::Threads)
  else()
    target_link_libraries(${target} INTERFACE ${library} Threads::Threads)
  endif()
endfunction()

add_library(ottla_capnp INTERFACE)
foreach(name IN ITEMS capnp-rpc capnp kj-async kj)
  ottla_link_static_or_shared(ottla_capnp CapnProto::${name})
endforeach()

add_library(ottla_protobuf INTERFACE)
if(TARGET protobuf::libprotobuf)
  target_link_libraries(ottla_protobuf INTERFACE protobuf::libprotobuf)
else()
  target_include_directories(ottla_protobuf SYSTEM INTERFACE "${OTTLA_protoc_INCLUDE}")
  ottla_link_static_or_shared(ottla_protobuf protobuf)
endif()

# Newer versions of RE2 need Abseil, which pkg-config knows.
add_library(ottla_re2 INTERFACE)
pkg_check_modules(RE2 QUIET IMPORTED_TARGET "re2>=11")
if(RE2_FOUND AND NOT CMAKE_CROSSCOMPILING)
  target_link_libraries(ottla_re2 INTERFACE PkgConfig::RE2)
else()
  ottla_link_static_or_shared(ottla_re2 re2)
endif()
