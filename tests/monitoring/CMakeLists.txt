# Dashboards and alert rules of config/. `ctest -L system`.
if(COMMAND lance_system_test)
  lance_system_test("dashboards and alerts" SCRIPT monitoring_test.py)
endif()
