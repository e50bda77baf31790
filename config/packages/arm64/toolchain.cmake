# CMake cross-compiles for arm64 with this file, against the libraries that sysroot.sh has unpacked.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
if(NOT CMAKE_CXX_COMPILER) # config/toolchain.sh installs these two.
  get_filename_component(tools "${CMAKE_CURRENT_LIST_DIR}/../../../build/tools" ABSOLUTE)
  set(CMAKE_C_COMPILER "${tools}/arm64-gcc")
  set(CMAKE_CXX_COMPILER "${tools}/arm64-g++")
endif()
get_filename_component(CMAKE_SYSROOT "${CMAKE_CURRENT_LIST_DIR}/../../../build/tools/arm64" REALPATH)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L "${CMAKE_SYSROOT}")

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
# CMake looks for the folders that pkg-config names below the sysroot.
set(ENV{PKG_CONFIG_LIBDIR}
  "${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig")
