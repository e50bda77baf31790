# The packages themselves take too long for every run: `./dev package --test`.
lance_python_test("check: a release" release_test.py LABELS check)
# Its scripts are quick to try.
lance_python_test("check: the package's account" account_test.py LABELS check)
if(TARGET lance AND TARGET lnc)
  lance_python_test("system: the wheel for test suites" wheel_test.py LABELS system
    ARGS "${CMAKE_BINARY_DIR}")
endif()
