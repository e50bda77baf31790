#include "config/bucket.hpp"

#include <catch2/catch.hpp>

#include "config/load.hpp"

TEST_CASE("remote.url names a bucket with a prefix, or a folder") {
  using lance::config::parse_bucket_url;
  CHECK(parse_bucket_url("s3://logs").value().prefix.empty());
  CHECK(parse_bucket_url("s3://logs/").value().bucket == "logs");
  CHECK(parse_bucket_url("s3://logs/env=a/b").value().prefix == "env=a/b/");
  CHECK(parse_bucket_url("file:///srv/a b/").value().folder == "/srv/a b");
  for (const auto* url : {"", "s3://", "s3:///a", "s3://b//a", "s3://b/../a", "s3://b/a b",
                          "s3://key:secret@b", "https://b/a", "file://a", "file:///"}) {
    INFO(url);
    CHECK_FALSE(parse_bucket_url(url));
  }
}

TEST_CASE("[remote] refuses what cannot work, and quotes no address") {
  const std::string bucket = "url = 's3://b/p'\n";
  const std::string server = bucket + "endpoint = 'https://s3.test'\n";
  const std::string keys = "credentials = 'environment'\n";
  const std::string identity = server + "credentials = 'web_identity'\ntoken_file = '/t'\n";
  const std::string kms = server + keys + "server_side_encryption = 'aws:kms'\n";
  const std::vector<std::pair<std::string, std::string>> cases{
      {"url = 'file:///srv/b'\ncopy_all = true", ""},
      {server + "credentials_file = '/c'\nprofile = 'p'\npath_style = false", ""},
      {bucket + keys + "endpoint = 'http://127.0.0.1:9000/'\nallow_plaintext = true", ""},
      {identity + "sts_endpoint = 'https://sts.test'", ""},
      {server + "credentials = 'container'\ncredentials_url = 'http://127.0.0.1:1/v1'", ""},
      {"copy_all = true", "remote.copy_all is set without remote.url"},
      {"url = 'file:///b'\nendpoint = 'https://s3.test'", "no effect with a folder"},
      {"url = 's3://key:hunter2@b'", "remote.url must be s3://BUCKET"},
      {bucket + keys, "needs remote.endpoint"},
      {bucket + keys + "endpoint = 'https://key:hunter2@s3.test'", "no user, password"},
      {bucket + keys + "endpoint = 'http://s3.test'", "remote.allow_plaintext = true"},
      {bucket + keys + "endpoint = 'https://s3.test/b'", "must have no path"},
      {bucket + keys + "endpoint = 'https://[::1]:9000'\npath_style = false", "needs a DNS name"},
      {server + keys + "region = 'a b'", "remote.region must be"},
      {server + keys + "server_side_encryption = 'AES256'", ""},
      {kms + "kms_key_id = 'arn:aws:kms:eu-west-1:1:key/a-b'", ""},
      {kms + R"(kms_key_id = "a\r\nb: c")", "remote.kms_key_id"},
      {server + keys + "server_side_encryption = 'aes'", "must be AES256, aws:kms or empty"},
      {server + keys + "kms_key_id = 'k'", "needs remote.server_side_encryption"},
      {"url = 'file:///b'\nserver_side_encryption = 'AES256'", "no effect with a folder"},
      {server, "needs remote.credentials_file"},
      {server + keys + "role_arn = 'r'", "remote.role_arn has no effect"},
      {identity, "needs remote.sts_endpoint"},
      {identity + "sts_endpoint = 'http://sts.test'", "remote.sts_endpoint has no encryption"},
      {server + "credentials = 'container'", "needs remote.credentials_url"},
      {server + "credentials = 'instance'", "needs remote.credentials_url"},
  };
  for (const auto& [text, words] : cases) {
    INFO(text);
    const auto loaded = lance::config::load_text("[remote]\n" + text, "l.toml");
    REQUIRE(loaded.errors.size() == (words.empty() ? 0U : 1U));
    for (const auto& error : loaded.errors) {
      CHECK_THAT(error, Catch::Matchers::Contains(words));
      CHECK_THAT(error, !Catch::Matchers::Contains("hunter2"));
    }
  }
}
