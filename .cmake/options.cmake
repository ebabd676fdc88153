# The options of the build. CMakePresets.json has the usual combinations.

option(OTTLA_LIBRARY "Build the shared library, libottla.so, and install it" ON)
option(OTTLA_PYTHON "Build the Python package's parts (what pip asks for)" OFF)
set(OTTLA_BUILT "" CACHE PATH "A folder with libottla.so and the program, for a Python package that compiles neither")
option(OTTLA_TESTS "Build tests and benchmarks" OFF)
option(OTTLA_MEASURE "Optimise the micro-benchmarks and all test support, for measuring" OFF)
option(OTTLA_FUZZ "Build the fuzzers (needs Clang)" OFF)
option(OTTLA_INCREMENTAL "Compile each file by itself, with a precompiled header per module (best with Clang)" OFF)
option(OTTLA_WERROR "Warnings are errors, as in CI" OFF)
set(OTTLA_TESTED ".*" CACHE STRING "A regular expression: the modules whose tests are built")
set(OTTLA_SANITIZE "" CACHE STRING "Sanitizers for every target, as in -fsanitize=")
set(OTTLA_TEST_OPTIMISATION -O0 CACHE STRING "How the *_test.cc files are optimised")
