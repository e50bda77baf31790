#include "cluster/remote/state_object.hpp"

#include <algorithm>
#include <charconv>

#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster::remote {

namespace {

constexpr std::string_view state_magic = "LNCSTATE";
constexpr std::uint32_t state_version = 1;
constexpr std::string_view group_states_name = "__groups-";

struct state_head {
  std::uint32_t version = state_version;
  state_key key{};
  std::uint64_t wall_ms = 0;
  static constexpr void layout(auto& self, auto& io) {
    io.mark(state_magic);
    io.all(self.version, self.key.cluster, self.key.log, self.key.epoch, self.key.position,
           self.wall_ms);
  }
};

std::string_view take_state_part(std::string_view& rest, char separator) {
  const auto part = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), part.size() + 1));
  return part;
}

template <class Number>
Number state_number(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

} // namespace

std::string folder_of_states(const uuid& cluster) {
  return std::string{states_folder} + lance::to_text(cluster) + '/';
}

std::string folder_of_states(const uuid& cluster, log_id log) {
  if (log == meta_state_log)
    return folder_of_states(cluster) + "__meta/";
  return folder_of_states(cluster) + std::string{group_states_name} +
         std::to_string(log.value - internal_logs) + '/';
}

std::string text_of(const state_key& key) {
  return folder_of_states(key.cluster, key.log) + storage::layout::number_text(key.epoch) + '-' +
         storage::layout::number_text(key.position.value);
}

std::optional<state_key> parse_state_key(std::string_view text) {
  auto rest = text.substr(std::min(text.size(), states_folder.size()));
  state_key key{uuid_of(take_state_part(rest, '/')).value_or(uuid{}), meta_state_log};
  if (const auto name = take_state_part(rest, '/'); name.starts_with(group_states_name))
    key.log.value =
        internal_logs + state_number<std::uint16_t>(name.substr(group_states_name.size()));
  key.epoch = state_number<std::uint64_t>(take_state_part(rest, '-'));
  key.position.value = state_number<std::uint64_t>(rest);
  return text_of(key) == text ? std::optional{key} : std::nullopt;
}

std::vector<std::byte> encode(const state_object& state) {
  auto bytes = wire::to_bytes(state_head{state_version, state.key, state.wall_ms});
  for (const auto& entry : state.entries) {
    wire::append_bytes(bytes, static_cast<std::uint32_t>(entry.size()));
    bytes.insert(bytes.end(), entry.begin(), entry.end());
  }
  wire::append_bytes(bytes, wire::castagnoli(bytes));
  return bytes;
}

result<state_object> decode_state(byte_view bytes, const state_key& key) {
  const auto content = wire::without_sum(bytes);
  if (!content)
    return fail(errc::corrupt);
  const auto head = wire::from_front<state_head>(*content);
  if (head && head->version > state_version)
    return fail(errc::unsupported);
  if (!head || head->version != state_version || head->key != key)
    return fail(errc::corrupt);
  state_object state{key, head->wall_ms};
  for (auto rest = content->subspan(wire::size_in_bytes(*head)); !rest.empty();) {
    const auto length = wire::from_front<std::uint32_t>(rest).value_or(0);
    if (length < entry_head_bytes || length > rest.size() - sizeof length)
      return fail(errc::corrupt);
    const auto entry = rest.subspan(sizeof length, length);
    state.entries.emplace_back(entry.begin(), entry.end());
    rest = rest.subspan(sizeof length + length);
  }
  return state;
}

} // namespace lance::cluster::remote
