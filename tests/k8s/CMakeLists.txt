# The manifests, and processes that get what pods get. `ctest -L system`.
if(COMMAND lance_system_test)
  lance_system_test("kubernetes manifests" SCRIPT manifests_test.py)
  lance_system_test("kubernetes chart" SCRIPT chart_test.py)
  lance_system_test("kubernetes jobs" SCRIPT jobs_test.py)
  lance_system_test("pods" SCRIPT pods_test.py)
endif()
