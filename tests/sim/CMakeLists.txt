# The disk that forgets, for the tests of storage/ too.
add_library(lance_sim_disk STATIC sim_inode.cpp sim_disk.cpp)
target_link_libraries(lance_sim_disk PUBLIC lance::runtime lance_strict)

# A member of a replicated log without disk and network, for the stories of tests/cluster too.
add_library(lance_model_cluster STATIC model_member.cpp "${CMAKE_SOURCE_DIR}/tests/cluster/story.cpp")
target_link_libraries(lance_model_cluster PUBLIC lance::cluster lance_strict)
lance_unoptimized(lance_model_cluster)

# The simulators link the product's own libraries. Those have planted bugs only in the preset
# `planted` and under sanitizers.
add_executable(lance_sim main.cpp world.cpp sim_client.cpp sim_log.cpp sim_node.cpp sim_reader.cpp
  sim_wal.cpp checkers/deliveries.cpp checkers/log_history.cpp checkers/reads.cpp
  checkers/retention.cpp checkers/wal_files.cpp)
target_link_libraries(lance_sim PRIVATE lance::cluster lance_client lance_sim_disk)

# The simulated cluster, likewise.
add_executable(lance_cluster_sim cluster_main.cpp cluster_world.cpp cluster_inputs.cpp
  cluster_traffic.cpp cluster_harm.cpp cluster_end.cpp letter_harm.cpp model_member.cpp
  cluster_shards.cpp real_member.cpp real_node.cpp sim_journal.cpp journal_requests.cpp
  checkers/forming.cpp checkers/replication.cpp checkers/wal_files.cpp
  "${CMAKE_SOURCE_DIR}/actors/metadata/journal.cpp")
target_link_libraries(lance_cluster_sim PRIVATE lance_sim_shard)

# And simulated consumer groups.
add_executable(lance_group_sim group_main.cpp group_world.cpp)
target_link_libraries(lance_group_sim PRIVATE lance::cluster)

