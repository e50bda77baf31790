// Keeps the certificates of a port fresh: looks at their files now and then, and puts
// changed ones in place for the connections that come. What cannot be used changes nothing: the old
// ones stay, a line in the log and a counter say so.
//
// One thread (the main one).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "actors/auth/tls_source.hpp"
#include "config/config.hpp"
#include "runtime/file_stamp.hpp"
#include "runtime/metrics.hpp"
#include "runtime/result.hpp"

namespace lance::actors {

class certificate_watch {
 public:
  /// Reads the certificates for the first time. Null and no error when `tls` asks for no TLS. One
  /// that has expired, or is not valid yet, is taken with a sentence in `why`: nobody believes it,
  /// but the node is there when the renewed one is. Errors: bad_config, with a sentence in `why`.
  static result<std::unique_ptr<certificate_watch>> make(const config::tls_section& tls,
                                                         std::int64_t now_s, std::string& why);
  /// The same for one of config::listeners_of(). Null and no error for a listener without TLS.
  static result<std::unique_ptr<certificate_watch>> make(const config::tls_section& tls,
                                                         const config::listener_section& listener,
                                                         std::int64_t now_s, std::string& why);
  ~certificate_watch();
  certificate_watch(const certificate_watch&) = delete;
  certificate_watch& operator=(const certificate_watch&) = delete;

  /// Looks whether the files have changed since they were last read (or, `forced`, takes them for
  /// changed). Rejected files are tried again once a minute: a certificate may become valid. Blocks
  /// for reading small files. The gauge of the expiry gets the earliest of all watches.
  void look(std::int64_t now_s, bool forced, runtime::metric_set& metrics);

  [[nodiscard]] const tls_source& source() const noexcept { return source_; }
  /// Returns the same stores and passwords, for the connections that this node opens.
  [[nodiscard]] runtime::tls_client_settings client_settings() const;
  /// Returns the file of the certificate in the gauge of the expiry. Any thread may call this.
  [[nodiscard]] static std::string first_to_expire();

 private:
  using stamps = std::array<runtime::file_stamp, 5>;

  certificate_watch(const config::tls_section& tls, const config::listener_section& listener);
  result<> read(std::int64_t now_s, std::string& why);
  [[nodiscard]] stamps read_stamps() const;
  [[nodiscard]] bool retry_is_due(std::int64_t now_s) const noexcept;
  void reload(std::int64_t now_s, bool changed, runtime::metric_set& metrics);

  runtime::tls_server_settings settings_;
  config::store_secrets secrets_;
  tls_source source_{nullptr};
  stamps seen_;
  std::optional<std::int64_t> rejected_s_; ///< when the files were last tried, if in vain
};

/// What reading all certificates of a configuration has shown. An empty text means no finding.
struct certificate_report {
  std::string refusal{};   ///< Why the node would not start.
  std::string notice{};    ///< Why clients or other nodes would reject a certificate.
  std::string file{};      ///< The certificate that expires first.
  std::int64_t ends_s = 0; ///< Its end, in Unix time.
};
/// Reads the certificates of [tls] and of each listener. It blocks for small files.
[[nodiscard]] certificate_report check_certificates(const config::config& values,
                                                    std::int64_t now_s);

/// Returns why the other nodes would reject this node's certificate, or nothing.
[[nodiscard]] std::string flaw_of_node_certificate(const config::config& values,
                                                   const runtime::tls_context& own);

} // namespace lance::actors
