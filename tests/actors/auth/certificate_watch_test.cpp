#include "actors/auth/certificate_watch.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

#include "runtime/saved_text.hpp"
#include "tests/runtime/certificates.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::testing::certificate;

TEST_CASE("a renewed certificate is used as soon as it is valid") {
  const runtime::testing::certificate_directory files;
  const certificate first{files.path, {.name = "server"}};
  config::tls_section tls;
  tls.cert = first.cert_path;
  tls.key = first.key_path;
  const std::int64_t now_s = std::time(nullptr);
  std::string why;
  const auto watch = certificate_watch::make(tls, now_s, why);
  REQUIRE(watch);
  runtime::metrics_registry registry;
  auto& metrics = registry.make_set();
  const auto old = (*watch)->source().current();

  const certificate renewed{files.path, {.name = "server", .begins_in_s = 600}};
  for (std::int64_t after_s = 0; after_s < 590; ++after_s)
    (*watch)->look(now_s + after_s, false, metrics);
  CHECK((*watch)->source().current() == old);
  CHECK(metrics.read(counter::tls_reload_failures) == 1); // not for each retry

  for (std::int64_t after_s = 590; after_s < 670; ++after_s)
    (*watch)->look(now_s + after_s, false, metrics);
  CHECK((*watch)->source().current() != old);
  CHECK(metrics.read(counter::tls_reloads) == 1);
  CHECK(metrics.read(counter::tls_reload_failures) == 1);
}

TEST_CASE("the gauge of the expiry shows the earliest certificate of all listeners") {
  const runtime::testing::certificate_directory files;
  const certificate early{files.path, {.name = "early", .ends_in_s = 600}};
  const certificate late{files.path, {.name = "late"}};
  const std::int64_t now_s = std::time(nullptr);
  runtime::metrics_registry registry;
  auto& metrics = registry.make_set();
  std::vector<std::unique_ptr<certificate_watch>> watches;
  for (const auto* each : {&early, &late}) {
    std::string why;
    auto watch = certificate_watch::make({},
                                         {.protocol = config::security_protocol::ssl,
                                          .cert = each->cert_path,
                                          .key = each->key_path},
                                         now_s, why);
    REQUIRE(watch);
    watches.emplace_back(std::move(*watch))->look(now_s, false, metrics);
  }
  CHECK(metrics.read(runtime::gauge::tls_certificate_expiry) <= 600);
  CHECK(certificate_watch::first_to_expire() == early.cert_path);
}

TEST_CASE("inline PEM may be one line with spaces, as in server.properties") {
  const runtime::testing::certificate_directory files;
  const certificate own{files.path, {.name = "server"}};
  auto pem = runtime::read_saved_file(own.key_path).value() +
             runtime::read_saved_file(own.cert_path).value();
  std::ranges::replace(pem, '\n', ' ');
  config::tls_section tls;
  tls.cert = tls.key = tls.ca = "inline";
  tls.secrets = {.cert_pem = pem, .key_pem = pem, .ca_pem = pem};
  std::string why;
  const auto watch = certificate_watch::make(tls, std::time(nullptr), why);
  INFO(why);
  REQUIRE(watch);
  CHECK(runtime::tls_context::make_client((*watch)->client_settings(), why));
}

TEST_CASE("the check of certificates names a listener's key, and a host that nodes would miss") {
  const runtime::testing::certificate_directory files;
  const certificate own{files.path, {.name = "kafka-0"}};
  config::config values;
  values.tls.cert = values.tls.ca = own.cert_path;
  values.tls.key = own.key_path;
  values.replication.peers = {"0@kafka-0:1993", "1@localhost:1993"};
  values.listeners = {
      {.name = "A", .protocol = config::security_protocol::ssl, .cert = "/no/such"}};
  const auto report = check_certificates(values, std::time(nullptr));
  CHECK_THAT(report.refusal, Catch::StartsWith("listener.A.cert"));
  CHECK_THAT(report.notice, Catch::Contains("DNS:kafka-0"));
  values.node.id = 1;
  CHECK(check_certificates(values, std::time(nullptr)).notice.empty());
}

} // namespace lance::actors
