cmake_minimum_required(VERSION 3.22...4.4) # Only the client library builds with less than 4.4.
project(lance VERSION 0.6.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # There are no modules to find.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Where files are compiled together (CMAKE_UNITY_BUILD), that many as one: what they include and
# instantiate costs more than what they say. Names in anonymous namespaces are therefore used once per
# folder.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 20)
# A failed check names its file as this tree does, wherever the tree was built, and also when the
# compiler cache has made the paths relative.
file(RELATIVE_PATH this_file "${CMAKE_BINARY_DIR}" "${CMAKE_CURRENT_LIST_FILE}")
string(REPLACE "CMakeLists.txt" "" relative_source "${this_file}")
add_compile_options("-fmacro-prefix-map=${relative_source}="
  "-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")

# On arm64 a plain char is unsigned, and g++ fuses a multiplication with an addition. These options
# make the code compute there what it computes on x86-64, where nearly all tests run.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(aarch64|arm64)$")
  add_compile_options(-fsigned-char -ffp-contract=off -Wno-psabi)
endif()

# A project that takes this tree in, by add_subdirectory or FetchContent, gets lance::client alone.
option(LANCE_PROGRAMS "Build lance and lnc, the system tests and the benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(LANCE_TESTS "Build the unit tests, and for them the libraries of the server" ${LANCE_PROGRAMS})
option(LANCE_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
option(LANCE_FUZZER "Instrument everything for libFuzzer and link it into tests/fuzz (clang)" OFF)
option(LANCE_PLANTS "Compile the planted bugs of runtime/plant.hpp in; never for production" OFF)
set(LANCE_PLANT 0 CACHE STRING "The planted bug that is active from the start")
option(LANCE_PRECOMPILE "Precompile the headers of other libraries (clang)" OFF)
set(LANCE_SANITIZE "" CACHE STRING "Sanitizers for every target, e.g. address,undefined")
if(LANCE_PROGRAMS OR LANCE_TESTS)
  set(LANCE_SERVER ON)
else()
  set(LANCE_SERVER OFF)
endif()

# The client library is compiled into the programs of others, and packaged for Debian's own compilers.
# So it stays C++20, and builds with g++ 12 and clang 14.
set(CMAKE_CXX_STANDARD 20)
if(LANCE_SERVER)
  cmake_minimum_required(VERSION 4.4)
  set(CMAKE_CXX_STANDARD 23)
  set(oldest_compiler 16)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    set(oldest_compiler 22)
  elseif(CMAKE_CROSSCOMPILING) # config/packages/README.md has the reason.
    set(oldest_compiler 15)
  endif()
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest_compiler)
    message(FATAL_ERROR "LANCE needs GCC 16 or clang 22, but ${CMAKE_CXX_COMPILER} has version "
      "${CMAKE_CXX_COMPILER_VERSION}. With CXX unset, ./dev setup can install them. The client "
      "library alone (-DLANCE_PROGRAMS=OFF) needs only C++20.")
  endif()
endif()

if(PROJECT_IS_TOP_LEVEL) # else the other project decides how it compiles
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g -fno-omit-frame-pointer") # gdb sees all variables
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU") # g++ first collects its garbage at 1 GiB, not at 256 MiB.
    add_compile_options($<$<NOT:$<CONFIG:Debug>>:--param=ggc-min-heapsize=524288>)
  endif()
  add_link_options(LINKER:--as-needed) # Debian's compilers add this, others do not: lnc needs no CAF.
  # The linker and the compiler cache only make builds quicker: used when they are there.
  find_program(LANCE_CCACHE ccache)
  if(LANCE_CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER "${LANCE_CCACHE}")
    set(CMAKE_C_COMPILER_LAUNCHER "${LANCE_CCACHE}")
  endif()
  find_program(LANCE_MOLD mold)
  if(LANCE_MOLD)
    add_link_options(-fuse-ld=mold)
    if(CMAKE_CROSSCOMPILING) # A cross compiler does not look for ld.mold in PATH.
      file(MAKE_DIRECTORY "${CMAKE_BINARY_DIR}/linker")
      file(CREATE_LINK "${LANCE_MOLD}" "${CMAKE_BINARY_DIR}/linker/ld.mold" SYMBOLIC)
      add_link_options("-B${CMAKE_BINARY_DIR}/linker")
    endif()
  endif()
elseif(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON) # a third of the time
endif()

include(client/package/needs.cmake)
if(LANCE_SERVER)
  find_package(CLI11 REQUIRED)
  find_package(prometheus-cpp REQUIRED COMPONENTS core)
  find_package(tomlplusplus REQUIRED)
  pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing>=2.3)
  pkg_check_modules(NUMA REQUIRED IMPORTED_TARGET numa)
  pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)

  # Only tests and benchmarks need these: without them the programs are built all the same.
  find_package(Catch2 QUIET) # version 2 or 3
  find_package(benchmark QUIET)

  # Debian ships neither a CMake package nor a .pc file for CAF.
  find_path(CAF_INCLUDE_DIR caf/config.hpp REQUIRED)
  find_library(CAF_CORE_LIBRARY caf_core REQUIRED)
  find_library(CAF_IO_LIBRARY caf_io REQUIRED)
  file(STRINGS "${CAF_INCLUDE_DIR}/caf/config.hpp" LANCE_CAF_VERSION
    REGEX "#define CAF_VERSION [0-9]+")
  if(NOT LANCE_CAF_VERSION MATCHES "CAF_VERSION 17[0-9][0-9]")
    message(FATAL_ERROR
      "LANCE needs CAF 0.17 (Debian 12 and 13: libcaf-dev); found: ${LANCE_CAF_VERSION}")
  endif()
