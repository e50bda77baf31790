# Clang reads headers once for many units, and instantiates their templates once. LANCE_PRECOMPILE
# does this for all targets, and a build of g++ for the tests that clang compiles. Half of a unit's time
# would otherwise go into our own headers. A change to a precompiled header rebuilds all targets that
# use it, so the lists below have only headers that many units include.
include_guard()

# The compiler cache takes such compilations only with these settings. Clang remembers where it has
# read a header, so the paths stay absolute: a clone in another place must not get the result.
if(LANCE_CCACHE)
  set(lance_precompile_launcher env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros
    CCACHE_BASEDIR= "${LANCE_CCACHE}")
endif()

# Each list stands for the headers that it includes, too.
set(lance_headers_std <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <cstdint>
  <cstring> <deque> <filesystem> <functional> <map> <memory> <mutex> <optional> <random> <set> <span>
  <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector> <tl/expected.hpp>)
set(lance_headers_catch <catch2/catch.hpp>)
set(lance_headers_caf <caf/all.hpp>)
set(lance_headers_storage storage/log/appender.hpp storage/log/log.hpp storage/log/reader.hpp
  runtime/log.hpp)
set(lance_headers_cluster ${lance_headers_storage} cluster/groups/group_table.hpp
  cluster/metadata/topology.hpp cluster/mirror/mirrors.hpp cluster/raft/raft.hpp
  wire/kafka/record_batch.hpp)
set(lance_headers_client tests/precompiled_json.hpp <future> client/admin/groups.hpp
  client/consumer/group_consumer.hpp client/producer/producer.hpp wire/mirror_commands.hpp)
set(lance_headers_cli ${lance_headers_client} <CLI/CLI.hpp>)
set(lance_headers_actors ${lance_headers_cluster} tests/precompiled_json.hpp
  <caf/actor_system.hpp> <caf/event_based_actor.hpp> <caf/send.hpp> actors/auth/gate.hpp
  actors/messages/messages.hpp actors/messages/mirror_view.hpp actors/messages/state_messages.hpp
  actors/messages/topic_directory.hpp client/admin/groups.hpp runtime/metrics.hpp
  wire/kafka/messages.hpp)

# Makes the target precompiled_<name> from the lists of headers that the arguments name.
function(lance_precompiled_header name)
  set(headers)
  foreach(list std ${ARGN})
    list(APPEND headers ${lance_headers_${list}})
  endforeach()
  list(TRANSFORM headers PREPEND "${PROJECT_SOURCE_DIR}/" REGEX "^[^<]")
  file(CONFIGURE OUTPUT "${CMAKE_BINARY_DIR}/precompiled.cpp" CONTENT "")
  add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL "${CMAKE_BINARY_DIR}/precompiled.cpp")
  target_precompile_headers(precompiled_${name} PRIVATE ${headers})
  target_link_libraries(precompiled_${name} PRIVATE lance_strict tl::expected)
endfunction()

# Gives a target the precompiled header that fits what it links, and returns that header's target.
# WITH_CATCH selects the header of a unit test, even if the target does not use Catch2.
function(lance_precompile target into)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  set(subject ${target})
  if(target MATCHES "^fuzz_") # A fuzz target is compiled like the library that it tests.
    list(GET libraries 1 subject)
  endif()
  set(lists)
  if(subject STREQUAL instrumented_caf)
    set(lists caf)
  elseif(subject MATCHES "[_:](shard|actors|doctor)$|_(compaction|remote)_sim$")
    set(lists actors)
  elseif(subject MATCHES "[_:]cluster$|_sim$")
    set(lists cluster)
  elseif(subject MATCHES "[_:]storage$")
    set(lists storage)
  elseif(subject MATCHES "[_:]cli$|^test_client$")
    set(lists cli)
  elseif(subject MATCHES "[_:](client|schemas)$")
    set(lists client)
  endif()
  if(Catch2_VERSION VERSION_LESS 3 AND (lance_catch_main IN_LIST libraries OR WITH_CATCH IN_LIST ARGN))
    list(APPEND lists catch)
  endif()
  string(JOIN _ name std ${lists})
  if(NOT TARGET precompiled_${name})
    lance_precompiled_header(${name} ${lists})
  endif()
  if(subject STREQUAL instrumented_caf) # No other target uses this header.
    target_compile_definitions(precompiled_${name} PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
  endif()
  target_precompile_headers(${target} REUSE_FROM precompiled_${name})
  set(${into} precompiled_${name} PARENT_SCOPE)
endfunction()

# Does that for each program and static library in a directory, and below it.
function(lance_precompile_directory directory)
  get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(EXECUTABLE|STATIC_LIBRARY)$")
      lance_precompile(${target} header)
    endif()
  endforeach()
  get_directory_property(rooms DIRECTORY "${directory}" SUBDIRECTORIES)
  foreach(room IN LISTS rooms)
    lance_precompile_directory("${room}")
  endforeach()
endfunction()

if(LANCE_PRECOMPILE)
  # Targets share a precompiled header only if they agree on these options. Such a build makes no
  # shared library.
  set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
  add_compile_options(-pthread "SHELL:-Xclang -fno-pch-timestamp")
  set(CMAKE_CXX_COMPILER_LAUNCHER ${lance_precompile_launcher})
  cmake_language(DEFER CALL lance_precompile_directory "${PROJECT_SOURCE_DIR}")
endif()
