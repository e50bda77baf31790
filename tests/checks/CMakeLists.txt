# What a compiler does not look at: tests of the source itself. `ctest -L check`.
foreach(check includes record_steps config_keys remedies)
  lance_python_test("check: ${check}" ${check}.py LABELS check ARGS "${CMAKE_SOURCE_DIR}")
endforeach()
lance_python_test("check: the patches of planted bugs apply" login_plants.py LABELS check)
lance_python_test("check: the patches for sanitizers apply" sanitizer_reports.py LABELS check)
foreach(test bounds checks copies loads partitions ratios remedies runs toolchain)
  lance_python_test("check: the ${test}" ${test}_test.py LABELS check)
endforeach()
foreach(class Programs Layout Headers Linters Choice Advance)
  lance_python_test("check: planted faults ${class}" plants_test.py LABELS check
    ARGS "${CMAKE_SOURCE_DIR}/build/tools" ${class})
endforeach()
