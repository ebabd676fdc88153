# The Python package: ottla._native, libottla.so and the program. scikit-build-core puts them into a wheel (pyproject.toml). The
# package uses the library as everybody does, through its headers, so python/ may include no module.

set_property(GLOBAL APPEND_STRING PROPERTY OTTLA_MODULE_LINES "python: \n")

if(OTTLA_BUILT)
  add_library(wheel_library SHARED IMPORTED)
  set(soname "libottla.so.${PROJECT_VERSION_MAJOR}")
  if(APPLE)
    set(soname "libottla.${PROJECT_VERSION_MAJOR}.dylib")
  endif()
  set_target_properties(wheel_library PROPERTIES IMPORTED_LOCATION "${OTTLA_BUILT}/libottla${CMAKE_SHARED_LIBRARY_SUFFIX}"
                                                 IMPORTED_SONAME "${soname}" INTERFACE_INCLUDE_DIRECTORIES "${PROJECT_BINARY_DIR}/include")
  add_executable(wheel_program IMPORTED)
  set_target_properties(wheel_program PROPERTIES IMPORTED_LOCATION "${OTTLA_BUILT}/ottla")
endif()

# Conda keeps a package's licence in its cache, where the environment's record of the package points. `conda clean` removes it.
function(ottla_conda_licence out package)
  set(found "")
  file(GLOB record "${OTTLA_CONDA}/conda-meta/${package}-[0-9]*.json")
  if(record)
    file(READ "${record}" record)
    string(JSON folder ERROR_VARIABLE ignored GET "${record}" extracted_package_dir)
    file(GLOB_RECURSE files "${folder}/info/licenses/*")
    list(POP_FRONT files found)
  endif()
  set(${out} "${found}" PARENT_SCOPE)
endfunction()

if(OTTLA_PYTHON)
  # In a cross build, CMake runs Python only through an emulator. But .ci/wheel passes this machine's own Python.
  if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    set(CMAKE_CROSSCOMPILING_EMULATOR "${CMAKE_COMMAND}" -E env)
  endif()
  find_package(Python QUIET COMPONENTS Interpreter Development.Module)
  if(NOT Python_FOUND)
    ottla_stop_for_missing("the header files of Python")
  endif()
  find_package(pybind11 CONFIG REQUIRED)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" python/src/*.cc)
  pybind11_add_module(_native MODULE NO_EXTRAS ${sources})
  target_link_libraries(_native PRIVATE wheel_library ottla_flags ottla_hardening)
  # pybind11 would ask at every reference whether this thread holds the interpreter's lock.
  target_compile_definitions(_native PRIVATE PYBIND11_NO_ASSERT_GIL_HELD_INCREF_DECREF)
  # Extensions with the same name here share one translator of exceptions. But a wheel may have a C++ library of its own.
  target_compile_definitions(_native PRIVATE PYBIND11_STDLIB="_ottla")
  if(APPLE)
    set_target_properties(_native PROPERTIES INSTALL_RPATH @loader_path BUILD_WITH_INSTALL_RPATH ON)
    target_link_options(_native PRIVATE LINKER:-exported_symbol,_PyInit__native)
  else()
    set_target_properties(_native PROPERTIES INSTALL_RPATH "$ORIGIN")
  endif()
  # A wheel should be small, and debuggers do not look into it.
  foreach(target _native wheel_library wheel_program)
    get_target_property(imported ${target} IMPORTED)
    if(NOT imported AND NOT OTTLA_SANITIZE)
      target_link_options(${target} PRIVATE LINKER:$<IF:$<PLATFORM_ID:Darwin>,-x,--strip-all>)
    endif()
  endforeach()

  install(TARGETS _native LIBRARY DESTINATION ottla COMPONENT python)
  # The library has only the name that the loader looks for. Other names would be links, which a wheel stores as copies.
  install(PROGRAMS "$<TARGET_FILE:wheel_library>" DESTINATION ottla RENAME "$<TARGET_SONAME_FILE_NAME:wheel_library>" COMPONENT python)
  install(PROGRAMS "$<TARGET_FILE:wheel_program>" DESTINATION ottla/bin COMPONENT python)
  install(FILES python/_ottla_program.py DESTINATION . COMPONENT python)
  install(FILES ${OTTLA_HEADERS} DESTINATION ottla/include/ottla COMPONENT python)
  install(DIRECTORY cluster/server/console/web DESTINATION ottla COMPONENT python)

  # The wheel must contain the licences of all code that it distributes: what is compiled in, and the libraries that auditwheel adds.
  # Debian and conda have them by package. Elsewhere they are missing, which a test of the wheel reports. GCC's own libraries ask for none.
  if(SKBUILD_METADATA_DIR)
    file(GLOB pybind11_licence "${pybind11_DIR}/../../../../pybind11-*.dist-info/licenses/LICENSE")
    set(licences "pybind11=${pybind11_licence}")
    # A row has the library, its package in Debian, and that in conda-forge.
    foreach(row kj:libcapnp-dev:capnproto capnp:libcapnp-dev:capnproto zlib:zlib1g-dev:zlib lz4:liblz4-dev:lz4-c zstd:libzstd-dev:zstd
                snappy:libsnappy-dev:snappy spdlog:libspdlog-dev:spdlog fmt:libfmt-dev:fmt re2:libre2-dev:re2 cli11:libcli11-dev:cli11
                protobuf:libprotobuf-dev:libprotobuf absl:libabsl-dev:libabseil nlohmann-json:nlohmann-json3-dev:nlohmann_json
                xxhash:libxxhash0:xxhash isal:libisal-dev:isa-l)
      string(REPLACE ":" ";" row "${row}")
      list(POP_FRONT row name debian conda)
      set(licence "/usr/share/doc/${debian}/copyright")
      if(OTTLA_CONDA)
        ottla_conda_licence(licence ${conda})
      endif()
      list(APPEND licences "${name}=${licence}")
    endforeach()
    if(APPLE)
      list(APPEND licences openssl=/usr/share/doc/libssl-dev/copyright)
    endif()
    foreach(folder /usr/share/doc/libllhttp-dev "${PROJECT_BINARY_DIR}/llhttp" "${OTTLA_BUILT}/../../llhttp" "${PROJECT_SOURCE_DIR}/build/llhttp")
      list(APPEND licences "llhttp=${folder}/copyright")
    endforeach()
    foreach(row IN LISTS licences)
      string(REGEX MATCH "^([^=]*)=(.*)$" row "${row}")
      if(EXISTS "${CMAKE_MATCH_2}")
        install(FILES "${CMAKE_MATCH_2}" DESTINATION "${SKBUILD_METADATA_DIR}/licenses/others" RENAME "${CMAKE_MATCH_1}.txt" COMPONENT python)
      endif()
    endforeach()
  endif()
endif()
