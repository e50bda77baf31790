#include "client/cli/backup/backup_state.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <type_traits>

#include <nlohmann/json.hpp>

#include "client/cli/backup/file_description.hpp"
#include "client/records/text.hpp"
#include "client/records/units.hpp"
#include "wire/checksum.hpp"
#include "wire/group_commands.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;

constexpr std::uint64_t newest_version = 3;

// A state has the lowest version that can hold it, so that released programs read most states.
// A state with a provisional file gets a version that released programs refuse. A released `lnc`
// would never read those offsets again, and so lose the transactions that commit later.
std::uint64_t version_of_state(const backup_state& state) noexcept {
  std::uint64_t version = 1;
  for (const auto& topic : state.topics)
    for (const auto& partition : topic.partitions) {
      if (std::ranges::any_of(partition.slices, &saved_slice::provisional))
        return newest_version;
      if (has_gaps(partition))
        version = 2;
    }
  return version;
}

std::uint32_t sum_of(std::string_view text) {
  return wire::checksum(wire::checksum_kind::castagnoli, as_bytes(text));
}

// --- writing -----------------------------------------------------------------------------------

void add_line(std::string& to, const json& object) {
  to += json_text(object);
  to += '\n';
}

class member_writer {
 public:
  template <class T>
  void operator()(const char* name, const T& value, const wire::member_rule& rule = {}) {
    if (!rule.sparse || value != T{})
      object_[name] = value_of(value);
  }
  /// Numbers that stand together.
  void row(const char* name, const auto&... numbers) {
    object_[name] = json::array({value_of(numbers)...});
  }
  void bytes(const char* name, const std::string& value) {
    std::string text;
    append_base64(text, as_bytes(value));
    (*this)(name, text, {.sparse = true});
  }

  template <class T>
  [[nodiscard]] static json value_of(const T& value) {
    if constexpr (std::is_same_v<T, wire::log_begin>) {
      return json::array({value.offset.value, value.record.value});
    } else if constexpr (std::is_same_v<T, wire::topic_policy>) {
      return json_of<json>(value);
    } else if constexpr (wire::worded<T>) {
      return to_text(value);
    } else if constexpr (wire::laid_out<T>) {
      member_writer io;
      T::layout(value, io);
      return std::move(io.object_);
    } else if constexpr (requires { value.value; }) {
      return value.value;
    } else {
      return value;
    }
  }
  template <class T>
  [[nodiscard]] static json value_of(const std::optional<T>& value) {
    return value_of(*value); // sparse: it is there
  }
  template <class T>
  [[nodiscard]] static json value_of(const std::vector<T>& list) {
    auto array = json::array();
    for (const auto& each : list)
      array.push_back(value_of(each));
    return array;
  }

 private:
  json object_ = json::object();
};

// --- what does not fit -------------------------------------------------------------------------

bool at_or_before(const wire::log_begin& a, const wire::log_begin& b) {
  return a.offset <= b.offset && a.record <= b.record;
}

bool sound(const saved_slice& slice) {
  const auto& last = slice.last.entry;
  return slice.start.offset < slice.end.offset && slice.start.record <= slice.end.record &&
         slice.start.offset <= last.offset &&
         (last.sparse ? slice.compacted_bytes && last.offset < slice.end.offset
                      : last.payload_length == slice.end.offset.value - last.offset.value) &&
         last.record_count == slice.end.record.value - last.first_record.value;
}

bool sound(const saved_partition& partition) {
  const auto& slices = partition.slices;
  if (partition.missed_from && !at_or_before(*partition.missed_from, partition.start))
    return false;
  if (partition.deleted_before && (*partition.deleted_before <= partition.start.record ||
                                   *partition.deleted_before > partition.end.record))
    return false;
  if (!at_or_before(partition.start, partition.end) ||
      !std::ranges::all_of(slices, [](auto& each) { return sound(each); }))
    return false;
  if (slices.empty())
    return partition.start == partition.end;
  for (std::size_t at = 1; at < slices.size(); ++at)
    if (slices[at].start != slices[at - 1].end)
      return false;
  return at_or_before(slices.front().start, partition.start) && slices.back().end == partition.end;
}

