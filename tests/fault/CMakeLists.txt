# Real faults against the real programs. Each program here is a test of the suite in its short form:
# `ctest -L fault`. The long form is `./dev fault`.
if(NOT TARGET lance OR NOT TARGET lnc)
  return()
endif()

# The file system that forgets; without libfuse3 the tests that need it report a skip.
pkg_check_modules(FUSE IMPORTED_TARGET fuse3>=3.12)
if(FUSE_FOUND)
  file(GLOB dropfs_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/dropfs/*.cpp")
  add_executable(dropfs ${dropfs_sources})
  target_link_libraries(dropfs PRIVATE lance_strict PkgConfig::FUSE Threads::Threads)
  add_executable(cached_disk cached_disk.cpp)
  target_link_libraries(cached_disk PRIVATE lance_strict PkgConfig::FUSE)
  set_target_properties(dropfs cached_disk PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
endif()

# Nodes are started with it to have a wall clock of their own.
add_library(shifted_clock MODULE shifted_clock.cpp)
target_link_libraries(shifted_clock PRIVATE lance_strict ${CMAKE_DL_LIBS})
set_target_properties(shifted_clock PROPERTIES PREFIX ""
  LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")

# lance_fault_test(<words of the name> SCRIPT <file> [ARGS <class>...])
function(lance_fault_test name)
  cmake_parse_arguments(arg "" "SCRIPT" "ARGS" ${ARGN})
  lance_python_test("fault: ${name}" ${arg_SCRIPT} LABELS fault ARGS "${CMAKE_BINARY_DIR}" ${arg_ARGS})
endfunction()

lance_fault_test("the file system that forgets" SCRIPT dropfs_test.py)
lance_fault_test("kill -9" SCRIPT kill_test.py)
lance_fault_test("power cuts" SCRIPT power_test.py)
lance_fault_test("errors of input and output" SCRIPT eio_test.py)
lance_fault_test("no space" SCRIPT nospace_test.py)
lance_fault_test("throttled disk" SCRIPT slow_test.py ARGS Throttled)
lance_fault_test("hanging disk" SCRIPT slow_test.py ARGS Hanging)
lance_fault_test("stopped process" SCRIPT stop_test.py)
lance_fault_test("members of a group" SCRIPT group_test.py)
lance_fault_test("the long form" SCRIPT run_test.py)
lance_fault_test("busy partitions, kill -9" SCRIPT wal_crash_test.py ARGS Kills)
lance_fault_test("busy partitions, power cuts" SCRIPT wal_crash_test.py ARGS PowerCuts)
lance_fault_test("busy partitions, ext4" SCRIPT wal_crash_test.py ARGS Ext4)
lance_fault_test("busy partitions, XFS" SCRIPT wal_crash_test.py ARGS Xfs)
lance_fault_test("busy partitions, full disk" SCRIPT wal_crash_test.py ARGS FullDisk)
lance_fault_test("busy partitions, kill -9 of three nodes" SCRIPT wal_crash_test.py
  ARGS ClusterKills)
lance_fault_test("busy partitions, power cuts of three nodes" SCRIPT wal_crash_test.py
  ARGS ClusterPowerCuts)
lance_fault_test("busy partitions, three nodes on ext4 and XFS" SCRIPT wal_crash_test.py
  ARGS ClusterRealDisks)
lance_fault_test("compaction, one node" SCRIPT compaction_crash_test.py ARGS Kills PowerCuts)
lance_fault_test("compaction, three nodes" SCRIPT compaction_crash_test.py
  ARGS ClusterKills ClusterPowerCuts)
lance_fault_test("tiered storage, power cuts" SCRIPT remote_crash_test.py)
# Three nodes each: what is judged is lance_workload's history.
lance_fault_test("cluster, kill -9" SCRIPT cluster_kill_test.py ARGS ClusterKill)
lance_fault_test("cluster, leaders die" SCRIPT cluster_kill_test.py ARGS ClusterLeader)
lance_fault_test("cluster, wiped nodes" SCRIPT cluster_kill_test.py ARGS ClusterWipe)
lance_fault_test("one node becomes three" SCRIPT growth_test.py)
lance_fault_test("cluster, stopped nodes" SCRIPT cluster_stop_test.py ARGS ClusterStop)
lance_fault_test("cluster, frozen leaders" SCRIPT cluster_stop_test.py ARGS ClusterFrozen)
lance_fault_test("the bound on losses in L1" SCRIPT cluster_l1_test.py ARGS Bound)
lance_fault_test("cluster, deposed leaders in L1" SCRIPT cluster_l1_test.py ARGS ClusterDeposed)
lance_fault_test("cluster, rolling restart" SCRIPT cluster_stop_test.py ARGS ClusterRoll)
lance_fault_test("cluster, other settings" SCRIPT cluster_settings_test.py)
lance_fault_test("cluster, power cuts" SCRIPT cluster_power_test.py ARGS ClusterPower)
lance_fault_test("cluster, power cuts of all nodes" SCRIPT cluster_power_test.py ARGS ClusterRoom)
lance_fault_test("cluster, troubled disks" SCRIPT cluster_disk_test.py)
lance_fault_test("cluster, copies that come back" SCRIPT cluster_copies_test.py
  ARGS Refused Full Gone Unmounted Moved)
lance_fault_test("cluster, copies that are lost or damaged" SCRIPT cluster_copies_test.py
  ARGS Lost Alone Damaged)
lance_fault_test("cluster, damaged files" SCRIPT cluster_files_test.py)
lance_fault_test("cluster, a leader returns corrupted" SCRIPT cluster_corruption_test.py)
lance_fault_test("cluster, cut networks" SCRIPT cluster_net_test.py)
lance_fault_test("cluster, troubled connections" SCRIPT cluster_stream_test.py)
lance_fault_test("cluster, jumping clocks" SCRIPT cluster_clock_test.py)
