set(CMAKE_UNITY_BUILD ON)
add_custom_target(benchmarks)
add_dependencies(benchmarks lance_load lance_floor)

# Micro benches: one program per *_bench.cpp.
file(GLOB bench_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*_bench.cpp")
foreach(source ${bench_sources})
  get_filename_component(name "${source}" NAME_WE)
  add_executable(${name} "${source}")
  target_link_libraries(${name} PRIVATE lance::storage benchmark::benchmark)
  add_dependencies(benchmarks ${name})
endforeach()

# The load on a running broker and the machine's own limits beside it; run.py calls both.
add_executable(lance_load load.cpp load_connection.cpp load_crowd.cpp load_fetch.cpp load_ingest.cpp
  load_kafka.cpp load_members.cpp load_partitions.cpp load_rabbitmq.cpp measured.cpp rabbitmq_connection.cpp
  tls_client.cpp)
target_link_libraries(lance_load PRIVATE lance::wire nlohmann_json::nlohmann_json CLI11::CLI11
  OpenSSL::SSL)
add_executable(lance_floor floor.cpp floor_disk.cpp floor_fetch.cpp floor_fetch_index.cpp
  floor_fetch_stream.cpp floor_logs.cpp floor_loopback.cpp floor_server.cpp floor_tls.cpp
  load_connection.cpp measured.cpp tls_client.cpp)
target_link_libraries(lance_floor PRIVATE lance::runtime lance::wire PkgConfig::URING
  nlohmann_json::nlohmann_json CLI11::CLI11 OpenSSL::SSL)
