# image_test.py needs a container engine, so `./dev containers` runs it.
if(COMMAND lance_system_test)
  lance_system_test("image scripts" SCRIPT scripts_test.py)
endif()
