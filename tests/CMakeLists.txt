# One test binary per folder, mirroring it and its rooms: tests/wire/frame_test.cpp tests
# wire/frame, tests/storage/log/reader_test.cpp tests storage/log/reader.
include(Catch)
set(CMAKE_UNITY_BUILD ON)

add_library(lance_catch_main STATIC catch_main.cpp)
target_link_libraries(lance_catch_main PUBLIC Catch2::Catch2 lance_strict)
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  target_include_directories(lance_catch_main BEFORE PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}/catch3")
endif()
target_compile_definitions(lance_catch_main PUBLIC LANCE_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
target_compile_options(lance_catch_main PRIVATE -O0 -fno-sanitize=all) # not ours, and slow to make
set_target_properties(lance_catch_main PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)

# Stands in for malloc in the binaries that count what is allocated.
add_library(lance_count_allocations OBJECT runtime/allocations.cpp)
target_link_libraries(lance_count_allocations PRIVATE lance_strict)

# Any test that runs so long hangs. No measure of speed: slow machines are ten times slower than ours.
set(LANCE_HANG_SECONDS 600)
if(LANCE_SANITIZE)
  set(LANCE_HANG_SECONDS 1800)
endif()

# In the release build, optimising test code takes longer than it saves. The product that the tests
# link stays optimised.
# Clang compiles such code in a third of the time. The simulators stay with the product's compiler: the
# two evaluate arguments in different orders, and a seed must repeat in ./dev sim.
find_program(LANCE_TEST_CLANG clang++-22 DOC "Compiles the unit tests of an optimised build, or OFF")
include(precompiled_headers.cmake)
function(lance_unoptimized target)
  if(NOT CMAKE_BUILD_TYPE MATCHES "^Rel" OR LANCE_PLANTS OR LANCE_SANITIZE)
    return()
  endif()
  target_compile_options(${target} PRIVATE -O0 -g0)
  if(NOT LANCE_TEST_CLANG OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU" OR CMAKE_CROSSCOMPILING
      OR NOT target MATCHES "^(test_|fuzz_|lance_catch_main$)")
    return()
  endif()
  lance_precompile(${target} header WITH_CATCH) # Fuzz targets share the headers of the unit tests.
  target_compile_options(${header} PRIVATE -O0 -g0)
  set_property(TARGET ${target} ${header} PROPERTY CXX_COMPILER_LAUNCHER
    "${PROJECT_SOURCE_DIR}/tests/with_clang.sh" ${lance_precompile_launcher} "${LANCE_TEST_CLANG}" --)
endfunction()
lance_unoptimized(lance_catch_main)

# The target unit_tests builds the programs of all tests with the label "unit".
add_custom_target(unit_tests)
function(lance_unit_program target)
  add_dependencies(unit_tests ${target})
  lance_unoptimized(${target})
endfunction()

# lance_python_test(<name> <file> LABELS <label>... [ARGS <word>...] [ALONE])
# ALONE: the test judges memory or time, and must not share the machine with another test.
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
function(lance_python_test name file)
  cmake_parse_arguments(arg "ALONE" "" "LABELS;ARGS" ${ARGN})
  if(arg_ALONE)
    list(APPEND arg_LABELS alone)
  endif()
  add_test(NAME "${name}"
    COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/${file}" ${arg_ARGS})
  set_tests_properties("${name}" PROPERTIES LABELS "${arg_LABELS}" RUN_SERIAL "${arg_ALONE}"
    TIMEOUT ${LANCE_HANG_SECONDS} SKIP_RETURN_CODE 77 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR};PYTHONPYCACHEPREFIX=${CMAKE_BINARY_DIR}/pycache;PYTHONUNBUFFERED=1")
endfunction()

add_subdirectory(sim)

# Makes a test of ctest from each test case of a program. Catch2 2 passes when a name matches nothing,
# as the halves of a name with a semicolon do, so that message fails the test.
function(lance_discover_tests name label)
  catch_discover_tests(test_${name} ${ARGN} TEST_PREFIX "${name}: " PROPERTIES LABELS ${label}
    TIMEOUT ${LANCE_HANG_SECONDS} FAIL_REGULAR_EXPRESSION "No.test.cases.matched")
endfunction()

# Returns the test files below a folder, or those of them in which a line matches the pattern.
function(lance_test_files into folder pattern)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cpp")
  list(SORT files COMPARE FILE_BASENAME)
  if(pattern)
    foreach(file IN LISTS files)
      file(STRINGS "${file}" line REGEX "${pattern}" LIMIT_COUNT 1)
      if(line STREQUAL "")
        list(REMOVE_ITEM files "${file}")
      endif()
    endforeach()
  endif()
  set(${into} ${files} PARENT_SCOPE)
endfunction()

# Makes a test of ctest from all cases in each file of a program. Under AddressSanitizer the start and
# the end of a process take longer than most cases, so these tests run in their place.
function(lance_tests_by_file folder)
  list(TRANSFORM ARGN REPLACE "^.*/|\\.cpp$" "" OUTPUT_VARIABLE stems)
  list(REMOVE_DUPLICATES stems)
  foreach(stem IN LISTS stems)
    add_test(NAME "file: ${folder}, ${stem}" COMMAND test_${folder} "-#" "[#${stem}]~[.]")
    set_tests_properties("file: ${folder}, ${stem}" PROPERTIES LABELS file
      TIMEOUT ${LANCE_HANG_SECONDS} FAIL_REGULAR_EXPRESSION "No.test.cases.matched")
  endforeach()
endfunction()

# In a unit of many files, a name may shadow a constant of an unrelated test. A library's options
# come after those of lance_strict, unlike a target's own.
add_library(lance_local_shadows INTERFACE)
target_compile_options(lance_local_shadows INTERFACE
  "$<$<CXX_COMPILER_ID:GNU>:-Wno-shadow;-Wshadow=local>")

function(lance_test folder)
  lance_test_files(sources ${folder} "${lance_test_pattern}")
  add_executable(test_${folder} ${sources})
  target_link_libraries(test_${folder} PRIVATE lance_catch_main lance_${folder} ${ARGN}
    lance_local_shadows)
  lance_unit_program(test_${folder})
  lance_discover_tests(${folder} unit ${lance_test_spec})
  if(LANCE_SANITIZE MATCHES "address")
    lance_tests_by_file(${folder} ${sources})
  endif()
endfunction()

lance_test(runtime lance_count_allocations)
lance_test(client lance::cli)
if(LANCE_SANITIZE MATCHES "thread") # all else of storage runs on one thread: no race to show
  set(lance_test_spec TEST_SPEC "[threads]")
  set(lance_test_pattern "\\[threads\\]")
endif()
lance_test(storage lance_sim_disk)
if(NOT LANCE_SANITIZE MATCHES "thread") # These have one thread; ./dev sanitize runs the actors.
  lance_test(wire nlohmann_json::nlohmann_json PkgConfig::LZ4 PkgConfig::ZSTD)
  lance_test(cluster lance_model_cluster lance_sim_disk nlohmann_json::nlohmann_json)
  lance_test(config)
  lance_test(doctor)
  lance_test(actors lance_count_allocations lance_sim_disk)
endif()
if(LANCE_SANITIZE)
  add_subdirectory(sanitizers)
endif()
add_subdirectory(checks)
add_subdirectory(packages)
add_subdirectory(fault/history)
add_subdirectory(fault/workload)
if(NOT LANCE_SANITIZE MATCHES "thread") # one thread each
  add_subdirectory(fuzz)
endif()
if(LANCE_PROGRAMS)
  add_subdirectory(system)
  add_subdirectory(console)
  add_subdirectory(k8s)
  add_subdirectory(containers)
  add_subdirectory(monitoring)
  add_subdirectory(fault)
  add_subdirectory(kafka)
  add_subdirectory(mix)
  add_subdirectory(procedures)
  add_subdirectory(soak)
endif()

# The tests in Python run these programs. Some of them are left out where a library is missing.
add_custom_target(system_programs)
foreach(program lance lnc nouring many_cpus shifted_clock dropfs cached_disk lance_workload)
  if(TARGET ${program})
    add_dependencies(system_programs ${program})
  endif()
endforeach()
if(NOT LANCE_SANITIZE)
  add_dependencies(system_programs lance_sdk lance_sdk_static)
endif()
