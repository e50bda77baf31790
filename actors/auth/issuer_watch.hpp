// Keeps the keys of all issuers current, and saves them, so that a node which starts while an
// issuer is unavailable admits its users. Each issuer has a thread, and so a slow one delays no
// other.
//
// The file `issuer-HASH.json` in the data directory has the issuer's last answers as two texts:
// {"discovery": "...", "jwks": "..."}. HASH stands for `url` and `jwks_url`. A file that cannot be
// read is ignored, and may be deleted at any time.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "actors/auth/trusted_issuers.hpp"
#include "runtime/formats_in_use.hpp"
#include "runtime/http_client.hpp"
#include "runtime/metrics.hpp"
#include "storage/disk/file.hpp"

namespace lance::actors {

/// The referenced objects outlive the watch.
struct issuer_surroundings {
  trusted_issuers& issuers;
  storage::disk& files;
  std::string data_dir;
  const runtime::formats_in_use& formats;
  runtime::metrics_registry& metrics;
};

/// Reads each file that the issuer's table names, and returns the first error or the empty text.
[[nodiscard]] std::string check_issuer_files(const config::issuer_section& issuer);

class issuer_watch {
 public:
  /// Reads saved keys and key files, but waits for no issuer. The error says that libcurl is
  /// missing.
  [[nodiscard]] static tl::expected<std::unique_ptr<issuer_watch>, std::string>
  start(const issuer_surroundings& with);
  /// The destructor waits for no issuer either.
  ~issuer_watch();

 private:
  class fetcher;
  issuer_watch();

  std::vector<std::unique_ptr<fetcher>> fetchers_;
  std::unique_ptr<runtime::http_client> http_; ///< The client ends first, as it calls the fetchers.
  std::vector<std::thread> threads_;
};

} // namespace lance::actors
