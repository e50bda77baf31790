# The simulators link the shard without the rest of the server.
file(GLOB shard_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}"
  compaction/*.cpp messages/*.cpp shard/*.cpp)
list(APPEND shard_sources peers/append_loans.cpp peers/peer_outbox.cpp remote/audit_figures.cpp
  remote/segment_service.cpp)
add_library(lance_shard STATIC ${shard_sources})
add_library(lance::shard ALIAS lance_shard)
target_link_libraries(lance_shard PUBLIC lance::cluster caf::core lance_strict)
lance_units_by_room(lance_shard 14 ${shard_sources})

lance_library(actors BY_ROOM 14 WITHOUT ${shard_sources}
  PUBLIC lance::shard lance::config lance_client lance::kafka_client caf::io
  PRIVATE lance::schemas nlohmann_json::nlohmann_json prometheus-cpp::core PkgConfig::RE2
    OpenSSL::Crypto)

target_compile_definitions(lance_actors PRIVATE LANCE_VERSION="${PROJECT_VERSION}")

# The server loads expat when it has a bucket, so it takes only the headers.
pkg_check_modules(EXPAT REQUIRED expat)
target_include_directories(lance_actors PRIVATE ${EXPAT_INCLUDE_DIRS})
target_link_libraries(lance_actors PRIVATE ${CMAKE_DL_LIBS})

# These files take as long as the rest of their units. Apart, a change in their rooms compiles sooner.
if(LANCE_PRECOMPILE)
  set_source_files_properties(kafka/request_table.cpp node/system_actors.cpp
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

# Looked up with every build, and written only when it has changed.
set(commit_source "${CMAKE_CURRENT_BINARY_DIR}/build_commit.cpp")
add_custom_target(lance_commit BYPRODUCTS "${commit_source}" VERBATIM
  COMMAND ${CMAKE_COMMAND} "-DROOT=${PROJECT_SOURCE_DIR}" "-DTO=${commit_source}"
    -P "${CMAKE_CURRENT_SOURCE_DIR}/node/build_commit.cmake")
add_dependencies(lance_actors lance_commit)
target_sources(lance_actors PRIVATE "${commit_source}")
set_source_files_properties("${commit_source}"
  PROPERTIES GENERATED ON SKIP_UNITY_BUILD_INCLUSION ON)

# The console's pages and their plot library become one generated source.
find_file(LANCE_DYGRAPHS dygraph.min.js PATHS /usr/share/javascript/dygraphs NO_CMAKE_FIND_ROOT_PATH)
if(NOT LANCE_DYGRAPHS)
  message(FATAL_ERROR "The web console needs dygraph.min.js: install libjs-dygraphs, or name the file with -DLANCE_DYGRAPHS=")
endif()
set(console "${CMAKE_CURRENT_SOURCE_DIR}/console")
file(GLOB_RECURSE assets CONFIGURE_DEPENDS
  "${console}/web/*.html" "${console}/web/*.js" "${console}/web/*.css" "${console}/web/*.svg")
list(APPEND assets "${LANCE_DYGRAPHS}" "${console}/dygraph-license.txt")
set(assets_source "${CMAKE_CURRENT_BINARY_DIR}/console_assets.cpp")
add_custom_command(OUTPUT "${assets_source}" DEPENDS ${assets} "${console}/assets.cmake" VERBATIM
  COMMAND ${CMAKE_COMMAND} "-DWEB=${console}/web" "-DFILES=${assets}" "-DTO=${assets_source}"
    -P "${console}/assets.cmake")
target_sources(lance_actors PRIVATE "${assets_source}")
set_source_files_properties("${assets_source}"
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)

add_subdirectory(doctor)

if(LANCE_PROGRAMS AND EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/main.cpp")
  add_executable(lance main.cpp)
  set_target_properties(lance PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
  target_link_libraries(lance PRIVATE lance::actors lance::doctor CLI11::CLI11)
  target_compile_definitions(lance PRIVATE LANCE_VERSION="${PROJECT_VERSION}")
endif()
