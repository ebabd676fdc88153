# The libraries that the modules link. Those that are missing are all named at once, as Debian names them: who has pip compile
# Ottla has not read CONTRIBUTING.md.

set(missing "")

macro(ottla_package package debian)
  find_package(${package} QUIET ${ARGN})
  if(NOT ${package}_FOUND)
    string(APPEND missing " ${debian}")
  endif()
endmacro()

function(ottla_library name header debian)
  find_library(OTTLA_${name} "${name}")
  find_path(OTTLA_${name}_INCLUDE "${header}")
  if(NOT OTTLA_${name} OR NOT OTTLA_${name}_INCLUDE)
    set(missing "${missing} ${debian}" PARENT_SCOPE)
  endif()
endfunction()

ottla_package(Threads libc6-dev)
ottla_package(ZLIB zlib1g-dev)
ottla_library(lz4 lz4frame.h liblz4-dev)
ottla_library(zstd zstd.h libzstd-dev)
ottla_library(snappy snappy-c.h libsnappy-dev)
ottla_library(re2 re2/re2.h libre2-dev)
find_path(OTTLA_ssl_INCLUDE openssl/ssl.h)  # its library is loaded when a connection needs it: cluster/net/open_ssl.h
if(NOT OTTLA_ssl_INCLUDE)
  string(APPEND missing " libssl-dev")
endif()
ottla_package(nlohmann_json nlohmann-json3-dev CONFIG)
ottla_library(protobuf google/protobuf/descriptor.h libprotobuf-dev)
if(OTTLA_protobuf_INCLUDE AND NOT EXISTS "${OTTLA_protobuf_INCLUDE}/google/protobuf/stubs/logging.h")
  message(FATAL_ERROR "Ottla needs libprotobuf 3.21, and the one in ${OTTLA_protobuf_INCLUDE} is newer, with another API.\n"
                      "Install 3.21, and name its folder in CMAKE_PREFIX_PATH.")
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

if(missing)
  message(FATAL_ERROR "Ottla is compiled here and needs libraries that are not installed.\n"
                      "On Debian and Ubuntu:  apt-get install g++${missing}\n"
                      "In a checkout, `.ci/setup build python` installs all that is needed.")
endif()

# Cap'n Proto and KJ. In a release build, the program takes the static libraries if there are any: with the shared ones the loader
# looks up twice as many symbols, which takes a quarter of a node's start. libottla.so cannot take them, because Debian compiles
# them for programs only; so a Python package has the shared ones anyway, and its program uses them, too.
set(shared CapnProto::capnp-rpc CapnProto::capnp CapnProto::kj-async CapnProto::kj)
set(static "")
foreach(name IN ITEMS capnp-rpc capnp kj-async kj)
  find_library(OTTLA_STATIC_${name} "lib${name}.a")
  list(APPEND static "${OTTLA_STATIC_${name}}")
endforeach()
set(takes_static "$<AND:$<CONFIG:Release>,$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>>")
if(OTTLA_PYTHON OR static MATCHES NOTFOUND)
  set(takes_static 0)
endif()
add_library(ottla_capnp INTERFACE)
target_include_directories(ottla_capnp SYSTEM INTERFACE "$<TARGET_PROPERTY:CapnProto::kj,INTERFACE_INCLUDE_DIRECTORIES>")
target_link_libraries(ottla_capnp INTERFACE "$<${takes_static}:${static}>" "$<$<NOT:${takes_static}>:${shared}>")

# libprotobuf, in the same way and for the same reason.
find_library(OTTLA_STATIC_protobuf libprotobuf.a)
if(NOT OTTLA_STATIC_protobuf)
  set(OTTLA_STATIC_protobuf "${OTTLA_protobuf}")
endif()
add_library(ottla_protobuf INTERFACE)
target_include_directories(ottla_protobuf SYSTEM INTERFACE "${OTTLA_protobuf_INCLUDE}" "${OTTLA_protoc_INCLUDE}")
target_link_libraries(ottla_protobuf INTERFACE "$<IF:${takes_static},${OTTLA_STATIC_protobuf},${OTTLA_protobuf}>" Threads::Threads)

# RE2, too. Its newer versions need Abseil, which pkg-config knows; of those the shared library is taken.
add_library(ottla_re2 INTERFACE)
pkg_check_modules(RE2 QUIET IMPORTED_TARGET "re2>=11")
find_library(OTTLA_STATIC_re2 libre2.a)
if(NOT OTTLA_STATIC_re2)
  set(OTTLA_STATIC_re2 "${OTTLA_re2}")
endif()
if(RE2_FOUND AND NOT CMAKE_CROSSCOMPILING)
  target_link_libraries(ottla_re2 INTERFACE PkgConfig::RE2)
else()
  target_include_directories(ottla_re2 SYSTEM INTERFACE "${OTTLA_re2_INCLUDE}")
  target_link_libraries(ottla_re2 INTERFACE "$<IF:${takes_static},${OTTLA_STATIC_re2},${OTTLA_re2}>" Threads::Threads)
endif()
