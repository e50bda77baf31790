# The short form of ./dev kafka --faults. Each client by itself is tested by tests/system.
if(COMMAND lance_fault_test)
  find_package(Python3 COMPONENTS Interpreter REQUIRED)
  lance_fault_test("Kafka's producers and groups" SCRIPT faults_test.py)
  lance_fault_test("Kafka's transactions, failing instances" SCRIPT exactly_once_test.py
    ARGS Verdict Instances)
  lance_fault_test("Kafka's transactions, kill -9" SCRIPT exactly_once_test.py ARGS Kills)
  lance_fault_test("Kafka's transactions, power cuts" SCRIPT exactly_once_test.py
    ARGS PowerCuts PowerCutsOfOneNode)
  add_test(NAME "check: the lists of Kafka's suites" COMMAND Python3::Interpreter -B
    "${CMAKE_CURRENT_SOURCE_DIR}/suite_list_test.py")
  set_tests_properties("check: the lists of Kafka's suites" PROPERTIES LABELS check)
endif()