// The first member that does not fit together with the others; null: they all do.
const char* flaw_of(const auto&) {
  return nullptr;
}
const char* flaw_of(const saved_slice& slice) {
  if (slice.last.entry.payload_length > wire::payload_bytes_max)
    return "last";
  if (slice.last.entry.record_batch && !slice.record_batches)
    return "record_batches";
  return slice.longest > wire::payload_bytes_max ? "longest" : nullptr;
}
const char* flaw_of(const saved_partition& partition) {
  return sound(partition) ? nullptr : "files";
}
const char* flaw_of(const saved_topic& topic) {
  const bool is_default = topic.name == "0" && topic.id == topic_id{};
  if (!is_default && (!wire::valid_topic_name(topic.name) || topic.id == topic_id{}))
    return "topic";
  const bool possible =
      !topic.partitions.empty() && topic.partitions.size() <= wire::topic_partitions_max;
  return possible ? nullptr : "partitions";
}
const char* flaw_of(const saved_position& position) {
  return position.record && position.record->value > wire::log_begin_max ? "record" : nullptr;
}
const char* flaw_of(const wire::acl& entry) {
  return why_invalid(entry).empty() ? nullptr : "acl";
}
const char* flaw_of(const saved_group& group) {
  const bool in_bounds = std::ranges::all_of(wire::known_group_settings, [&](const auto& each) {
    const auto ms = group.config.*each.value;
    return ms == 0 || (ms >= each.least && ms <= each.most);
  });
  return wire::valid_group_name(group.name) && in_bounds ? nullptr : "group";
}

// --- reading -----------------------------------------------------------------------------------

// The first member that is missing or wrong is remembered.
class member_reader {
 public:
  explicit member_reader(const json& object) : object_(object) {
    demand(object.is_object(), "line");
  }

  template <class T>
  void operator()(const char* name, T& to, const wire::member_rule& rule = {}) {
    const auto* found = find(name);
    if (found != nullptr || !rule.sparse)
      demand(found != nullptr && read(*found, to), name);
  }
  void row(const char* name, auto&... numbers) {
    const auto* found = find(name);
    bool good = found != nullptr && found->is_array() && found->size() == sizeof...(numbers);
    std::size_t at = 0;
    ((good = good && read((*found)[at++], numbers)), ...);
    demand(good, name);
  }
  void bytes(const char* name, std::string& to) {
    std::string text;
    (*this)(name, text, {.sparse = true});
    const auto bytes = parse_base64(text);
    demand(bytes.has_value(), name);
    if (bytes)
      to = as_text(*bytes);
  }

  template <class T>
  [[nodiscard]] bool read(const json& from, T& to) {
    if constexpr (std::is_integral_v<T>) {
      if (!from.is_number_unsigned() || from.get<std::uint64_t>() > std::numeric_limits<T>::max())
        return false;
      to = static_cast<T>(from.get<std::uint64_t>());
      return true;
    } else if constexpr (wire::worded<T>) {
      const auto word =
          from.is_string() ? wire::parse_word<T>(from.get<std::string>()) : std::nullopt;
      to = word.value_or(T{});
      return word.has_value();
    } else if constexpr (requires { to.value; }) {
      return read(from, to.value);
    } else {
      member_reader inner{from};
      if (inner.problem_.empty())
        T::layout(to, inner);
      if (const auto* flaw = flaw_of(to); flaw != nullptr)
        inner.demand(false, flaw);
      demand(inner.problem_.empty(), inner.problem_);
      return inner.problem_.empty();
    }
  }
  [[nodiscard]] bool read(const json& from, bool& to) {
    if (from.is_boolean())
      to = from.get<bool>();
    return from.is_boolean();
  }
  [[nodiscard]] bool read(const json& from, std::string& to) {
    if (from.is_string())
      to = from.get<std::string>();
    return from.is_string();
  }
  [[nodiscard]] bool read(const json& from, wire::log_begin& to) {
    return from.is_array() && from.size() == 2 && read(from[0], to.offset) &&
           read(from[1], to.record) && to.offset.value <= wire::log_begin_max &&
           to.record.value <= wire::log_begin_max;
  }
  [[nodiscard]] bool read(const json& from, wire::topic_policy& to) {
    const auto policy = policy_from(from);
    to = policy.value_or(wire::topic_policy{});
    return policy.has_value();
  }
  template <class T>
  [[nodiscard]] bool read(const json& from, std::optional<T>& to) {
    return read(from, to.emplace());
  }
  template <class T>
  [[nodiscard]] bool read(const json& from, std::vector<T>& to) {
    return from.is_array() && std::ranges::all_of(from, [&](const json& each) {
             return read(each, to.emplace_back());
           });
  }

