# The real programs on 127.0.0.1, driven from Python's standard library. Each program here is a
# test of the suite: `ctest -L system`.
if(NOT TARGET lance OR NOT TARGET lnc)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)

# Runs a program in a world without io_uring; without libseccomp that test reports a skip.
pkg_check_modules(SECCOMP IMPORTED_TARGET libseccomp)
if(SECCOMP_FOUND)
  add_executable(nouring nouring.cpp)
  target_link_libraries(nouring PRIVATE lance_strict PkgConfig::SECCOMP)
  set_target_properties(nouring PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
endif()

# Preloaded, shows a program more CPUs than the machine has.
add_library(many_cpus MODULE many_cpus.cpp)
target_link_libraries(many_cpus PRIVATE lance_strict ${CMAKE_DL_LIBS})
set_target_properties(many_cpus PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")

# lance_system_test(<words of the name> SCRIPT <file> [ALONE] [QUICK] [ARGS <class>...])
# QUICK: is a part of `./dev test quick`, too.
# ALONE: measures memory or time, and must not share the machine with another test.
function(lance_system_test name)
  cmake_parse_arguments(arg "ALONE;QUICK" "SCRIPT" "ARGS" ${ARGN})
  add_test(NAME "system: ${name}"
    COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/${arg_SCRIPT}" "${CMAKE_BINARY_DIR}"
      ${arg_ARGS})
  set_tests_properties("system: ${name}" PROPERTIES
    LABELS system
    TIMEOUT ${LANCE_HANG_SECONDS}
    SKIP_RETURN_CODE 77
    ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONUNBUFFERED=1"
    RUN_SERIAL "${arg_ALONE}")
  if(arg_QUICK)
    set_property(TEST "system: ${name}" APPEND PROPERTY LABELS quick)
  endif()
endfunction()

lance_system_test("protocol" SCRIPT protocol_test.py QUICK)
lance_system_test("topics" SCRIPT topic_test.py QUICK)
lance_system_test("addresses" SCRIPT addresses_test.py)
lance_system_test("fetch" SCRIPT fetch_test.py)
lance_system_test("many partitions" SCRIPT many_partitions_test.py)
lance_system_test("bookkeeping" SCRIPT bookkeeping_test.py)
lance_system_test("consumer groups" SCRIPT group_test.py)
lance_system_test("bad input" SCRIPT bad_input_test.py ALONE)
lance_system_test("kill -9 loop" SCRIPT durability_test.py ARGS KillLoop)
lance_system_test("damaged files" SCRIPT durability_test.py ARGS Files Directory)
lance_system_test("bit rot" SCRIPT bit_rot_test.py)
lance_system_test("full disk" SCRIPT disk_full_test.py)
lance_system_test("disk with large blocks" SCRIPT block_size_test.py)
lance_system_test("data directory" SCRIPT data_dir_test.py)
lance_system_test("files deleted by other programs" SCRIPT missing_files_test.py)
lance_system_test("memory" SCRIPT memory_test.py)
lance_system_test("quotas" SCRIPT quota_test.py)
lance_system_test("idempotent producers" SCRIPT producer_test.py)
lance_system_test("completions" SCRIPT completion_test.py)
lance_system_test("installed library" SCRIPT install_test.py)
lance_system_test("retention" SCRIPT retention_test.py)
lance_system_test("wrong clocks" SCRIPT clock_test.py)
lance_system_test("disk marks and ballast" SCRIPT disk_watermark_test.py)
lance_system_test("connections and their neighbours" SCRIPT network_test.py)
lance_system_test("without io_uring" SCRIPT restricted_test.py ARGS NoIoUring)
lance_system_test("io_uring of Linux 5.18" SCRIPT restricted_test.py ARGS OldIoUring)
lance_system_test("pwritev by choice" SCRIPT restricted_test.py ARGS ChosenFallback)
lance_system_test("not root" SCRIPT restricted_test.py ARGS NotRoot)
lance_system_test("one CPU" SCRIPT restricted_test.py ARGS OneCpu)
lance_system_test("256 MiB of memory" SCRIPT restricted_test.py ARGS LittleMemory)
lance_system_test("who may do what" SCRIPT auth_test.py)
lance_system_test("tls" SCRIPT tls_test.py)
lance_system_test("lnc" SCRIPT cli_test.py)
lance_system_test("health" SCRIPT health_test.py)
lance_system_test("support, contexts and rates" SCRIPT support_test.py)
lance_system_test("export and import" SCRIPT export_test.py)
lance_system_test("backup of a node" SCRIPT backup_test.py ARGS OneNode Protected)
lance_system_test("backup of a cluster" SCRIPT backup_test.py ARGS Nodes)
lance_system_test("configuration" SCRIPT config_test.py)
lance_system_test("doctor and dev" SCRIPT doctor_test.py)
lance_system_test("service and metrics" SCRIPT service_test.py)
lance_system_test("tees" SCRIPT tee_test.py)
lance_system_test("keys" SCRIPT keys_test.py)
lance_system_test("a lost partition" SCRIPT lost_partition_test.py)
lance_system_test("cluster administration" SCRIPT cluster_admin_test.py)
lance_system_test("lost nodes" SCRIPT lost_nodes_test.py)
lance_system_test("data of released versions" SCRIPT released_data_test.py)
lance_system_test("keys and flags of released versions" SCRIPT released_usage_test.py)
lance_system_test("demo" SCRIPT demo_test.py QUICK)
if(CMAKE_BUILD_TYPE MATCHES "^Rel") # bounds are those of optimised programs
  lance_system_test("what a request costs" SCRIPT ../../bench/counts.py ALONE)
endif()
lance_system_test("closed terminal" SCRIPT terminal_test.py)
lance_system_test("tests of the published Rust client" SCRIPT rust_client_test.py ALONE)
# Its crate and those that it needs are built first.
set_tests_properties("system: tests of the published Rust client" PROPERTIES TIMEOUT 1800)
lance_system_test("Kafka's clients" SCRIPT kafka_clients_test.py)
lance_system_test("Kafka's clients with authentication" SCRIPT kafka_access_test.py)
lance_system_test("Kafka's requests by right" SCRIPT kafka_rights_test.py)
lance_system_test("ACLs, logins and the audit log" SCRIPT acl_test.py)
lance_system_test("Kafka's leader epochs" SCRIPT kafka_epochs_test.py QUICK)
lance_system_test("the manual" SCRIPT manual_test.py)
lance_system_test("cluster" SCRIPT cluster_test.py ARGS Together Alone)
lance_system_test("cluster, at once" SCRIPT cluster_test.py ARGS AtOnce Protected)
lance_system_test("partitions" SCRIPT partitions_test.py)
lance_system_test("a cluster of nine" SCRIPT cluster_test.py ARGS Nine)
lance_system_test("published client through a follower" SCRIPT cluster_test.py
  ARGS IngestThroughAFollower CompressedIngestThroughAFollower PipeliningThroughAFollower
  RecordCounts)
lance_system_test("limits of a node" SCRIPT node_limits_test.py)
