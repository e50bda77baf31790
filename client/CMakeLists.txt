file(GLOB schema_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" schemas/*.cpp)
file(GLOB kafka_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" kafka/*.cpp)
lance_library(client BY_ROOM 20 WITHOUT ${schema_sources} ${kafka_sources}
  PUBLIC lance::base lance::wire PRIVATE nlohmann_json::nlohmann_json)
target_compile_definitions(lance_client PRIVATE LANCE_VERSION="${PROJECT_VERSION}")
if(NOT LANCE_SERVER)
  return()
endif()

# The decoders serve lnc and the console. The client library has neither them nor libcurl.
add_library(lance_schemas STATIC ${schema_sources})
add_library(lance::schemas ALIAS lance_schemas)
target_link_libraries(lance_schemas PUBLIC lance_client lance_strict
  PRIVATE lance::runtime nlohmann_json::nlohmann_json)

# Mirrors connect to their sources with this room. The client library has neither SCRAM nor toml++.
add_library(lance_kafka_client STATIC ${kafka_sources})
add_library(lance::kafka_client ALIAS lance_kafka_client)
target_link_libraries(lance_kafka_client PUBLIC lance_client lance_strict
  PRIVATE lance::runtime tomlplusplus::tomlplusplus)

# The tool is a library and a main(), so that its commands are tested without a process. Only the
# commands that look into files know storage.
file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/cli/*.cpp")
set(offline_sources ${cli_sources})
list(FILTER cli_sources EXCLUDE REGEX "/(main|access_files|inspect[a-z_]*)\\.cpp$")
list(FILTER offline_sources INCLUDE REGEX "/(main|access_files|inspect[a-z_]*)\\.cpp$")
if(cli_sources)
  add_library(lance_cli STATIC ${cli_sources})
  add_library(lance::cli ALIAS lance_cli)
  target_link_libraries(lance_cli PUBLIC lance_client CLI11::CLI11 nlohmann_json::nlohmann_json
    lance::schemas lance::kafka_client lance_strict PRIVATE lance::cluster tomlplusplus::tomlplusplus)
  if(LANCE_PROGRAMS AND offline_sources)
    add_executable(lnc ${offline_sources})
    set_target_properties(lnc PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
    target_link_libraries(lnc PRIVATE lance::cli lance::cluster)
  endif()
endif()
