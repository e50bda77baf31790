# ThreadSanitizer sees only the synchronisation of instrumented code. With Debian's binaries of CAF it
# would report each message between two threads as a race, so this build compiles CAF's sources
# against Debian's headers.
set(LANCE_CAF_SOURCES "${PROJECT_SOURCE_DIR}/build/tools/caf" CACHE PATH "Sources of CAF 0.17")
file(GLOB_RECURSE caf_sources "${LANCE_CAF_SOURCES}/libcaf_core/src/*.cpp"
  "${LANCE_CAF_SOURCES}/libcaf_io/src/*.cpp")
if(NOT caf_sources)
  message(FATAL_ERROR "${LANCE_CAF_SOURCES} has no sources: run tests/install_tools.sh caf_sources")
endif()
add_library(instrumented_caf STATIC ${caf_sources})
target_compile_options(instrumented_caf PRIVATE -w)
# CAF dereferences a null pointer to an empty tuple when it spawns its own actors. libstdc++ asserts on
# that in unoptimised code, which Debian's binaries are not.
target_compile_definitions(instrumented_caf PRIVATE _GLIBCXX_NO_ASSERTIONS)
target_link_libraries(instrumented_caf PUBLIC Threads::Threads)
set_target_properties(instrumented_caf PROPERTIES UNITY_BUILD OFF)
add_library(caf::core ALIAS instrumented_caf)
add_library(caf::io ALIAS instrumented_caf)
