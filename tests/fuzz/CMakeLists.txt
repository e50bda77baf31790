# One program per decoder. With LANCE_FUZZER (preset fuzz, clang) each searches; else each repeats
# its seeds and mutations of them, as a test of the suite: `ctest -L fuzz`.
add_library(lance_fuzz_guard OBJECT guard.cpp allocation_watch.cpp)
target_link_libraries(lance_fuzz_guard PRIVATE lance_strict tl::expected)
add_library(lance_fuzz_replay OBJECT replay_main.cpp)
target_link_libraries(lance_fuzz_replay PRIVATE lance_strict tl::expected)

# Sanitizers end with a signal, so that the replay can say which input it was.
set(lance_fuzz_environment
  "ASAN_OPTIONS=abort_on_error=1:detect_stack_use_after_return=1"
  "UBSAN_OPTIONS=abort_on_error=1:print_stacktrace=1")

set(lance_fuzz_mutations 20000)
if(LANCE_SANITIZE)
  set(lance_fuzz_mutations 5000)
endif()

add_custom_target(fuzz_targets)
# lance_fuzz_target(<name> <library>...): <name>_target.cpp over the inputs in seeds/<name>/
function(lance_fuzz_target name)
  add_executable(fuzz_${name} ${name}_target.cpp)
  target_link_libraries(fuzz_${name} PRIVATE lance_fuzz_guard ${ARGN})
  set_target_properties(fuzz_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/fuzzers")
  add_dependencies(fuzz_targets fuzz_${name})
  if(LANCE_FUZZER)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  target_link_libraries(fuzz_${name} PRIVATE lance_fuzz_replay)
  lance_unit_program(fuzz_${name})
  add_test(NAME "fuzz: ${name}"
    COMMAND fuzz_${name} "${CMAKE_CURRENT_SOURCE_DIR}/seeds/${name}" --mutations ${lance_fuzz_mutations})
  set_tests_properties("fuzz: ${name}" PROPERTIES LABELS "unit;fuzz" TIMEOUT ${LANCE_HANG_SECONDS} COST 50
    ENVIRONMENT "${lance_fuzz_environment}")
endfunction()

lance_fuzz_target(frame lance::actors)
lance_fuzz_target(control lance::wire)
lance_fuzz_target(partitions lance::wire)
lance_fuzz_target(tlv lance_client)
lance_fuzz_target(envelope lance::wire)
lance_fuzz_target(kafka lance::wire)
lance_fuzz_target(kafka_credentials lance::kafka_client)
lance_fuzz_target(kafka_properties lance::kafka_client)
lance_fuzz_target(mirror_response lance::actors)
lance_fuzz_target(s3_answers lance::actors)
lance_fuzz_target(segment lance::storage)
lance_fuzz_target(index lance::storage)
lance_fuzz_target(wal lance::storage)
lance_fuzz_target(deferred lance::storage)
lance_fuzz_target(compaction lance::storage)
lance_fuzz_target(remote lance::storage)
lance_fuzz_target(votes lance::storage)
lance_fuzz_target(journal lance::cluster)
lance_fuzz_target(control_entry lance::cluster)
lance_fuzz_target(mirror_frames lance::cluster)
lance_fuzz_target(transaction_command lance::actors)
lance_fuzz_target(transaction_entry lance::cluster)
lance_fuzz_target(transaction_file lance::storage)
lance_fuzz_target(peer lance::cluster)
lance_fuzz_target(peer_assembler lance::actors)
lance_fuzz_target(principals lance::actors)
lance_fuzz_target(config lance::config)
lance_fuzz_target(http lance::actors nlohmann_json::nlohmann_json)
lance_fuzz_target(jwt lance::actors nlohmann_json::nlohmann_json)
lance_fuzz_target(node_json lance::storage)
lance_fuzz_target(offset_file lance_client)
lance_fuzz_target(backup_state lance::cli)
lance_fuzz_target(json_record lance::cli)
lance_fuzz_target(schema lance::schemas nlohmann_json::nlohmann_json)
lance_fuzz_target(units lance::cli lance::config lance::storage)

if(LANCE_FUZZER)
  return()
endif()

# The limits bite: inputs that break them on purpose end with these words.
add_executable(fuzz_guard guard_target.cpp)
target_link_libraries(fuzz_guard PRIVATE lance_fuzz_guard lance_fuzz_replay lance::runtime)
set_target_properties(fuzz_guard PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/fuzzers")
lance_unit_program(fuzz_guard)
add_dependencies(fuzz_targets fuzz_guard)
foreach(breach slow greedy wrong good)
  file(WRITE "${CMAKE_CURRENT_BINARY_DIR}/guard/${breach}" "${breach}")
  add_test(NAME "fuzz: the guard, ${breach}"
    COMMAND sh -c "\"$@\" || echo refused" sh ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:fuzz_guard>
      "${CMAKE_CURRENT_BINARY_DIR}/guard/${breach}") # ctest takes a signal for a failure
  set_tests_properties("fuzz: the guard, ${breach}" PROPERTIES LABELS "unit;fuzz" TIMEOUT ${LANCE_HANG_SECONDS}
    ENVIRONMENT "${lance_fuzz_environment};LANCE_SEED=7")
endforeach()
set(last_words "LANCE_SEED=7, input 1 of")
set_tests_properties("fuzz: the guard, slow" PROPERTIES
  PASS_REGULAR_EXPRESSION "time limit: .*${last_words} 4 bytes, in hexadecimal:\n736c6f77")
set_tests_properties("fuzz: the guard, greedy" PROPERTIES
  PASS_REGULAR_EXPRESSION "allocation cap: .*${last_words} 6 bytes")
set_tests_properties("fuzz: the guard, good" PROPERTIES FAIL_REGULAR_EXPRESSION "refused")
set_tests_properties("fuzz: the guard, wrong" PROPERTIES
  PASS_REGULAR_EXPRESSION "assertion failed: .*${last_words} 5 bytes")

lance_python_test("fuzz: the campaign" campaign_test.py LABELS fuzz)
if(TARGET lance AND TARGET lnc)
  lance_python_test("fuzz: session" session_fuzz.py LABELS system fuzz
    ARGS "${CMAKE_BINARY_DIR}" --sessions 300)
endif()