  [[nodiscard]] const json* find(const char* name) const {
    if (!object_.is_object())
      return nullptr;
    const auto found = object_.find(name);
    return found == object_.end() ? nullptr : &*found;
  }
  void demand(bool good, const std::string& what) {
    if (!good && problem_.empty())
      problem_ = what;
  }
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  const json& object_;
  std::string problem_;
};

// Lines between the first and the last one.
class state_reader {
 public:
  explicit state_reader(backup_state& to) : to_(to) {}

  // What is wrong with the line; empty: nothing.
  std::string take(std::string_view line) {
    const auto object = json::parse(line, nullptr, false);
    if (!object.is_object())
      return "it is not a JSON object";
    member_reader from{object};
    if (from.find("topic") != nullptr && from.find("partitions") != nullptr) {
      auto& topic = to_.topics.emplace_back();
      if (from.read(object, topic))
        from.demand(ids_.insert(topic.id).second &&
                        at_.emplace(topic.name, to_.topics.size() - 1).second,
                    "topic");
    } else if (from.find("group") != nullptr) {
      auto& group = to_.groups.emplace_back();
      if (from.read(object, group))
        from.demand(std::ranges::all_of(group.positions, [this](auto& each) { return lies(each); }),
                    "positions");
    } else if (const auto* token = from.find("token")) {
      from.demand(from.read(*token, to_.access.tokens.emplace_back()), "token");
    } else if (const auto* rule = from.find("rule")) {
      from.demand(from.read(*rule, to_.access.rules.emplace_back()), "rule");
    } else if (const auto* acl = from.find("acl")) {
      from.demand(from.read(*acl, to_.access.acls.emplace_back()), "acl");
    } else if (const auto* quota = from.find("quota")) {
      from.demand(from.read(*quota, to_.access.quotas.emplace_back()), "quota");
    } else if (const auto* tee = from.find("tee")) {
      const auto text = json_text(*tee);
      auto decoded = wire::decode_tee(as_bytes(text));
      from.demand(decoded.has_value(), "tee");
      if (decoded)
        to_.tees.push_back(std::move(*decoded));
    } else {
      return "its kind is unknown";
    }
    return from.problem().empty() ? std::string{} : "'" + from.problem() + "' is missing or wrong";
  }

 private:
  bool lies(const saved_position& position) const {
    const auto at = at_.find(position.topic);
    if (at == at_.end())
      return false;
    const auto& partitions = to_.topics[at->second].partitions;
    return position.partition < partitions.size() &&
           position.offset <= partitions[position.partition].end.offset;
  }

  backup_state& to_;
  std::set<topic_id> ids_;
  std::map<std::string, std::size_t> at_; ///< topics by name
};

tl::unexpected<parse_problem> damaged(std::string what) {
  return tl::unexpected{parse_problem{false, std::move(what)}};
}

} // namespace

std::string encode(const backup_state& state) {
  std::string text;
  json first{{"lance_backup", version_of_state(state)},
             {"time", state.time_s},
             {"cluster", state.cluster}};
  if (state.run > 0)
    first["run"] = state.run;
  if (state.access.missing_groups != wire::missing_groups_policy{})
    first["missing_groups"] = member_writer::value_of(state.access.missing_groups);
  add_line(text, first);
  for (const auto& topic : state.topics)
    add_line(text, member_writer::value_of(topic));
  for (const auto& group : state.groups)
    add_line(text, member_writer::value_of(group));
  for (const auto& token : state.access.tokens) {
    json row{{"name", token.name}, {"created", token.created_s}, {"expires", token.expires_s}};
    if (token.password_256 != 0)
      row["password_sha256_iterations"] = token.password_256;
    if (token.password_512 != 0)
      row["password_sha512_iterations"] = token.password_512;
    add_line(text, {{"token", row}});
  }
  for (const auto& rule : state.access.rules)
    add_line(text, {{"rule", member_writer::value_of(rule)}});
  for (const auto& acl : state.access.acls)
    add_line(text, {{"acl", member_writer::value_of(acl)}});
  for (const auto& quota : state.access.quotas)
    add_line(text, {{"quota", member_writer::value_of(quota)}});
  for (const auto& tee : state.tees)
    add_line(text, {{"tee", json::parse(wire::encode(tee))}});
  const auto sum = sum_of(text);
  add_line(text, {{"crc32c", sum}});
  return text;
}

std::uint64_t run_in(std::string_view first_line) {
  const auto head = json::parse(first_line, nullptr, false);
  std::uint64_t run = 0;
  member_reader{head}("run", run, {.sparse = true});
  return run;
}

