# A tenth of ./dev soak for two minutes. It runs alone, because it judges time and memory.
if(TARGET lance AND TARGET lnc)
  lance_python_test("soak: a tenth of an installation" soak_test.py LABELS soak ALONE
    ARGS "${CMAKE_BINARY_DIR}")
  lance_python_test("soak: the checks of progress and sessions" progress_test.py LABELS soak
    ARGS "${CMAKE_BINARY_DIR}")
endif()
