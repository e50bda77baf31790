# The real programs on 127.0.0.1, driven from Python's standard library. Each program here is a
# test of the suite: `ctest -L system`.
if(NOT TARGET lance OR NOT TARGET lnc)
  return()
endif()

# Runs a program in a world without io_uring; without libseccomp that test reports a skip.
pkg_check_modules(SECCOMP IMPORTED_TARGET libseccomp)
if(SECCOMP_FOUND)
  add_executable(nouring lib/nouring.cpp)
  target_link_libraries(nouring PRIVATE lance_strict PkgConfig::SECCOMP)
  set_target_properties(nouring PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
endif()

# Preloaded, shows a program more CPUs than the machine has.
add_library(many_cpus MODULE lib/many_cpus.cpp)
target_link_libraries(many_cpus PRIVATE lance_strict ${CMAKE_DL_LIBS})
set_target_properties(many_cpus PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")

# lance_system_test(<words of the name> SCRIPT <file> [ALONE] [QUICK] [ARGS <class>...])
# QUICK: is a part of `./dev test quick`, too.
function(lance_system_test name)
  cmake_parse_arguments(arg "ALONE;QUICK" "SCRIPT" "ARGS" ${ARGN})
  set(alone)
  if(arg_ALONE)
    set(alone ALONE)
  endif()
  cmake_path(GET arg_SCRIPT PARENT_PATH folder)
  list(TRANSFORM folder PREPEND system/)
  lance_python_test("system: ${name}" ${arg_SCRIPT} ${alone} LABELS system ${folder}
    ARGS "${CMAKE_BINARY_DIR}" ${arg_ARGS})
  if(arg_QUICK)
    set_property(TEST "system: ${name}" APPEND PROPERTY LABELS quick)
  endif()
endfunction()

lance_system_test("topics and users as code" SCRIPT clients/apply_test.py)
lance_system_test("completions" SCRIPT clients/completion_test.py)
lance_system_test("installed library" SCRIPT clients/install_test.py ARGS Installed)
lance_system_test("the library as a dependency" SCRIPT clients/install_test.py ARGS Dependency)
# These tests compile, so their time grows with the load of the tests beside them.
set_tests_properties("system: installed library" "system: the library as a dependency"
  PROPERTIES TIMEOUT 1800)
if(LANCE_CCACHE) # The examples are the same objects for the shared and the static library.
  set_property(TEST "system: installed library" APPEND PROPERTY ENVIRONMENT
    "CMAKE_CXX_COMPILER_LAUNCHER=${LANCE_CCACHE}")
endif()
lance_system_test("lnc" SCRIPT clients/cli_test.py)
lance_system_test("support, contexts and rates" SCRIPT clients/support_test.py)
lance_system_test("export and import" SCRIPT clients/export_test.py)
lance_system_test("backup of a node" SCRIPT clients/backup_test.py ARGS OneNode)
lance_system_test("backup of a node, protected or with tees" SCRIPT clients/backup_test.py
  ARGS Protected Tees)
lance_system_test("backup of a cluster" SCRIPT clients/backup_test.py ARGS Nodes)
lance_system_test("tests of the published Rust client" SCRIPT clients/rust_client_test.py ALONE)
# Its crate and those that it needs are built first.
set_tests_properties("system: tests of the published Rust client" PROPERTIES TIMEOUT 1800)

lance_system_test("addresses" SCRIPT cluster/addresses_test.py)
lance_system_test("balancing" SCRIPT cluster/balance_test.py)
lance_system_test("replication factor" SCRIPT cluster/replication_factor_test.py)
lance_system_test("a lost partition" SCRIPT cluster/lost_partition_test.py)
lance_system_test("cluster administration" SCRIPT cluster/cluster_admin_test.py
  ARGS Administration Newcomer Starting Access)
lance_system_test("cluster administration, growth" SCRIPT cluster/cluster_admin_test.py
  ARGS Growth Nodes)
lance_system_test("waiting, and the barrier" SCRIPT cluster/barrier_test.py)
lance_system_test("a deposed leader in L1" SCRIPT cluster/deposed_leader_test.py)
lance_system_test("founders" SCRIPT cluster/founders_test.py)
lance_system_test("lost nodes" SCRIPT cluster/lost_nodes_test.py ARGS One Two)
lance_system_test("lost nodes of larger clusters" SCRIPT cluster/lost_nodes_test.py
  ARGS Three Grown Five)
lance_system_test("catching up on a slow link" SCRIPT cluster/repair_test.py ARGS SlowLink)
lance_system_test("connections of each shard" SCRIPT cluster/shard_pairs_test.py ARGS Kills)
lance_system_test("connections of each shard, slow or unequal nodes"
  SCRIPT cluster/shard_pairs_test.py ARGS Neighbours)
lance_system_test("a second lost disk" SCRIPT cluster/repair_test.py ARGS SecondDisk)
lance_system_test("ready beside a partition without a leader" SCRIPT cluster/repair_test.py
  ARGS Leaderless)
lance_system_test("cluster" SCRIPT cluster/cluster_test.py ARGS Together Alone)
lance_system_test("cluster, at once" SCRIPT cluster/cluster_test.py
  ARGS AtOnce Protected FrameLimits)
lance_system_test("a cluster of nine" SCRIPT cluster/cluster_test.py ARGS Nine)
lance_system_test("published client through a follower" SCRIPT cluster/cluster_test.py
  ARGS IngestThroughAFollower CompressedIngestThroughAFollower PipeliningThroughAFollower
  RecordCounts)

lance_system_test("compaction" SCRIPT compaction/compaction_test.py)
lance_system_test("compaction, administration" SCRIPT compaction/compaction_admin_test.py)
lance_system_test("compaction, files" SCRIPT compaction/compaction_files_test.py)
lance_system_test("compaction, reads" SCRIPT compaction/compaction_reads_test.py ARGS OneNode)
lance_system_test("compaction, reads, three nodes" SCRIPT compaction/compaction_reads_test.py
  ARGS ThreeNodes)
lance_system_test("compaction, tools" SCRIPT compaction/compaction_tools_test.py)

lance_system_test("consumer groups" SCRIPT groups/group_test.py)
lance_system_test("consumer groups of Kafka's clients" SCRIPT groups/kafka_groups_test.py)
lance_system_test("consumer groups change their protocol" SCRIPT groups/mixed_groups_test.py)
lance_system_test("gaps of consumer groups" SCRIPT groups/gaps_test.py ARGS OneNode ThreeNodes)
lance_system_test("gaps of groups with members" SCRIPT groups/gap_members_test.py)

lance_system_test("health" SCRIPT health/health_test.py)
lance_system_test("remedies" SCRIPT health/remedies_test.py)
lance_system_test("health on a bad day" SCRIPT health/bad_day_test.py)

lance_system_test("Kafka's clients" SCRIPT kafka/kafka_clients_test.py ARGS OneNode)
lance_system_test("Kafka's clients, three nodes" SCRIPT kafka/kafka_clients_test.py ARGS ThreeNodes)
lance_system_test("Kafka's topics and their settings" SCRIPT kafka/kafka_topics_test.py)
lance_system_test("Kafka's leader epochs" SCRIPT kafka/kafka_epochs_test.py QUICK)
lance_system_test("the state that Kafka's clients see" SCRIPT kafka/kafka_state_test.py)
lance_system_test("Kafka's leader hints and intervals" SCRIPT kafka/kafka_timing_test.py)
lance_system_test("reads from the own rack" SCRIPT kafka/rack_reads_test.py)
lance_system_test("streamed fetch responses" SCRIPT kafka/streamed_fetch_test.py)

lance_system_test("memory" SCRIPT limits/memory_test.py)
lance_system_test("quotas" SCRIPT limits/quota_test.py)
lance_system_test("connections and their neighbours" SCRIPT limits/network_test.py)
lance_system_test("limits of a node" SCRIPT limits/node_limits_test.py ALONE)
lance_system_test("shares that fill" SCRIPT limits/shares_test.py)

lance_system_test("protocol" SCRIPT lwp/protocol_test.py QUICK)
lance_system_test("topics" SCRIPT lwp/topic_test.py QUICK)
lance_system_test("fetch" SCRIPT lwp/fetch_test.py)
lance_system_test("more readers than buffers" SCRIPT lwp/readers_test.py ARGS Pools Forwarded)
lance_system_test("wide fetches, lookups by time" SCRIPT lwp/readers_test.py
  ARGS Fetches IdleReaders Times SharedMemory)
lance_system_test("stalls in health" SCRIPT lwp/readers_test.py ARGS Stalls)
lance_system_test("many partitions" SCRIPT lwp/many_partitions_test.py)
lance_system_test("bookkeeping" SCRIPT lwp/bookkeeping_test.py)
lance_system_test("bad input" SCRIPT lwp/bad_input_test.py ALONE)
lance_system_test("idempotent producers" SCRIPT lwp/producer_test.py)
lance_system_test("partitions" SCRIPT lwp/partitions_test.py)

lance_system_test("demo" SCRIPT manual/demo_test.py QUICK)
lance_system_test("the manual" SCRIPT manual/manual_test.py)
lance_system_test("the manual, three nodes for production" SCRIPT manual/production_test.py)

lance_system_test("tees" SCRIPT mirrors/tee_test.py ARGS Topics Partitions Brokers Cluster)
lance_system_test("tees, sinks and keys" SCRIPT mirrors/tee_test.py ARGS Sinks Keys)
lance_system_test("mirrors, records and groups" SCRIPT mirrors/mirror_test.py ARGS Records Groups)
lance_system_test("mirrors, topics and commands" SCRIPT mirrors/mirror_test.py ARGS Topics)
lance_system_test("mirrors, logins and rights" SCRIPT mirrors/mirror_access_test.py)
lance_system_test("mirrors, faults of the source" SCRIPT mirrors/mirror_faults_test.py)
lance_system_test("mirrors, cut-over" SCRIPT mirrors/mirror_move_test.py ARGS Cutover)
lance_system_test("mirrors, the runbook" SCRIPT mirrors/mirror_runbook_test.py)
set_tests_properties("system: mirrors, the runbook" PROPERTIES TIMEOUT 1800)
lance_system_test("mirrors, byte offsets" SCRIPT mirrors/mirror_translate_test.py)
lance_system_test("mirrors, waves and rollbacks" SCRIPT mirrors/mirror_waves_test.py)
lance_system_test("mirrors, forward and return" SCRIPT mirrors/mirror_move_test.py
  ARGS Forward Return WithoutAuthorizer)
lance_system_test("mirrors, rarer paths" SCRIPT mirrors/mirror_edges_test.py)
lance_system_test("mirrors, a lost site" SCRIPT mirrors/mirror_failover_test.py ARGS OneNode)
lance_system_test("mirrors, a lost site of three nodes" SCRIPT mirrors/mirror_failover_test.py
  ARGS ThreeNodes)

lance_system_test("wrong clocks" SCRIPT node/clock_test.py)
lance_system_test("without io_uring" SCRIPT node/restricted_test.py ARGS NoIoUring)
lance_system_test("io_uring of Linux 5.18" SCRIPT node/restricted_test.py ARGS OldIoUring)
lance_system_test("pwritev by choice" SCRIPT node/restricted_test.py ARGS ChosenFallback)
lance_system_test("not root" SCRIPT node/restricted_test.py ARGS NotRoot)
lance_system_test("one CPU" SCRIPT node/restricted_test.py ARGS OneCpu)
lance_system_test("256 MiB of memory" SCRIPT node/restricted_test.py ARGS LittleMemory)
lance_system_test("few open files" SCRIPT node/restricted_test.py ARGS FewFiles)
lance_system_test("configuration" SCRIPT node/config_test.py)
lance_system_test("Kafka's configuration" SCRIPT node/kafka_config_test.py)
lance_system_test("doctor and dev" SCRIPT node/doctor_test.py)
lance_system_test("service and metrics" SCRIPT node/service_test.py)
lance_system_test("keys" SCRIPT node/keys_test.py)
lance_system_test("closed terminal" SCRIPT node/terminal_test.py)

lance_system_test("users, and where lnc looks for them" SCRIPT security/users_test.py)
lance_system_test("switching TLS on, and nodes that return" SCRIPT security/tls_switch_test.py)
lance_system_test("logins while nodes differ" SCRIPT security/cluster_logins_test.py)
lance_system_test("who may do what" SCRIPT security/auth_test.py)
lance_system_test("tls" SCRIPT security/tls_test.py)
lance_system_test("named listeners" SCRIPT security/listeners_test.py)
lance_system_test("the console with named listeners" SCRIPT security/listener_console_test.py)
lance_system_test("key stores" SCRIPT security/key_stores_test.py)
lance_system_test("Kafka's clients with authentication" SCRIPT security/kafka_access_test.py)
lance_system_test("tokens of issuers" SCRIPT security/oauth_test.py)
lance_system_test("authorizers and missing groups" SCRIPT security/authorizers_test.py)
lance_system_test("identity providers" SCRIPT security/providers_test.py)
lance_system_test("lnc login and token files" SCRIPT security/lnc_login_test.py)
lance_system_test("Kafka's requests by right" SCRIPT security/kafka_rights_test.py)
lance_system_test("ACLs, logins and the audit log" SCRIPT security/acl_test.py)
lance_system_test("subjects of certificates, and passwords" SCRIPT security/principals_test.py)

lance_system_test("kill -9 loop" SCRIPT storage/durability_test.py ARGS KillLoop)
lance_system_test("damaged files" SCRIPT storage/durability_test.py ARGS Files Directory)
lance_system_test("write-ahead log" SCRIPT storage/wal_test.py ARGS Starts Tools)
lance_system_test("write-ahead log in a cluster" SCRIPT storage/wal_test.py ARGS Cluster)
lance_system_test("bit rot" SCRIPT storage/bit_rot_test.py)
lance_system_test("full disk" SCRIPT storage/disk_full_test.py)
lance_system_test("DeleteRecords on a full disk" SCRIPT storage/delete_on_full_disk_test.py)
lance_system_test("lanes use no files" SCRIPT storage/lane_disk_test.py ARGS Calls Delays)
lance_system_test("lanes use no files, epoll" SCRIPT storage/lane_disk_test.py
  ARGS CallsWithEpoll DelaysWithEpoll)
lance_system_test("hanging disk" SCRIPT storage/lane_disk_test.py ALONE
  ARGS Hang HangWithEpoll HangAtLeaderChange HangOfAWrite)
lance_system_test("disk with large blocks" SCRIPT storage/block_size_test.py)
lance_system_test("data directory" SCRIPT storage/data_dir_test.py)
lance_system_test("files deleted by other programs" SCRIPT storage/missing_files_test.py)
lance_system_test("retention" SCRIPT storage/retention_test.py ARGS Age Size)
lance_system_test("retention, defaults and segments" SCRIPT storage/retention_test.py
  ARGS Defaults DefaultSize Recycled NotRecycled Interval SegmentBySegment Unlimited)
lance_system_test("retention waits for groups" SCRIPT storage/keep_for_test.py
  ARGS OneNode ThreeNodes)
lance_system_test("retention.bytes as a lower bound" SCRIPT storage/retention_rule_test.py)
lance_system_test("retention set by mistake" SCRIPT storage/retention_test.py
  ARGS Slip SlipInCluster)
lance_system_test("retention set by mistake, and taken back" SCRIPT storage/retention_test.py
  ARGS SlipTakenBack)
lance_system_test("disk marks and ballast" SCRIPT storage/disk_watermark_test.py)

lance_system_test("tiered storage, the store" SCRIPT tiering/remote_store_test.py)
lance_system_test("tiered storage, reads" SCRIPT tiering/remote_test.py ARGS Reads Dev)
lance_system_test("tiered storage, deletion and replicas" SCRIPT tiering/remote_test.py
  ARGS OneNode ThreeNodes)
lance_system_test("tiered storage, faults of the store" SCRIPT tiering/remote_faults_test.py)
lance_system_test("tiered storage, restore and adoption" SCRIPT tiering/remote_restore_test.py)
lance_system_test("tiered storage, rewinds and lost partitions" SCRIPT tiering/remote_recovery_test.py)
lance_system_test("tiered storage, uploads of lost partitions" SCRIPT tiering/lost_uploads_test.py)
lance_system_test("tiered storage, survivors that lag" SCRIPT tiering/lagging_survivor_test.py)
lance_system_test("tiered storage, copy lag and a low disk" SCRIPT tiering/remote_lag_test.py)
lance_system_test("tiered storage, changed settings" SCRIPT tiering/remote_settings_test.py
  ARGS LowFollower Compaction)
lance_system_test("tiered storage, a refused leader" SCRIPT tiering/remote_settings_test.py
  ARGS RefusedLeader)
lance_system_test("tiered storage, audits and another store" SCRIPT tiering/remote_audit_test.py)

lance_system_test("Kafka's transactions, requests" SCRIPT transactions/transaction_requests_test.py)
lance_system_test("Kafka's transactions, writes" SCRIPT transactions/transaction_writes_test.py)
lance_system_test("Kafka's transactions, reads" SCRIPT transactions/transaction_reads_test.py
  ARGS OneNode)
lance_system_test("Kafka's transactions, reads, three nodes"
  SCRIPT transactions/transaction_reads_test.py ARGS ThreeNodes)
lance_system_test("Kafka's transactions, offsets" SCRIPT transactions/transaction_offsets_test.py)
lance_system_test("Kafka's transactions, tools" SCRIPT transactions/transaction_tools_test.py)
lance_system_test("Kafka's transactions, upkeep" SCRIPT transactions/transaction_upkeep_test.py)
lance_system_test("Kafka's transactions, producers"
  SCRIPT transactions/transaction_producers_test.py)
lance_system_test("Kafka's transactions, storage" SCRIPT transactions/transaction_storage_test.py)

lance_system_test("data of released versions" SCRIPT upgrade/released_data_test.py)
lance_system_test("keys and flags of released versions" SCRIPT upgrade/released_usage_test.py)

if(CMAKE_BUILD_TYPE MATCHES "^Rel") # bounds are those of optimised programs
  lance_system_test("what a request costs" SCRIPT ../../bench/counts.py ALONE)
endif()
