# A minute of ./dev procedures between two LANCEs.
if(COMMAND lance_system_test)
  lance_system_test("mirrors, random procedures" SCRIPT procedures_test.py)
  # A run plays a minimum of steps, which takes longer beside other tests.
  set_tests_properties("system: mirrors, random procedures" PROPERTIES TIMEOUT 1800)
endif()
