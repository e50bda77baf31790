#include "actors/console/admission.hpp"

#include <algorithm>

namespace lance::actors::console {

namespace {

bool shows_certificate(const provenance& from) noexcept {
  return !from.certificate_names.empty() || !from.certificate_subject.empty() ||
         from.has_empty_subject;
}

bool demands_certificate(const config::config& values) {
  return values.tls.require_client_cert ||
         std::ranges::any_of(values.listeners, [](const auto& each) {
           return each.certificates == config::client_auth::required;
         });
}

} // namespace

std::optional<std::string> why_no_json(const config::config& values, const provenance& from) {
  if (from.foreign_page)
    return "this request comes from a web page of another origin; a proxy has to pass the Host "
           "header on, or be named in console.trusted_proxies and send X-Forwarded-Host";
  if (values.auth.enabled) // A browser sends no cookie to the name of a foreign site.
    return std::nullopt;
  if (!from.unknown_host.empty())
    return "this node does not know the name '" + from.unknown_host +
           "': open it by its IP address, or add the name to console.hosts";
  if (!demands_certificate(values) || shows_certificate(from) || values.console.allow_remote)
    return std::nullopt;
  if (values.listeners.empty())
    return "this node admits only clients with a certificate (tls.require_client_cert): open "
           "https:// with one, or set auth.enabled and log in";
  return "this node requires client certificates (client_auth or tls.require_client_cert): open "
         "https:// with one, which needs tls.cert and an SSL listener's trust store as tls.ca, or "
         "set auth.enabled and log in";
}

bool has_subject_to_map(const access_book& book, const provenance& from) {
  return shows_certificate(from) &&
         !book.ignores_subject(from.certificate_subject, !from.certificate_names.empty());
}

std::optional<std::string> why_certificate_is_rejected(const config::config& values,
                                                       const access_book& book,
                                                       const provenance& from) {
  if (values.auth.enabled || values.listeners.empty() || !has_subject_to_map(book, from) ||
      (!book.kafka_principals && book.age != cluster_age::unknown))
    return std::nullopt;
  const auto user = book.subject_rules.user_of(from.certificate_subject);
  return user ? std::nullopt : std::optional{"this certificate names no user: " + user.error()};
}

std::optional<std::string> why_no_login(const config::config& values, const provenance& from) {
  if (from.encrypted || from.local)
    return std::nullopt;
  const std::string rule = "a login is accepted only over TLS or from the node's own machine: ";
  if (from.proxied)
    return rule +
           "open https://, name the proxy in console.trusted_proxies, and let it send "
           "X-Forwarded-Proto; this request comes from " +
           from.address;
  return rule +
         (values.tls.cert.empty()
              ? "set tls.cert and tls.key, or open 127.0.0.1 through ssh -L or kubectl port-forward"
              : "open https:// on the same port");
}

std::optional<std::string> why_no_records(const config::config& values, const provenance& from) {
  if (values.auth.enabled || values.console.allow_remote || from.local ||
      (demands_certificate(values) && shows_certificate(from)))
    return std::nullopt;
  return std::string{"without authentication, records and changes are served only to the node's "
                     "own machine"} +
         (from.proxied ? ", and this request comes through a proxy or by HTTP/1.0" : "") +
         ": open 127.0.0.1 there or through ssh -L, or set auth.enabled or console.allow_remote";
}

std::optional<std::string> why_no_changes(const config::config& values, const provenance& from) {
  if (values.console.read_only)
    return "this console is read-only (console.read_only): make the change with lnc";
  return why_no_records(values, from);
}

} // namespace lance::actors::console
