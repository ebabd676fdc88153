# The toolchain of the preset `playground`: Emscripten, as `.ci/setup emscripten` installs it.

get_filename_component(OTTLA_EMSCRIPTEN "${CMAKE_CURRENT_LIST_DIR}/../build/emscripten" ABSOLUTE)
file(GLOB toolchain "${OTTLA_EMSCRIPTEN}/lib/emscripten-*/cmake/Modules/Platform/Emscripten.cmake")
if(NOT toolchain)
  message(FATAL_ERROR "build/emscripten has no Emscripten. `make playground` installs it.")
endif()

# The code is compiled with 64-bit pointers, and the linker lowers it to the 32-bit WebAssembly that all browsers run.
# So size_t and every memory budget are as in the native build, and core need not be written for two word sizes.
set(CMAKE_C_FLAGS_INIT -sMEMORY64=2)
set(CMAKE_CXX_FLAGS_INIT -sMEMORY64=2)
list(APPEND CMAKE_FIND_ROOT_PATH "${OTTLA_EMSCRIPTEN}")
include("${toolchain}")
