# ctest runs each program here but the long ones, which "./dev console", "calm" and "schemas" run.
if(NOT TARGET lance OR NOT TARGET lnc)
  return()
endif()

file(GLOB programs CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.py)
list(REMOVE_ITEM programs calm_test.py daily_test.py java_schemas_test.py nights_test.py tour_test.py)
foreach(program IN LISTS programs)
  string(REPLACE "_test.py" "" subject "${program}")
  lance_system_test("console: ${subject}" SCRIPT "${program}")
endforeach()
