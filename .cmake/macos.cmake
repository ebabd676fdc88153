# A toolchain for .ci/macos, which has made the compiler in the folder OTTLA_COMPILER. With OTTLA_SYSTEM=Darwin it compiles for
# macOS on arm64. With OTTLA_SYSTEM=Linux it compiles the same code for this machine.

set(CMAKE_SYSTEM_NAME "$ENV{OTTLA_SYSTEM}")
set(CMAKE_SYSTEM_PROCESSOR "${CMAKE_HOST_SYSTEM_PROCESSOR}")
set(CMAKE_C_COMPILER "$ENV{OTTLA_COMPILER}/cc")
set(CMAKE_CXX_COMPILER "$ENV{OTTLA_COMPILER}/c++")
set(CMAKE_AR /usr/bin/llvm-ar-19 CACHE FILEPATH "")
set(CMAKE_RANLIB /usr/bin/llvm-ranlib-19 CACHE FILEPATH "")

# Libraries come from the compiler's folder, and programs from this machine. So does pybind11, which is only headers.
set(CMAKE_FIND_ROOT_PATH "$ENV{OTTLA_COMPILER}")
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE BOTH)

# KJ 0.9 has no kqueue, so it uses poll(). Without the pipe it would wake a loop with SIGUSR1, which belongs to the host program.
set(CMAKE_CXX_FLAGS_INIT "-DOTTLA_PORTABLE=1 -DKJ_USE_EPOLL=0 -DKJ_USE_PIPE_FOR_WAKEUP=1")

if(CMAKE_SYSTEM_NAME STREQUAL Darwin)
  set(CMAKE_SYSTEM_PROCESSOR arm64)
  set(CMAKE_SYSTEM_VERSION 22.0)  # macOS 13
  # CMake asks this machine whether macOS has @rpath, and then clears the flag. So it reads this file once more.
  set(CMAKE_SHARED_LIBRARY_RUNTIME_C_FLAG -Wl,-rpath,)
  set(CMAKE_USER_MAKE_RULES_OVERRIDE "${CMAKE_CURRENT_LIST_FILE}")
  set(CMAKE_INSTALL_NAME_TOOL /usr/bin/llvm-install-name-tool-19 CACHE FILEPATH "")
  set(CMAKE_STRIP /usr/bin/llvm-strip-19 CACHE FILEPATH "")
  # Each file has its own libc++. If the program exported it, the system's libraries would take its operator new.
  set(CMAKE_EXE_LINKER_FLAGS_INIT "-Wl,-no_exported_symbols")
else()
  set(_CMAKE_LINKER_PUSHPOP_STATE_SUPPORTED FALSE)  # not by the linker of Zig
  set(CMAKE_SHARED_LINKER_FLAGS_INIT "-Wl,--undefined-version")  # zlib lists a symbol that it lacks
  set(CMAKE_MODULE_LINKER_FLAGS_INIT "-Wl,-Bsymbolic")
endif()
