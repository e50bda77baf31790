#include "wire/kafka/requests.hpp"

#include <algorithm>
#include <array>
#include <tuple>

#include "runtime/released_formats.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::wire::kafka {

namespace {

constexpr auto served = std::apply(
    []<class... Request>(const Request&...) { return std::array{Request::api...}; }, requests{});

constexpr std::array transaction_keys{add_partitions_to_txn_request::api.key,
                                      add_offsets_to_txn_request::api.key,
                                      end_txn_request::api.key,
                                      txn_offset_commit_request::api.key,
                                      describe_producers_request::api.key,
                                      describe_transactions_request::api.key,
                                      list_transactions_request::api.key};

/// A later version of Produce adds its partitions to a transaction.
constexpr std::int16_t newest_produce_without_joins = 11;

/// Clients speak the protocol of KIP-890 when this feature is finalized at this level.
constexpr std::string_view transaction_feature = "transaction.version";
constexpr std::int16_t transaction_feature_level = 2;

bool is_offered(std::int16_t key, service given) noexcept {
  if (given == service::description)
    return key == metadata_request::api.key || key == api_versions_request::api.key;
  return given == service::all || std::ranges::count(transaction_keys, key) == 0;
}

// The epoch of the features is the format level that has changed them last.
void add_features(api_versions_response& answer, std::int16_t version) {
  // Java's clients of earlier versions fail at a supported range that begins with 0.
  constexpr std::int16_t first_with_level_zero = 4;
  if (version >= first_with_level_zero)
    answer.supported_features.push_back({transaction_feature, 0, transaction_feature_level});
  answer.finalized_features_epoch = runtime::transactions_level;
  answer.finalized_features.push_back(
      {transaction_feature, transaction_feature_level, transaction_feature_level});
}

} // namespace

const api_range* find_api(std::int16_t key) noexcept {
  const auto* const found = std::ranges::find(served, key, &api_range::key);
  return found == served.end() ? nullptr : found;
}

result<request_head> read_head(byte_view frame) {
  constexpr std::size_t fixed_bytes = 8;
  constexpr std::size_t name_length_bytes = 2;
  if (frame.size() < fixed_bytes)
    return fail(errc::incomplete);
  request_head head{.key = load_be<std::int16_t>(frame.data()),
                    .version = load_be<std::int16_t>(frame.data() + 2),
                    .correlation = load_be<std::int32_t>(frame.data() + 4)};
  const auto* const api = find_api(head.key);
  if (api == nullptr || head.version < api->oldest || head.version > api->newest)
    return head;
  if (frame.size() < fixed_bytes + name_length_bytes)
    return fail(errc::incomplete);
  // The client's name has a fixed length in all versions, for servers that do not know the version.
  const auto length = load_be<std::int16_t>(frame.data() + fixed_bytes);
  const auto name = length < 0 ? 0 : static_cast<std::size_t>(length);
  head.bytes = fixed_bytes + name_length_bytes + name;
  if (frame.size() < head.bytes)
    return fail(errc::incomplete);
  head.client = as_text(frame.subspan(fixed_bytes + name_length_bytes, name));
  head.served = true;
  if (head.version < api->flexible)
    return head;
  const auto tags = frame.subspan(head.bytes);
  reader io{tags, head.version, true};
  io.end();
  if (io.failed())
    return fail(errc::incomplete);
  head.bytes += tags.size() - io.rest().size();
  return head;
}

std::vector<std::byte> api_versions_frame(const request_head& asked, service given) {
  auto answered = asked;
  api_versions_response answer;
  if (!asked.served) {
    answered.version = 0;
    answer.error_code = static_cast<std::int16_t>(error_code::unsupported_version);
  }
  for (const auto& each : served) {
    if (!is_offered(each.key, given))
      continue;
    // librdkafka before 2.11.1 looks for the first versions of Produce, and without them sends what
    // should be compressed as it is. It never uses them, and they are refused.
    const bool produces = each.key == produce_request::api.key;
    const auto oldest = produces ? std::int16_t{0} : each.oldest;
    const auto newest =
        produces && given != service::all ? newest_produce_without_joins : each.newest;
    answer.api_keys.push_back({.api_key = each.key, .min_version = oldest, .max_version = newest});
  }
  if (given == service::all)
    add_features(answer, answered.version);
  return response_frame(answered, answer);
}

} // namespace lance::wire::kafka
