# What the client needs of runtime: it links nothing but libc and OpenSSL.
set(base check.cpp clock.cpp descriptor.cpp file_stamp.cpp ip_address.cpp key_store.cpp log.cpp
  nearest.cpp pem_text.cpp program_place.cpp result.cpp saved_text.cpp secret.cpp shell_word.cpp
  standard_descriptors.cpp tls.cpp toml_depth.cpp units.cpp user_file.cpp)
add_library(lance_base STATIC ${base})
add_library(lance::base ALIAS lance_base)
target_link_libraries(lance_base PUBLIC lance_strict tl::expected Threads::Threads
  PRIVATE OpenSSL::SSL)

if(LANCE_SERVER)
  lance_library(runtime WITHOUT ${base} PUBLIC lance::base caf::core
    PRIVATE PkgConfig::URING PkgConfig::NUMA prometheus-cpp::core)
  # The programs load libcurl when they need it, so they take only its headers.
  pkg_check_modules(CURL REQUIRED libcurl>=7.87)
  set(with_curl curl_library.cpp http_client.cpp http_connection.cpp)
  set_source_files_properties(${with_curl} PROPERTIES INCLUDE_DIRECTORIES "${CURL_INCLUDE_DIRS}")
  target_link_libraries(lance_runtime PRIVATE ${CMAKE_DL_LIBS})
  # Objects of their own: lnc reads the files of a node, and links neither CAF nor prometheus-cpp.
  set_source_files_properties(lane.cpp lane_scheduler.cpp metrics.cpp ${with_curl}
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()
