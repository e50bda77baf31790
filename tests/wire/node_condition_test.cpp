#include "wire/node_condition.hpp"

#include <catch2/catch.hpp>

#include "wire/peer.hpp"

using namespace lance;
using namespace lance::wire;

namespace {

result<node_condition> decoded(const std::string& text) {
  return decode_node_condition(as_bytes(text));
}

} // namespace

TEST_CASE("the condition of a node has its members") {
  const node_condition condition{"0.3.0", "ab4d1c9e12", unready_reason::catching_up, true};
  const auto text = encode(condition);
  CHECK(text ==
        R"({"commit":"ab4d1c9e12","disk":"full","unready":"catching_up","version":"0.3.0"})");
  CHECK(decoded(text) == condition);
  CHECK(encode(node_condition{.version = "0.3.0"}) == R"({"version":"0.3.0"})");
  for (auto why = unready_reason::starting; why <= unready_reason::withdrawn;
       why = static_cast<unready_reason>(static_cast<int>(why) + 1))
    CHECK(parse_word<unready_reason>(to_text(why)) == why);
}

TEST_CASE("what newer builds say more is ignored") {
  const auto told =
      decoded(R"({"version":"0.9.0","unready":"moon_phase","disk":"slow","new":[1]})");
  CHECK(told == node_condition{.version = "0.9.0"});
}

TEST_CASE("texts of other nodes are short and printable") {
  CHECK(decoded(R"({"version":")" + std::string(64, '9') + R"("})"));
  CHECK_FALSE(decoded(R"({"version":")" + std::string(65, '9') + R"("})"));
  for (const auto* text : {R"({"version":"\u001b[31m"})", R"({"version":"0.3 0"})",
                           R"({"commit":"a\nb","version":"1"})", R"({"version":3})", "", "[]"})
    CHECK(decoded(text).error().code == errc::invalid_request);
}

TEST_CASE("the condition of a node names the cause of a stall") {
  const node_condition condition{.version = "0.4.0", .stall = stall_cause::reply_buffers};
  CHECK(encode(condition) == R"({"stall":"reply_buffers","version":"0.4.0"})");
  CHECK(decoded(encode(condition)) == condition);
  CHECK(decoded(R"({"stall":"moon_phase","version":"0.9.0"})") ==
        node_condition{.version = "0.9.0"});
}

TEST_CASE("the condition of a node names its impairment") {
  const node_condition condition{.version = "0.5.0", .impaired = impairment::bad_links};
  CHECK(encode(condition) == R"({"impaired":"bad_links","version":"0.5.0"})");
  CHECK(decoded(encode(condition)) == condition);
}

TEST_CASE("node condition: names a corrupted internal log") {
  const node_condition condition{.version = "0.6.0", .internal_log_corrupted = true};
  CHECK(encode(condition) == R"({"internal_log":"corrupted","version":"0.6.0"})");
  CHECK(decoded(encode(condition)) == condition);
}

TEST_CASE("node condition: the longest one with a transaction fits its frame") {
  const std::string quotes(condition_text_bytes_max, '"');
  node_condition condition{quotes, quotes, unready_reason::metadata_read_only, true,
                           stall_cause::network_memory};
  condition.transaction = {std::string(255, '"'), ~std::uint64_t{0}, true, ~std::uint32_t{0}};
  CHECK(encode(condition).size() <= peer_greeting_bytes_max);
  CHECK(decoded(encode(condition)) == condition);
  CHECK_FALSE(decoded(R"({"version":"1","transaction":{"id":"a\u001b"}})"));
}

TEST_CASE("node condition: an overloaded node with all its troubles fits the frame") {
  const std::string longest(condition_text_bytes_max, '9');
  node_condition condition{longest, longest, unready_reason::metadata_read_only, true,
                           stall_cause::network_memory};
  condition.transaction = {std::string(255, '"'), ~std::uint64_t{0}, true, ~std::uint32_t{0}};
  condition.compaction = blocked_compaction{log_id{~std::uint32_t{0}}, compaction_state::disk_space,
                                            ~std::uint32_t{0}};
  condition.elections_repeat = true;
  condition.lacks_cpu = true;
  condition.reads_bucket = false;
  CHECK(encode(condition).size() <= peer_greeting_bytes_max);
  CHECK(decoded(encode(condition)) == condition);
}
