#include "runtime/curl_library.hpp"

#include "runtime/shared_library.hpp"

namespace lance::runtime {

namespace {

tl::expected<curl_library, std::string> load_curl() {
  const auto missing = [](const std::string& why) {
    return tl::unexpected{"libcurl cannot be loaded (" + why +
                          "): install it, on Debian with apt install libcurl4"};
  };
  shared_library library{"libcurl.so.4"};
  curl_library curl{};
  library.find(curl.global_init, "curl_global_init");
  library.find(curl.easy_init, "curl_easy_init");
  library.find(curl.easy_setopt, "curl_easy_setopt");
  library.find(curl.easy_getinfo, "curl_easy_getinfo");
  library.find(curl.easy_strerror, "curl_easy_strerror");
  library.find(curl.easy_reset, "curl_easy_reset");
  library.find(curl.easy_cleanup, "curl_easy_cleanup");
  library.find(curl.slist_append, "curl_slist_append");
  library.find(curl.slist_free_all, "curl_slist_free_all");
  library.find(curl.multi_init, "curl_multi_init");
  library.find(curl.multi_add_handle, "curl_multi_add_handle");
  library.find(curl.multi_remove_handle, "curl_multi_remove_handle");
  library.find(curl.multi_perform, "curl_multi_perform");
  library.find(curl.multi_info_read, "curl_multi_info_read");
  library.find(curl.multi_poll, "curl_multi_poll");
  library.find(curl.multi_wakeup, "curl_multi_wakeup");
  library.find(curl.multi_cleanup, "curl_multi_cleanup");
  if (!library.flaw().empty())
    return missing(library.flaw());
  if (const auto code = curl.global_init(CURL_GLOBAL_DEFAULT); code != CURLE_OK)
    return missing(curl.easy_strerror(code));
  return curl;
}

} // namespace

const tl::expected<curl_library, std::string>& loaded_curl() {
  static const auto curl = load_curl();
  return curl;
}

} // namespace lance::runtime