endif()

add_library(lance_strict INTERFACE)
target_include_directories(lance_strict INTERFACE "${PROJECT_SOURCE_DIR}")
if(NOT PROJECT_IS_TOP_LEVEL) # whose compilers and flags are not ours to judge by
  target_compile_options(lance_strict INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU") # it judges the code; clang only has to understand it
  target_compile_options(lance_strict INTERFACE
    -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
    -Wold-style-cast
    -Wno-subobject-linkage) # takes files that are compiled as one for headers
  # What only another compiler than the tested one warns of stops no build.
  if(CMAKE_CXX_COMPILER_VERSION MATCHES "^16\\." AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    target_compile_options(lance_strict INTERFACE -Werror)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    # A successful result<> is returned in registers, with the unset bytes of its error.
    target_compile_options(lance_strict INTERFACE -Wno-maybe-uninitialized)
  endif()
endif()
if(LANCE_SANITIZE)
  set(CMAKE_UNITY_BUILD ON)
  # Optimising instrumented code takes twice as long as compiling it plainly, and its tests are short.
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1 -fno-omit-frame-pointer")
  add_compile_options(-fsanitize=${LANCE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${LANCE_SANITIZE})
  # The vptr check opens a pipe to see whether memory can be read: where descriptors run out, which
  # a broker must survive and a test provokes, it takes every object for a broken one. Checks of every
  # single pointer take a third of the build; AddressSanitizer finds what they find but for misaligned
  # ones, for which the fuzzers keep them.
  if(LANCE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize=vptr)
    if(NOT LANCE_FUZZER)
      add_compile_options(-fno-sanitize=null,alignment,object-size)
    endif()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ takes instrumented code for uninitialised reads, and warns that the thread sanitizer does
    # not understand fences.
    add_compile_options(-Wno-maybe-uninitialized -Wno-tsan)
  endif()
endif()
if(LANCE_PLANTS OR LANCE_SANITIZE)
  add_compile_definitions(LANCE_PLANTS=1 $<$<BOOL:${LANCE_PLANT}>:LANCE_PLANT=${LANCE_PLANT}>)
endif()
if(LANCE_PRECOMPILE)
  include(tests/precompiled_headers.cmake)
endif()
if(LANCE_FUZZER)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

if(LANCE_SERVER AND LANCE_SANITIZE MATCHES "thread")
  include(tests/sanitizers/instrumented_caf.cmake)
elseif(LANCE_SERVER)
  add_library(caf::core UNKNOWN IMPORTED)
  set_target_properties(caf::core PROPERTIES
    IMPORTED_LOCATION "${CAF_CORE_LIBRARY}"
    INTERFACE_SYSTEM_INCLUDE_DIRECTORIES "${CAF_INCLUDE_DIR}"
    INTERFACE_LINK_LIBRARIES Threads::Threads)
  add_library(caf::io UNKNOWN IMPORTED) # the middleman: connections between nodes
  set_target_properties(caf::io PROPERTIES
    IMPORTED_LOCATION "${CAF_IO_LIBRARY}"
    INTERFACE_LINK_LIBRARIES caf::core)
endif()

# Makes the units of a unity build from the files of one room each, `most` at most. A change to one
# file or to a room's header then compiles little else.
function(lance_units_by_room target most)
  set(rooms ${ARGN})
  list(TRANSFORM rooms REPLACE "[^/]+$" "")
  list(REMOVE_DUPLICATES rooms)
  foreach(room IN LISTS rooms)
    set(files ${ARGN})
    list(FILTER files INCLUDE REGEX "^${room}[^/]+$")
    list(LENGTH files count)
    math(EXPR units "(${count} + ${most} - 1) / ${most}")
    string(MAKE_C_IDENTIFIER "${room}" group)
    set(number 0)
    foreach(file ${files})
      math(EXPR unit "${number} * ${units} / ${count}")
      math(EXPR number "${number} + 1")
      set_source_files_properties(${file} PROPERTIES UNITY_GROUP ${group}${unit})
    endforeach()
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
endfunction()

# One target per folder, named after it: lance_library(wire PUBLIC lance::runtime PRIVATE PkgConfig::LZ4).
# It links only what the table in docs/architecture.md allows the folder to see. WITHOUT names files
# that another target has. BY_ROOM is for a folder whose rooms are large, and gives the files of a unit.
function(lance_library name)
  cmake_parse_arguments(arg "" "BY_ROOM" "PUBLIC;PRIVATE;WITHOUT" ${ARGN})
  # The folder and its rooms; programs and what has a CMakeLists.txt of its own are no part of it.
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}"
    "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/*/*.cpp")
  list(FILTER sources EXCLUDE REGEX "^(main\\.cpp|(doctor|cli|examples|package)/.*)$")
  list(REMOVE_ITEM sources "" ${arg_WITHOUT})
  list(SORT sources COMPARE FILE_BASENAME) # moving a file changes little of what is compiled together
  if(NOT sources)
    add_library(lance_${name} INTERFACE)
    target_link_libraries(lance_${name} INTERFACE lance_strict ${arg_PUBLIC} ${arg_PRIVATE})
  else()
    add_library(lance_${name} STATIC ${sources})
    target_link_libraries(lance_${name} PUBLIC ${arg_PUBLIC} PRIVATE ${arg_PRIVATE})
    target_link_libraries(lance_${name} PUBLIC lance_strict)
    if(arg_BY_ROOM)
      lance_units_by_room(lance_${name} ${arg_BY_ROOM} ${sources})
    endif()
  endif()
  if(NOT name STREQUAL "client") # lance::client is what other programs link: client/package
    add_library(lance::${name} ALIAS lance_${name})
  endif()
endfunction()

add_subdirectory(runtime)
add_subdirectory(wire)
if(LANCE_SERVER)
  add_subdirectory(storage)
  add_subdirectory(cluster)
  add_subdirectory(config)
endif()
add_subdirectory(client)
if(LANCE_SERVER)
  add_subdirectory(actors)
  if(NOT LANCE_PRECOMPILE) # A precompiled header has one standard.
    set_target_properties(lance_base lance_wire lance_client PROPERTIES CXX_STANDARD 20)
  endif()
  # In position-independent code g++ inlines no exported function, unless it is told that no other
  # library replaces one. These libraries have the small functions on the way of each record.
  foreach(library runtime wire storage cluster shard actors)
    target_compile_options(lance_${library} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-fno-semantic-interposition>)
  endforeach()
endif()
# The default target has only the programs and the client library. The targets unit_tests,
# system_programs and benchmarks build the rest.
if(LANCE_TESTS)
  enable_testing()
  if(Catch2_FOUND)
    add_subdirectory(tests EXCLUDE_FROM_ALL)
  endif()
endif()
if(LANCE_PROGRAMS AND benchmark_FOUND)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
if(NOT LANCE_SANITIZE)
  add_subdirectory(client/package)
endif()
