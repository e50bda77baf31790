#include "actors/auth/certificate_watch.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

#include "config/peers.hpp"
#include "runtime/log.hpp"
#include "runtime/saved_text.hpp"

namespace lance::actors {

using runtime::log_level;

namespace {

constexpr std::int64_t retry_s = 60;

// The ends of the certificates that this process serves. Their watches have different owners, and
// share one gauge.
class certificate_ends {
 public:
  using entry = std::pair<std::int64_t, std::string>; // Unix time and file

  static certificate_ends& of_process() {
    static certificate_ends all;
    return all;
  }
  void set(const certificate_watch* watch, entry end) {
    const std::scoped_lock lock{guard_};
    ends_[watch] = std::move(end);
  }
  void remove(const certificate_watch* watch) {
    const std::scoped_lock lock{guard_};
    ends_.erase(watch);
  }
  entry earliest() {
    const std::scoped_lock lock{guard_};
    const auto first =
        std::ranges::min_element(ends_, {}, [](const auto& each) { return each.second; });
    return first == ends_.end() ? entry{} : first->second;
  }

 private:
  std::mutex guard_;
  std::map<const certificate_watch*, entry> ends_;
};

// The password is the first line of the file, as for keytool and openssl.
bool read_store_password(const std::string& key, const std::string& path, std::string& password,
                         std::string& why) {
  if (path.empty())
    return true;
  const auto text = runtime::read_saved_file(path, 4 * KiB);
  if (text)
    password = text->substr(0, text->find('\n'));
  else // The path is left out, because the operator may have written the password in its place.
    why = key + " names a file that cannot be read" + text.error().substr(path.size());
  return text.has_value();
}

} // namespace

result<std::unique_ptr<certificate_watch>>
certificate_watch::make(const config::tls_section& tls, std::int64_t now_s, std::string& why) {
  if (tls.cert.empty() && tls.key.empty())
    return nullptr;
  return make(tls,
              {.protocol = config::security_protocol::ssl,
               .certificates = tls.require_client_cert ? config::client_auth::required
                                                       : config::client_auth::requested,
               .cert = tls.cert,
               .key = tls.key,
               .ca = tls.ca,
               .secrets = tls.secrets},
              now_s, why);
}

result<std::unique_ptr<certificate_watch>>
certificate_watch::make(const config::tls_section& tls, const config::listener_section& listener,
                        std::int64_t now_s, std::string& why) {
  if (!listener.has_tls())
    return nullptr;
  std::unique_ptr<certificate_watch> watch{new certificate_watch(tls, listener)};
  why.clear();
  if (watch->read(now_s, why))
    return watch;
  watch->settings_.any_date = true;
  std::string other;
  if (watch->read(now_s, other))
    return watch;
  why = other;
  return fail(errc::bad_config);
}

certificate_watch::certificate_watch(const config::tls_section& tls,
                                     const config::listener_section& listener)
    : settings_{.cert = listener.cert,
                .key = listener.key,
                .ca = listener.ca,
                .require_client_cert = listener.certificates == config::client_auth::required,
                .min_version = tls.min_version == config::tls_version::tls_1_3
                                   ? runtime::tls_version::v1_3
                                   : runtime::tls_version::v1_2,
                .ciphers = tls.ciphers,
                .ciphersuites = tls.ciphersuites,
                .ca_pem = listener.secrets.ca_pem,
                .cert_pem = listener.secrets.cert_pem,
                .key_pem = listener.secrets.key_pem,
                .key_password = listener.secrets.key_password,
                .ca_password = listener.secrets.ca_password},
      secrets_(listener.secrets), seen_(read_stamps()) {
  const auto& secrets = listener.secrets;
  if (listener.cert != tls.cert || listener.key != tls.key ||
      secrets.key_password_file != tls.secrets.key_password_file)
    settings_.key_table = "listener." + listener.name;
  if (listener.ca != tls.ca || secrets.ca_password_file != tls.secrets.ca_password_file)
    settings_.ca_table = "listener." + listener.name;
}

certificate_watch::~certificate_watch() {
  certificate_ends::of_process().remove(this);
}

result<> certificate_watch::read(std::int64_t now_s, std::string& why) {
  const auto key_file = settings_.key_table + ".key_password_file";
  const auto ca_file = settings_.ca_table + ".ca_password_file";
  if (!read_store_password(key_file, secrets_.key_password_file, settings_.key_password, why) ||
      !read_store_password(ca_file, secrets_.ca_password_file, settings_.ca_password, why))
    return fail(errc::bad_config);
  auto next = runtime::tls_context::make_server(settings_, now_s, why);
  if (!next) {
    if (why.ends_with("wrong or missing")) // Clients get this error too, and have no such keys.
      why += "; put it in a file, and set " +
             (why.starts_with(settings_.ca_table + ".ca ") ? ca_file : key_file);
    return tl::unexpected{next.error()};
  }
  certificate_ends::of_process().set(this, {(*next)->ends_s(), settings_.cert});
  source_.replace(std::move(*next));
  return {};
}

runtime::tls_client_settings certificate_watch::client_settings() const {
  return {.ca = settings_.ca,
          .cert = settings_.cert,
          .key = settings_.key,
          .ca_pem = settings_.ca_pem,
          .cert_pem = settings_.cert_pem,
          .key_pem = settings_.key_pem,
          .key_password = settings_.key_password,
          .ca_password = settings_.ca_password};
}

std::string certificate_watch::first_to_expire() {
  return certificate_ends::of_process().earliest().second;
}

certificate_watch::stamps certificate_watch::read_stamps() const {
  using runtime::file_stamp;
  return {file_stamp::of(settings_.cert), file_stamp::of(settings_.key),
          file_stamp::of(settings_.ca), file_stamp::of(secrets_.key_password_file),
          file_stamp::of(secrets_.ca_password_file)};
}

// The wall clock may have been set back since.
bool certificate_watch::retry_is_due(std::int64_t now_s) const noexcept {
  return rejected_s_ && (now_s < *rejected_s_ || now_s - *rejected_s_ >= retry_s);
}

void certificate_watch::reload(std::int64_t now_s, bool changed, runtime::metric_set& metrics) {
  std::string why;
  // One out of its time replaces no better one.
  settings_.any_date = !source_.current()->in_force(now_s);
  if (read(now_s, why)) {
    rejected_s_.reset();
    metrics.add(runtime::counter::tls_reloads);
    runtime::log(log_level::info, "certificates_reloaded",
                 {{"cert", settings_.cert}, {"ends_in_s", source_.current()->ends_s() - now_s}});
    return;
  }
  rejected_s_ = now_s;
  if (!changed)
    return;
  metrics.add(runtime::counter::tls_reload_failures);
  runtime::log(log_level::error, "certificates_not_reloaded",
               {{"reason", why}, {"effect", "the previous certificates stay in use"}});
}

void certificate_watch::look(std::int64_t now_s, bool forced, runtime::metric_set& metrics) {
  const auto now = read_stamps();
  const bool changed = forced || now != seen_;
  seen_ = now; // what is half written now will have another stamp when it is whole
  if (changed || retry_is_due(now_s))
    reload(now_s, changed, metrics);
  const auto left = certificate_ends::of_process().earliest().first - now_s;
  // 0 says that there is no certificate; one that has ended goes on being told.
  metrics.set(runtime::gauge::tls_certificate_expiry, static_cast<double>(left == 0 ? -1 : left));
}

std::string flaw_of_node_certificate(const config::config& values,
                                     const runtime::tls_context& own) {
  const auto peers = config::plan_peers(values).peers;
  const auto self = std::ranges::find(peers, values.node.id, &config::peer_address::id);
  if (values.cluster.insecure || !values.cluster.tls || peers.size() < 2 || self == peers.end())
    return {};
  auto host = self->address.substr(0, self->address.rfind(':'));
  std::erase_if(host, [](char each) { return each == '[' || each == ']'; });
  const auto flaw = own.flaw_as_node(host);
  return flaw.empty()
             ? flaw
             : "the other nodes reject tls.cert = \"" + values.tls.cert + "\", which " + flaw;
}

certificate_report check_certificates(const config::config& values, std::int64_t now_s) {
  certificate_report report;
  std::string why;
  const auto add = [&](const result<std::unique_ptr<certificate_watch>>& watch,
                       const std::string& file) {
    if (auto& finding = watch ? report.notice : report.refusal; finding.empty())
      finding = why;
    why.clear();
    if (!watch || *watch == nullptr)
      return;
    if (const auto end = (*watch)->source().current()->ends_s();
        report.file.empty() || end < report.ends_s) {
      report.file = file;
      report.ends_s = end;
    }
  };
  const auto common = certificate_watch::make(values.tls, now_s, why);
  if (common && *common != nullptr && why.empty())
    why = flaw_of_node_certificate(values, *(*common)->source().current());
  add(common, values.tls.cert);
  for (const auto& each : config::listeners_of(values))
    add(certificate_watch::make(values.tls, each, now_s, why), each.cert);
  return report;
}

} // namespace lance::actors
