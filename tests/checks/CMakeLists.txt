# What a compiler does not look at: tests of the source itself. `ctest -L check`.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(check includes record_steps config_keys remedies)
  add_test(NAME "check: ${check}"
    COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/${check}.py" "${CMAKE_SOURCE_DIR}")
  set_tests_properties("check: ${check}" PROPERTIES LABELS check)
endforeach()
add_test(NAME "check: the patches of planted bugs apply" COMMAND Python3::Interpreter -B
  "${CMAKE_CURRENT_SOURCE_DIR}/login_plants.py")
set_tests_properties("check: the patches of planted bugs apply" PROPERTIES LABELS check)
foreach(test bounds checks partitions ratios remedies runs)
  add_test(NAME "check: the ${test}" COMMAND Python3::Interpreter -B
    "${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py")
  set_tests_properties("check: the ${test}" PROPERTIES LABELS check)
endforeach()
foreach(class Programs Layout Headers Linters Choice Advance)
  add_test(NAME "check: planted faults ${class}" COMMAND Python3::Interpreter -B
    "${CMAKE_CURRENT_SOURCE_DIR}/plants_test.py" "${CMAKE_SOURCE_DIR}/build/tools" ${class})
  set_tests_properties("check: planted faults ${class}" PROPERTIES LABELS check SKIP_RETURN_CODE 77)
endforeach()
