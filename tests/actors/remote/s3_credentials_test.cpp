#include "actors/remote/s3_credentials.hpp"

#include <catch2/catch.hpp>

#include "tests/actors/remote/scripted_http.hpp"
#include "tests/runtime/made_tree.hpp"

namespace lance::actors::remote::s3_credentials_test {

using Catch::Matchers::Contains;

struct keys_scene {
  /// Returns the access key after so many seconds, or the failure.
  std::string id_after(std::uint64_t seconds) {
    if (!source)
      source.emplace(remote, clock);
    clock.advance_ns(seconds * s_in_ns);
    const auto keys = source->current(stop);
    return keys ? keys->id : keys.error().sentence;
  }

  runtime::testing::made_tree files;
  testing::scripted_http service;
  config::remote_section remote;
  runtime::manual_clock clock;
  runtime::stop_flag stop{false};
  std::optional<s3_credentials> source;
};

constexpr const char* issued_at = "Date: Fri, 24 May 2013 00:00:00 GMT\r\n";
constexpr const char* json_keys = R"({"AccessKeyId": "J", "SecretAccessKey": "s", "Token": "t",
                                      "Expiration": "2013-05-24T01:00:00Z"})";

std::string assumed_role(const std::string& id) {
  return "<R><Credentials><AccessKeyId>" + id +
         "</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
         "<Expiration>2013-05-24T00:05:00Z</Expiration></Credentials></R>";
}

TEST_CASE("a file of keys may be that of AWS, TOML or a list of variables") {
  for (const auto* text :
       {"[other]\naws_access_key_id = X\n[default]\n# aws_access_key_id = Y\n"
        "aws_access_key_id=A ; old\naws_secret_access_key = b/c=\n[last]\naws_session_token = t",
        "aws_access_key_id = \"A\" # new\naws_secret_access_key = 'b/c='",
        "export AWS_ACCESS_KEY_ID=A\nAWS_SECRET_ACCESS_KEY=b/c=\n"}) {
    const auto keys = parse_keys_file(text, "default").value();
    CHECK(keys.id + ' ' + keys.secret + ' ' + keys.token == "A b/c= ");
    CHECK_FALSE(parse_keys_file(text, "other"));
  }
}

TEST_CASE_METHOD(keys_scene, "a changed file of keys counts, and a broken one only after a while") {
  remote.credentials_file = files.root() + "/keys";
  CHECK_THAT(id_after(0), Contains("No such file"));
  files.file("/keys", "\xef\xbb\xbf[default]\r\naws_access_key_id=A\r\naws_secret_access_key=s\r");
  CHECK(id_after(1) == "A");
  files.file("/keys", "aws_access_key_id=B\naws_secret_access_key=s");
  CHECK(id_after(1) == "B");
  files.file("/keys", "hunter2");
  CHECK(id_after(1) == "B");
  CHECK_THAT(id_after(10), Contains("has no aws_access_key_id") && !Contains("hunter2"));
}

TEST_CASE_METHOD(keys_scene, "a web identity is renewed at half of its life, with the new token") {
  remote.credentials = config::credentials_kind::web_identity;
  remote.sts_endpoint = service.url;
  remote.token_file = files.file("/token", "first").root() + "/token";
  remote.role_arn = "arn:role/r";
  service.add(200, assumed_role("A"), issued_at);
  CHECK(id_after(0) == "A");
  CHECK_THAT(service.request(0),
             Contains("RoleArn=arn%3Arole%2Fr") && Contains("WebIdentityToken=first"));
  CHECK(id_after(149) == "A");
  CHECK(service.count() == 1);

  files.file("/token", "second");
  service.add(200, assumed_role("B"), issued_at);
  CHECK(id_after(1) == "B");
  CHECK_THAT(service.request(1), Contains("WebIdentityToken=second"));

  // The keys outlast an outage of the service until they end.
  service.add(500, "");
  service.add(400, "<R><Error><Code>Expired</Code><Message>second is old</Message></Error></R>");
  CHECK(id_after(150) == "B");
  CHECK(id_after(1) == "B");
  CHECK_THAT(id_after(150), Contains("answers 400 Expired: (secret) is old"));
  CHECK(service.count() == 4);
}

TEST_CASE_METHOD(keys_scene, "the keys of an instance need a session, and are renewed on doubt") {
  remote.credentials = config::credentials_kind::instance;
  remote.credentials_url = service.url + '/';
  for (const auto* body : {"session", "role\n", json_keys})
    service.add(200, body, issued_at);
  CHECK(id_after(0) == "J");
  CHECK(service.request(0).starts_with("PUT /latest/api/token "));
  CHECK_THAT(service.request(2), Contains("GET /latest/meta-data/iam/security-credentials/role ") &&
                                     Contains("X-aws-ec2-metadata-token: session\r\n"));
  source->doubt();
  service.add(403, "");
  CHECK(id_after(10) == "J");
  CHECK(service.count() == 4);
}

TEST_CASE_METHOD(keys_scene, "the service of a container gets its token, and may answer anything") {
  remote.credentials = config::credentials_kind::container;
  remote.credentials_url = service.url + "/v1/hunter2";
  remote.token_file = files.file("/token", "Bearer t").root() + "/token";
  service.add(200, "[1]");
  service.add(302, "", "Location: " + service.url + "/other\r\n");
  service.add(200, json_keys, issued_at);
  CHECK_THAT(id_after(0), Contains("lacks AccessKeyId"));
  CHECK_THAT(id_after(1), Contains("answers 302") && !Contains("hunter2"));
  CHECK(id_after(1) == "J");
  CHECK_THAT(service.request(2),
             Contains("GET /v1/hunter2 ") && Contains("Authorization: Bearer t"));
}

} // namespace lance::actors::remote::s3_credentials_test