# The simulators of transactions, of compaction and of failovers have folders of their own.
file(GLOB transaction_sim_sources CONFIGURE_DEPENDS transactions/*.cpp)
add_executable(lance_transaction_sim seed_runner.cpp ${transaction_sim_sources})
target_link_libraries(lance_transaction_sim PRIVATE lance::cluster lance_sim_disk)

# Simulated nodes that run the server's own shard.
file(GLOB sim_node_sources CONFIGURE_DEPENDS node/*.cpp)
add_library(lance_sim_shard STATIC seed_runner.cpp sim_wal.cpp ${sim_node_sources})
target_link_libraries(lance_sim_shard PUBLIC lance::shard lance_sim_disk lance_strict)

file(GLOB compaction_sim_sources CONFIGURE_DEPENDS compaction/*.cpp)
add_executable(lance_compaction_sim ${compaction_sim_sources})
target_link_libraries(lance_compaction_sim PRIVATE lance_sim_shard)

file(GLOB failover_sim_sources CONFIGURE_DEPENDS failover/*.cpp)
add_executable(lance_failover_sim seed_runner.cpp ${failover_sim_sources}
  "${CMAKE_SOURCE_DIR}/actors/groups/confirmed_reads.cpp")
target_link_libraries(lance_failover_sim PRIVATE lance::cluster)

file(GLOB gap_sim_sources CONFIGURE_DEPENDS gaps/*.cpp)
add_executable(lance_gap_sim seed_runner.cpp ${gap_sim_sources})
target_link_libraries(lance_gap_sim PRIVATE lance::cluster)

file(GLOB mirror_sim_sources CONFIGURE_DEPENDS mirror/*.cpp)
add_executable(lance_mirror_sim seed_runner.cpp ${mirror_sim_sources})
target_link_libraries(lance_mirror_sim PRIVATE lance::cluster)

file(GLOB remote_sim_sources CONFIGURE_DEPENDS remote/*.cpp)
add_executable(lance_remote_sim ${remote_sim_sources})
target_link_libraries(lance_remote_sim PRIVATE lance_sim_shard)

# lance_sim_test(<words of the name> <cost> <program> <argument>...): tests that cost more start first.
add_custom_target(simulators)
function(lance_sim_test name cost program)
  add_dependencies(simulators ${program})
  add_test(NAME "sim: ${name}" COMMAND ${program} ${ARGN})
  lance_unit_program(${program})
  set_tests_properties("sim: ${name}" PROPERTIES LABELS "unit;sim" TIMEOUT ${LANCE_HANG_SECONDS}
    COST ${cost})
endfunction()

# The switch works: a build with plants has the bug that it was given, and a normal one has none.
if(NOT LANCE_PLANTS AND NOT LANCE_SANITIZE)
  foreach(kind planted normal)
    add_executable(plant_${kind} plant_check.cpp)
    target_compile_definitions(plant_${kind} PRIVATE LANCE_PLANT=3)
    target_link_libraries(plant_${kind} PRIVATE lance_strict)
    lance_sim_test("plants in a ${kind} build" 1 plant_${kind} ${kind})
  endforeach()
  target_compile_definitions(plant_planted PRIVATE LANCE_PLANTS=1)
endif()

# These are short forms of ./dev sim. They have one thread, so ThreadSanitizer has nothing to judge.
if(LANCE_SANITIZE MATCHES "thread")
  return()
elseif(LANCE_SANITIZE) # a hundred times slower
  lance_sim_test("one seed" 100 lance_sim --seed 1)
  lance_sim_test("a few clusters" 100 lance_cluster_sim --seeds 10)
  lance_sim_test("a few consumer groups" 100 lance_group_sim --seeds 20)
  lance_sim_test("a few transactions" 100 lance_transaction_sim --seeds 60)
  lance_sim_test("a few compactions" 100 lance_compaction_sim --seeds 8)
  lance_sim_test("a few failovers" 100 lance_failover_sim --seeds 20)
  lance_sim_test("a few gaps" 100 lance_gap_sim --seeds 50)
  lance_sim_test("a few mirrors" 100 lance_mirror_sim --seeds 10)
  lance_sim_test("a few buckets" 100 lance_remote_sim --seeds 12)
  return()
elseif(NOT LANCE_PLANTS) # The simulators' own code is not optimised.
  lance_sim_test("a few seeds" 100 lance_sim --seeds 10)
  lance_sim_test("brief histories" 100 lance_sim --brief --seeds 100)
  lance_sim_test("clusters" 100 lance_cluster_sim --seeds 30)
  lance_sim_test("consumer groups" 100 lance_group_sim --seeds 100)
  lance_sim_test("transactions" 100 lance_transaction_sim --seeds 400)
  lance_sim_test("compaction" 100 lance_compaction_sim --seeds 90)
  lance_sim_test("failovers" 100 lance_failover_sim --seeds 90)
  lance_sim_test("gaps" 100 lance_gap_sim --seeds 1000)
  lance_sim_test("mirrors" 100 lance_mirror_sim --seeds 200)
  lance_sim_test("tiered storage" 100 lance_remote_sim --seeds 90)
  target_compile_options(lance_sim PRIVATE -O2) # It fills and compares megabytes byte by byte.
  return()
endif()
# The first 60 seeds never keep a deferred batch, which the run demands at least once.
lance_sim_test("a few seeds" 50 lance_sim --seeds 60 --seed 61)
lance_sim_test("brief histories" 50 lance_sim --brief --seeds 500)
lance_sim_test("planted bugs are found" 400 lance_sim --plants)
# The rare bugs take a thousand seeds together, and any change of the product's I/O draws them anew.
math(EXPR plants_seconds "3 * ${LANCE_HANG_SECONDS}")
set_tests_properties("sim: planted bugs are found" PROPERTIES TIMEOUT ${plants_seconds})
lance_sim_test("some clusters" 50 lance_cluster_sim --seeds 300)
lance_sim_test("consumer groups, and their planted bugs are found" 50 lance_group_sim)
lance_sim_test("transactions, and their planted bugs are found" 50 lance_transaction_sim)
lance_sim_test("compaction, and its planted bugs are found" 50 lance_compaction_sim)
lance_sim_test("compaction after a log start inside a segment" 1 lance_compaction_sim --seed 9774)
lance_sim_test("failovers, and their planted bugs are found" 50 lance_failover_sim)
lance_sim_test("gaps, and their planted bugs are found" 50 lance_gap_sim)
lance_sim_test("mirrors, and their planted bugs are found" 50 lance_mirror_sim)
lance_sim_test("tiered storage, and its planted bugs are found" 50 lance_remote_sim)
lance_sim_test("planted bugs of replication are found" 100 lance_cluster_sim --plants)
