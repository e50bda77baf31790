// The programs load libcurl when they first need it, so one that sends no request starts without
// it. Only the HTTP clients of this folder include this file.
#pragma once

#include <string>

#include <curl/curl.h>

#include "runtime/result.hpp"

namespace lance::runtime {

struct curl_library {
  decltype(&curl_global_init) global_init;
  decltype(&curl_easy_init) easy_init;
  decltype(&curl_easy_setopt) easy_setopt;
  decltype(&curl_easy_getinfo) easy_getinfo;
  decltype(&curl_easy_strerror) easy_strerror;
  decltype(&curl_easy_reset) easy_reset;
  decltype(&curl_easy_cleanup) easy_cleanup;
  decltype(&curl_slist_append) slist_append;
  decltype(&curl_slist_free_all) slist_free_all;
  decltype(&curl_multi_init) multi_init;
  decltype(&curl_multi_add_handle) multi_add_handle;
  decltype(&curl_multi_remove_handle) multi_remove_handle;
  decltype(&curl_multi_perform) multi_perform;
  decltype(&curl_multi_info_read) multi_info_read;
  decltype(&curl_multi_poll) multi_poll;
  decltype(&curl_multi_wakeup) multi_wakeup;
  decltype(&curl_multi_cleanup) multi_cleanup;
};

/// The error is a sentence that names the package to install. Any thread may call the function.
[[nodiscard]] const tl::expected<curl_library, std::string>& loaded_curl();

} // namespace lance::runtime
