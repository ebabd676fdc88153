# The shared library libottla.so, its installation, and the files by which other builds find it.

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/library.cc" CONTENT "// The library's code comes from capi.\n")
add_library(ottla SHARED "${PROJECT_BINARY_DIR}/library.cc")
set_target_properties(ottla PROPERTIES VERSION "${PROJECT_VERSION}" SOVERSION "${PROJECT_VERSION_MAJOR}" LINKER_LANGUAGE CXX
                                       LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib"
                                       LINK_DEPENDS "${PROJECT_SOURCE_DIR}/capi/ottla.map")
target_link_libraries(ottla PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,capi>")
ottla_link_optimised_first(ottla core/sim/world)
# The library exports only what ottla.map lists, binds its own calls to itself, and links no library that it does not call. So it
# does not disturb other code in the process.
if(APPLE)
  file(STRINGS capi/ottla.map exported REGEX "^ +ottla_.*")
  list(TRANSFORM exported REPLACE "^ +([a-z0-9_]+).*" "_\\1")
  list(JOIN exported "\n" exported)
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/exported.txt" CONTENT "${exported}\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS capi/ottla.map)
  target_link_options(ottla PRIVATE "LINKER:-exported_symbols_list,${PROJECT_BINARY_DIR}/exported.txt" LINKER:-dead_strip_dylibs)
else()
  target_link_options(ottla PRIVATE "LINKER:--version-script=${PROJECT_SOURCE_DIR}/capi/ottla.map" LINKER:-Bsymbolic LINKER:--as-needed)
  if(NOT OTTLA_SANITIZE)
    target_link_options(ottla PRIVATE LINKER:--no-undefined)  # the program provides the sanitizers' symbols
  endif()
endif()
target_include_directories(ottla INTERFACE "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>" "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")

add_custom_target(shipped DEPENDS ottla cluster_cli)
install(TARGETS cluster_cli RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")

# The release has this component as an archive, which is unpacked anywhere. So none of its files may name an absolute path.
install(TARGETS ottla EXPORT ottla LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT library)
install(FILES ${OTTLA_HEADERS} DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/ottla" COMPONENT library)

set(package_folder "${CMAKE_INSTALL_LIBDIR}/cmake/ottla")
install(EXPORT ottla NAMESPACE ottla:: FILE ottla-config.cmake DESTINATION "${package_folder}" COMPONENT library)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/ottla-config-version.cmake" COMPATIBILITY SameMajorVersion)
install(FILES "${PROJECT_BINARY_DIR}/ottla-config-version.cmake" DESTINATION "${package_folder}" COMPONENT library)
file(RELATIVE_PATH OTTLA_PREFIX "/prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig" /prefix)
configure_file(capi/ottla.pc.in "${PROJECT_BINARY_DIR}/ottla.pc" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/ottla.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig" COMPONENT library)

# The library's tests use it as everybody does, through the headers and the shared library.
if(OTTLA_TESTS)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" bindings-tests/c/*.cc bindings-tests/c/*.c)
  ottla_test_program(bindings_c_test ${sources})
  target_link_libraries(bindings_c_test PRIVATE ottla)
  set_source_files_properties(bindings-tests/c/strict.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
  set_target_properties(bindings_c_test PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF)
endif()
