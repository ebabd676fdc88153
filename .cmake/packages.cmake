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
find_path(OTTLA_ssl_INCLUDE openssl/ssl.h)  # its library is loaded when a connection needs it: cluster/net/open_ssl.h
if(NOT OTTLA_ssl_INCLUDE)
  string(APPEND missing " libssl-dev")
endif()
ottla_package(nlohmann_json nlohmann-json3-dev CONFIG)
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