tl::expected<backup_state, parse_problem> parse_backup_state(std::string_view text) {
  const auto first_end = text.find('\n');
  const auto head = json::parse(text.substr(0, first_end), nullptr, false);
  if (first_end == std::string_view::npos || !head.is_object() || !head.contains("lance_backup"))
    return damaged("it is not a state of a backup");
  member_reader first{head};
  std::uint64_t version = 0;
  first("lance_backup", version);
  if (first.problem().empty() && version > newest_version)
    return tl::unexpected{parse_problem{true, "it has version " + std::to_string(version) +
                                                  ", which a newer lnc wrote"}};
  // The last line says whether all before it is there, and as it was.
  const auto last_begin = text.size() < 2 ? 0 : text.rfind('\n', text.size() - 2) + 1;
  const auto tail = json::parse(text.substr(last_begin), nullptr, false);
  if (text.back() != '\n' || last_begin <= first_end || !tail.is_object() ||
      !tail.contains("crc32c") || !tail["crc32c"].is_number_unsigned())
    return damaged("its end is missing");
  if (tail["crc32c"].get<std::uint64_t>() != sum_of(text.substr(0, last_begin)))
    return damaged("its checksum is wrong");
  backup_state state;
  first("time", state.time_s);
  first("cluster", state.cluster);
  first("missing_groups", state.access.missing_groups, {.sparse = true});
  state.run = run_in(text.substr(0, first_end));
  if (!first.problem().empty())
    return damaged("line 1: '" + first.problem() + "' is missing or wrong");
  state_reader reader{state};
  std::size_t number = 1;
  for (auto at = first_end + 1; at < last_begin;) {
    const auto end = text.find('\n', at);
    ++number;
    if (const auto problem = reader.take(text.substr(at, end - at)); !problem.empty())
      return damaged("line " + std::to_string(number) + ": " + problem);
    at = end + 1;
  }
  return state;
}

bool has_gaps(const saved_partition& partition) noexcept {
  return std::ranges::any_of(
      partition.slices, [](const saved_slice& slice) { return slice.compacted_bytes.has_value(); });
}

std::uint64_t bytes_of(const saved_slice& slice) noexcept {
  return slice.compacted_bytes.value_or(slice.end.offset.value - slice.start.offset.value);
}

std::uint64_t bytes_of(const saved_partition& partition) noexcept {
  if (!has_gaps(partition))
    return partition.end.offset.value - partition.start.offset.value;
  std::uint64_t bytes = 0;
  for (const auto& slice : partition.slices)
    bytes += bytes_of(slice);
  return bytes;
}

std::uint64_t records_of(const saved_partition& partition) noexcept {
  const auto first = partition.deleted_before.value_or(partition.start.record);
  auto records = partition.end.record.value - first.value;
  for (const auto& slice : partition.slices) {
    // The placeholders of a file that retention has cut may lie before the start.
    const auto start = partition.start.record;
    const auto cut = start.value - std::min(start, slice.start.record).value;
    records -= std::min(records, slice.placeholders - std::min(slice.placeholders, cut));
  }
  return records;
}

std::vector<passed_over> passed_over_in(const backup_state& state) {
  std::vector<passed_over> all;
  for (const auto& topic : state.topics)
    for (std::uint32_t at = 0; at < topic.partitions.size(); ++at)
      if (const auto& each = topic.partitions[at]; each.missed_from)
        all.push_back({topic.name, at, each.missed_from->record,
                       each.start.record.value - each.missed_from->record.value,
                       "retention removed them before a backup had saved them"});
  return all;
}

transaction_doubts doubts_in(const backup_state& state) {
  std::map<std::uint64_t, std::string_view> topic_of_producer;
  for (const auto& topic : state.topics)
    for (const auto& partition : topic.partitions)
      for (const auto producer : partition.in_doubt)
        topic_of_producer.emplace(producer, topic.name);
  if (topic_of_producer.empty())
    return {};
  const auto& [producer, topic] = *topic_of_producer.begin();
  return {topic_of_producer.size(),
          "the state may lack " + show_count(topic_of_producer.size(), "committed transaction") +
              ", such as that of producer " + std::to_string(producer) + " in topic '" +
              std::string{topic} +
              "': its marker was late, or the backup had no right to describe its transactional "
              "id. A restored job could skip input"};
}

} // namespace lance::client::cli
