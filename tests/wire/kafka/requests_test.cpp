#include "wire/kafka/requests.hpp"

#include <catch2/catch.hpp>

#include "tests/wire/kafka/golden.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::wire::kafka {

namespace {

api_versions_response versions_in(byte_view frame, std::int16_t version) {
  CHECK(load_be<std::uint32_t>(frame.data()) == frame.size() - length_bytes);
  const request_head head{.key = 18, .version = version};
  const auto answer = read_message<api_versions_response>(head, frame.subspan(length_bytes + 4));
  REQUIRE(answer);
  return *answer;
}

} // namespace

TEST_CASE("kafka requests: the head of a request, in both forms") {
  // Metadata 1, correlation 7, client "ab"; then the message.
  const auto plain = test::from_hex("00030001000000070002616200000000");
  const auto head = read_head(plain);
  REQUIRE(head);
  CHECK(head->served);
  CHECK(head->key == 3);
  CHECK(head->version == 1);
  CHECK(head->correlation == 7);
  CHECK(head->client == "ab");
  CHECK(head->bytes == 12);

  // Version 9 has tagged fields behind the client's name; one of them is unknown.
  const auto flexible = read_head(test::from_hex("0003000900000007ffff0105020102"));
  REQUIRE(flexible);
  CHECK(flexible->client.empty());
  CHECK(flexible->bytes == 15);
}

TEST_CASE("kafka requests: a head that is not whole waits for more") {
  const auto whole = test::from_hex("0003000900000007000261620105020102");
  for (std::size_t length = 0; length < whole.size(); ++length) {
    const auto head = read_head(byte_view{whole}.first(length));
    REQUIRE_FALSE(head);
    CHECK(head.error().code == errc::incomplete);
  }
  CHECK(read_head(whole)->bytes == whole.size());
}

TEST_CASE("kafka requests: a request or version that is not served is known before its layout") {
  CHECK_FALSE(read_head(test::from_hex("004c000000000007"))->served); // ShareGroupHeartbeat
  CHECK_FALSE(read_head(test::from_hex("0003007f00000007"))->served);
  CHECK_FALSE(read_head(test::from_hex("0000000200000007"))->served); // Produce 2
}

TEST_CASE("kafka requests: ApiVersions answers each client in a layout that it reads") {
  const auto served = versions_in(api_versions_frame({.key = 18, .version = 3, .served = true}), 3);
  CHECK(served.error_code == 0);
  CHECK(served.api_keys.size() == std::tuple_size_v<requests>);
  CHECK(served.api_keys.front().min_version == 0); // of Produce, for old librdkafka
  CHECK(served.api_keys.front().max_version == produce_request::api.newest);

  const auto newer = versions_in(api_versions_frame({.key = 18, .version = 9}), 0);
  CHECK(newer.error_code == static_cast<std::int16_t>(error_code::unsupported_version));
  CHECK(newer.api_keys.size() == served.api_keys.size());
}

TEST_CASE("ApiVersions: offers transactions and their feature together") {
  const request_head head{.key = 18, .version = 4, .served = true};
  const auto all = versions_in(api_versions_frame(head), 4);
  REQUIRE(all.finalized_features.size() == 1);
  CHECK(all.finalized_features[0].max_version_level == 2);
  CHECK(all.finalized_features_epoch == 4);
  CHECK(all.api_keys.front().max_version == 12);

  const auto before = versions_in(api_versions_frame(head, service::without_transactions), 4);
  CHECK(before.supported_features.empty());
  CHECK(before.finalized_features.empty());
  CHECK(before.finalized_features_epoch == -1);
  CHECK(before.api_keys.front().max_version == 11);
  CHECK(before.api_keys.size() == all.api_keys.size() - 7);
}

TEST_CASE("kafka requests: only codes that consumers know are answers to a fetch") {
  for (int code = 0; code < 0x100; ++code) {
    const auto found = static_cast<std::int16_t>(code_of_fetch(static_cast<errc>(code)));
    CHECK((found == -1 || found == 1 || found == 2 || found == 3 || found == 6 || found == 29 ||
           found == 56));
  }
  CHECK(code_of_batch(errc::outcome_unknown) == error_code::request_timed_out);
  CHECK(code_of_batch(errc::unknown_producer) == error_code::out_of_order_sequence_number);
  CHECK(code_of(errc::not_authorized, subject::group) == error_code::group_authorization_failed);
}

} // namespace lance::wire::kafka
