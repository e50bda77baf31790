#include "wire/mirror_rows.hpp"

#include <algorithm>

#include "wire/control.hpp"
#include "wire/topic_names.hpp"

namespace lance::wire {

namespace {

constexpr std::string_view topic_uuid_letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::size_t topic_uuid_text_bytes = 22;

// After a mismatch only the latest star takes one more character, which bounds the time.
bool fits_mirror_pattern(std::string_view pattern, std::string_view name) noexcept {
  constexpr auto none = std::string_view::npos;
  std::size_t at = 0;
  std::size_t star = none;
  std::size_t star_end = 0;
  for (std::size_t read = 0; read < name.size();) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      star_end = read;
    } else if (at < pattern.size() && pattern[at] == name[read]) {
      ++at;
      ++read;
    } else if (star != none) {
      at = star + 1;
      read = ++star_end;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == none;
}

// Returns the length of the first character, or 0 if it is a control character or no UTF-8.
std::size_t printable_character_bytes(std::string_view text) noexcept {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80)
    return first >= 0x20 && first != 0x7f ? 1 : 0;
  const std::size_t bytes = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (text.size() < bytes || !is_utf8(as_bytes(text.substr(0, bytes))))
    return 0;
  return first == 0xc2 && static_cast<unsigned char>(text[1]) < 0xa0 ? 0 : bytes;
}

} // namespace

bool valid_mirror_name(std::string_view name) noexcept {
  return !name.empty() && name.size() <= mirror_name_bytes_max &&
         name.find_first_not_of(topic_uuid_letters) == std::string_view::npos;
}

bool matches_patterns(std::span<const std::string> patterns, std::string_view name) noexcept {
  bool selected = false;
  for (const std::string_view each : patterns) {
    if (!each.starts_with('!'))
      selected = selected || fits_mirror_pattern(each, name);
    else if (fits_mirror_pattern(each.substr(1), name))
      return false;
  }
  return selected;
}

bool is_broker_topic(std::string_view name) noexcept {
  return is_reserved_topic_name(name) || name == "__remote_log_metadata" ||
         name == "0"; // Each LANCE has its own default topic.
}

std::string topic_uuid_text(const std::array<std::byte, 16>& id) {
  std::string text;
  if (id == std::array<std::byte, 16>{})
    return text;
  std::uint32_t bits = 0;
  unsigned count = 0;
  for (const auto each : id) {
    bits = bits << 8U | std::to_integer<std::uint32_t>(each);
    for (count += 8; count >= 6; count -= 6)
      text += topic_uuid_letters[bits >> (count - 6) & 63U];
  }
  return text + topic_uuid_letters[bits << (6 - count) & 63U];
}

std::optional<std::array<std::byte, 16>> parse_topic_uuid(std::string_view text) {
  if (text.size() != topic_uuid_text_bytes)
    return std::nullopt;
  std::array<std::byte, 16> id{};
  std::uint32_t bits = 0;
  unsigned count = 0;
  std::size_t filled = 0;
  for (const char each : text) {
    const auto value = topic_uuid_letters.find(each);
    if (value == std::string_view::npos)
      return std::nullopt;
    bits = bits << 6U | static_cast<std::uint32_t>(value);
    count += 6;
    if (count >= 8) {
      count -= 8;
      id[filled++] = static_cast<std::byte>(bits >> count & 0xffU);
    }
  }
  if (topic_uuid_text(id) != text) // The id is 0, or the last character has spare bits.
    return std::nullopt;
  return id;
}

std::string mirror_text(std::string_view text, std::size_t bytes_max) {
  std::string plain;
  while (!text.empty()) {
    const auto bytes = printable_character_bytes(text);
    const auto character = bytes == 0 ? std::string_view{"?"} : text.substr(0, bytes);
    if (plain.size() + character.size() > bytes_max)
      break;
    plain += character;
    text.remove_prefix(character.size());
  }
  return plain;
}

