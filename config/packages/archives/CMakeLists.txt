# Libraries that Debian ships in shared form only, as archives: what the packaged programs link must not
# differ between distributions. Compiled against the headers of the installed -dev packages.
#   SOURCES: the unpacked upstream sources of libisal and prometheus-cpp
cmake_minimum_required(VERSION 4.4)
project(archives LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/lib")

file(GLOB_RECURSE prometheus "${SOURCES}/prometheus-cpp-*/core/src/*.cc")
add_library(prometheus-cpp-core STATIC ${prometheus})

file(CONFIGURE OUTPUT "${CMAKE_BINARY_DIR}/toml.cpp" CONTENT
  "#define TOML_IMPLEMENTATION\n#include <toml++/toml.h>\n")
add_library(tomlplusplus STATIC "${CMAKE_BINARY_DIR}/toml.cpp")
target_compile_definitions(tomlplusplus PRIVATE TOML_HEADER_ONLY=0 TOML_SHARED_LIB=1)

# What finds the shared forms in a build of LANCE finds these instead, once CMAKE_PREFIX_PATH and
# PKG_CONFIG_PATH begin here.
file(WRITE "${CMAKE_BINARY_DIR}/lib/cmake/prometheus-cpp/prometheus-cpp-config.cmake"
"add_library(prometheus-cpp::core STATIC IMPORTED)
set_target_properties(prometheus-cpp::core PROPERTIES
  IMPORTED_LOCATION \"${CMAKE_BINARY_DIR}/lib/libprometheus-cpp-core.a\")
")
file(WRITE "${CMAKE_BINARY_DIR}/lib/cmake/tomlplusplus/tomlplusplus-config.cmake"
"add_library(tomlplusplus::tomlplusplus STATIC IMPORTED)
set_target_properties(tomlplusplus::tomlplusplus PROPERTIES
  IMPORTED_LOCATION \"${CMAKE_BINARY_DIR}/lib/libtomlplusplus.a\"
  INTERFACE_COMPILE_OPTIONS \"-DTOML_HEADER_ONLY=0;-DTOML_SHARED_LIB=1\")
")
file(GLOB isal "${SOURCES}/libisal-*/bin/isa-l.a")
file(CREATE_LINK "${isal}" "${CMAKE_BINARY_DIR}/lib/libisal.a" SYMBOLIC)
find_package(PkgConfig REQUIRED)
foreach(library lz4 snappy zstd uring numa re2 isal)
  string(REGEX REPLACE "^lib(numa|re2|snappy)$" "\\1" package "lib${library}")
  pkg_check_modules(${library} REQUIRED ${package})
  if(NOT library STREQUAL "isal")
    find_library(${library}_archive lib${library}.a REQUIRED)
    file(CREATE_LINK "${${library}_archive}" "${CMAKE_BINARY_DIR}/lib/lib${library}.a" SYMBOLIC)
  endif()
  # With the same flags as the release build, the packages find its objects in the compiler cache.
  list(JOIN ${library}_CFLAGS_OTHER " " flags)
  file(WRITE "${CMAKE_BINARY_DIR}/lib/pkgconfig/${package}.pc"
"Name: ${package}
Description: ${package} as an archive
Version: ${${library}_VERSION}
Cflags: ${flags}
Libs: -L${CMAKE_BINARY_DIR}/lib -l${library}
")
endforeach()
