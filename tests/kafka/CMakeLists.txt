# The short form of ./dev kafka --faults. Each client by itself is tested by tests/system.
if(COMMAND lance_fault_test)
  lance_fault_test("Kafka's producers and groups" SCRIPT faults_test.py)
  lance_fault_test("Kafka's transactions, failing instances" SCRIPT exactly_once_test.py
    ARGS Verdict Instances)
  lance_fault_test("Kafka's transactions, kill -9" SCRIPT exactly_once_test.py ARGS Kills)
  lance_fault_test("Kafka's transactions, power cuts" SCRIPT exactly_once_test.py
    ARGS PowerCuts PowerCutsOfOneNode)
  lance_python_test("check: the lists of Kafka's suites" suite_list_test.py LABELS check)
endif()
