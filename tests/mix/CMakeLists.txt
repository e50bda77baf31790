# A minute of ./dev mix, and the planted faults that its model must find.
lance_python_test("check: the model of mixed features" model_test.py LABELS check)
if(COMMAND lance_system_test)
  lance_system_test("mixed features, one node" SCRIPT mix_test.py ARGS OneNode)
  lance_system_test("mixed features, four nodes" SCRIPT mix_test.py ARGS FourNodes)
  # A run plays at least one whole round, which takes longer beside other tests.
  set_tests_properties("system: mixed features, one node" "system: mixed features, four nodes"
    PROPERTIES TIMEOUT 1800)
endif()