// A link that is about to be created has no name here, and its options are those of that command.
std::string mirror_remedy(mirror_cause cause, std::string_view link, std::string_view topic) {
  const auto name = link.empty() ? std::string{"LINK"} : std::string{link};
  const auto call_of = [&](const char* verb) {
    return "lnc mirror " + std::string{verb} + " " + name + " " +
           std::string{topic.empty() ? "TOPIC" : topic};
  };
  const auto option = [&](const char* words) {
    return link.empty() ? std::string{words} : "lnc mirror set " + name + " " + words;
  };
  auto copy_or_keep = "copy the topic again with " + call_of("recopy") +
                      ", which deletes its records here, or keep them with " + call_of("failover");
  switch (cause) {
  case mirror_cause::none:
    break;
  case mirror_cause::unreachable: // Without a topic there may be nothing left to take over.
    return "check that each node reaches the source's brokers; change the addresses with " +
           option("--from HOST:PORT") +
           (link.empty() || topic.empty() ? ""
                                          : ". If the source is lost, run " + call_of("failover"));
  case mirror_cause::login_refused:
    return "correct user, password, mechanism or certificate in the link's file in "
           "mirror.credentials_dir on each node; the next connection reads it";
  case mirror_cause::not_authorized:
    return "grant the link's user the missing right at the source; lnc mirror create with "
           "--dry-run names all that it needs";
  case mirror_cause::bad_credentials:
    return "put a valid file NAME.toml or NAME.properties into mirror.credentials_dir on each "
           "node, or name another "
           "one with " +
           option("--credentials NAME");
  case mirror_cause::address_refused:
    return "add the source's brokers to mirror.targets on each node";
  case mirror_cause::throttled:
    return "raise the quota of the link's user at the source, or lower the rate with " +
           option("--rate");
  case mirror_cause::disk_full:
    return "free disk space, or add a node; the copy resumes below disk.warn";
  case mirror_cause::other_cluster:
    return "name brokers of the link's source with " + option("--from HOST:PORT");
  case mirror_cause::not_listed:
    return "check that the source has the topic, and that the link's user may describe it. If it "
           "was deleted there, keep the copy with " +
           call_of("failover");
  case mirror_cause::truncated:
    return "this cluster may have the only copy of the last records, so save them with lnc "
           "consume first; then " +
           copy_or_keep;
  case mirror_cause::recreated:
    return copy_or_keep;
  case mirror_cause::compaction_overtook:
    return "raise delete.retention.ms at the source above the time that a whole copy takes; then " +
           copy_or_keep;
  case mirror_cause::bad_answer:
    if (topic.empty())
      return "check that the addresses are ports for Kafka's clients, and that the credentials ask "
             "for TLS if these ports do; change the addresses with " +
             option("--from HOST:PORT");
    [[fallthrough]];
  case mirror_cause::corrupt_batch:
    return "check the partition at the source; then " + copy_or_keep;
  case mirror_cause::batch_too_large:
  case mirror_cause::old_format:
    return "wait until the source has deleted the batch, which a compacted topic does only after "
           "its keys were written again; then " +
           copy_or_keep;
  case mirror_cause::too_many_partitions:
    return "a topic has at most 1,024 partitions: leave it out with a pattern that begins with ! "
           "in " +
           option("--topics");
  case mirror_cause::name_exists:
    return "delete the topic of this cluster with lnc topic delete, or leave the name out with a "
           "pattern that begins with ! in " +
           option("--topics");
  case mirror_cause::still_written:
    return "move these producers to this cluster, or stop them; " + call_of("cutover") +
           " --force makes them fail at the source";
  case mirror_cause::no_fence:
    return "let the link's user create ACLs at the source, or stop all producers there and run " +
           call_of("cutover") + " --fence none";
  case mirror_cause::open_transactions:
    return "wait until the transactions have ended, and stop a Flink job with a savepoint first; "
           "or abort them with " +
           call_of("cutover") + " --abort-transactions ID";
  case mirror_cause::needs_renumber:
    return "run " + call_of("return") + " --renumber, which changes offsets";
  case mirror_cause::refused_by_source:
    return "remove the cause at the source, and repeat the command";
  case mirror_cause::timed_out:
    return "see what the topic waits for with lnc mirror status " + name +
           " --partitions, and repeat the command with a longer --timeout";
  case mirror_cause::local_failure:
    return "check this cluster with lnc cluster status, and repeat the command if one has failed";
  }
  return {};
}

} // namespace lance::wire
