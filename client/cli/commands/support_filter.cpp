#include "client/cli/commands/support_filter.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/cli/output/json_text.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client::cli {

namespace {

// Texts that say where a node listens and stores, or that are one of a few words.
constexpr std::array<std::string_view, 33> plain_settings{
    "node.data_dir",     "node.ready_file",     "network.bind",
    "network.peer_bind", "network.advertised",  "network.nic_pci_addr",
    "http.bind",         "metrics.bind",        "io.backend",
    "lanes.idle",        "lanes.cpus",          "replication.mode",
    "replication.peers", "durability.level",    "tls.min_version",
    "cluster.id",        "cluster.rack",        "log.level",
    "log.format",        "kafka.bind",          "kafka.alone",
    "auth.principals",   "remote.url",          "remote.endpoint",
    "remote.region",     "remote.credentials",  "remote.server_side_encryption",
    "auth.authorizer",   "listener.bind",       "listener.advertised",
    "listener.protocol", "listener.mechanisms", "listener.client_auth"};

// The support file shows the values of these keys of [[auth.issuer]], which hold no secret.
constexpr std::array<std::string_view, 5> plain_issuer_keys{"audience", "audience_claim",
                                                            "groups_claim", "prefix", "user_claim"};

// Fields that the node fills itself: ids, names of topics and nodes, paths, words and sentences of
// its own source.
constexpr std::array<std::string_view, 99> plain_fields{"address",
                                                        "auth",
                                                        "backend",
                                                        "batch",
                                                        "batches_walked",
                                                        "buffers_mib",
                                                        "by_s",
                                                        "bytes",
                                                        "bytes_held",
                                                        "cause",
                                                        "cert",
                                                        "cluster",
                                                        "command",
                                                        "connections",
                                                        "coordinator",
                                                        "count",
                                                        "cpus",
                                                        "damaged",
                                                        "data_dir",
                                                        "depth",
                                                        "directory",
                                                        "durable_next",
                                                        "effect",
                                                        "end",
                                                        "end_record",
                                                        "ends_in_s",
                                                        "entries",
                                                        "errno",
                                                        "error",
                                                        "errors",
                                                        "file",
                                                        "first",
                                                        "first_record",
                                                        "formats",
                                                        "free_bytes",
                                                        "free_bytes_before",
                                                        "fused",
                                                        "generation",
                                                        "group",
                                                        "history",
                                                        "http",
                                                        "identity",
                                                        "in_time",
                                                        "indexes_rebuilt",
                                                        "kafka",
                                                        "key",
                                                        "known_lost",
                                                        "lane",
                                                        "lanes",
                                                        "leader",
                                                        "link",
                                                        "log",
                                                        "log_level",
                                                        "logs",
                                                        "logs_here",
                                                        "logs_to_recover",
                                                        "lost_batches",
                                                        "lwp",
                                                        "meaning",
                                                        "member",
                                                        "metrics",
                                                        "name",
                                                        "next_batch",
                                                        "node",
                                                        "nodes_expected",
                                                        "object",
                                                        "off_s",
                                                        "offset",
                                                        "outcome",
                                                        "path",
                                                        "peer",
                                                        "position",
                                                        "quarantine",
                                                        "quarantined_bytes",
                                                        "remedy",
                                                        "rows",
                                                        "rules",
                                                        "second",
                                                        "seconds",
                                                        "segment",
                                                        "segments",
                                                        "shards",
                                                        "signal",
                                                        "standing",
                                                        "start",
                                                        "state",
                                                        "step",
                                                        "suppressed",
                                                        "tee",
                                                        "term",
                                                        "tls",
                                                        "tokens",
                                                        "topic",
                                                        "total_bytes",
                                                        "uuid",
                                                        "version",
                                                        "wait_ms",
                                                        "waiting_ms",
                                                        "what"};

// Events whose reason is a sentence of the node or the system, without the text of a file.
constexpr std::array<std::string_view, 20> plain_reasons{"certificate_out_of_date",
                                                         "certificates_not_reloaded",
                                                         "data_directory_lost",
                                                         "io_uring_not_used",
                                                         "issuer_keys_not_fetched",
                                                         "log_fenced",
                                                         "log_still_fenced",
                                                         "peer_certificate_not_read",
                                                         "peer_certificate_rejected",
                                                         "peer_disconnected",
                                                         "peer_not_reached",
                                                         "peer_refused",
                                                         "refused_by_peer",
                                                         "remote_read_failed",
                                                         "remote_request_failed",
                                                         "replica_reset",
                                                         "replica_unusable",
                                                         "tee_records_missed",
                                                         "tls_refused",
                                                         "tls_handshake_failed"};

template <class List>
bool has(const List& list, std::string_view word) {
  return std::ranges::find(list, word) != list.end();
}

bool is_word(std::string_view text) {
  return !text.empty() && text.size() <= 40 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
  });
}

bool is_number(std::string_view text) {
  return text == "true" || text == "false" ||
         (!text.empty() && text.find_first_not_of("0123456789.-") == std::string_view::npos);
}

template <class Visit>
void each_line(std::string_view text, Visit visit) {
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    auto line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r'))
      line.remove_suffix(1);
    visit(line);
  }
}

constexpr std::string_view issuer_table = "[[auth.issuer]]";

// An issuer's keys come only from the file, so their lines name no origin.
std::string harmless_issuer_key(std::string_view line) {
  const auto sign = line.find(" = ");
  if (sign == std::string_view::npos || !is_word(line.substr(0, sign)))
    return {};
  const auto value = line.substr(sign + 3);
  const bool plain = is_number(value) || value == "\"\"" || value == "{}" ||
                     has(plain_issuer_keys, line.substr(0, sign));
  return std::string{line.substr(0, sign + 3)} +
         (plain ? without_secrets(value) : std::string{withheld}) + '\n';
}

// --- events --------------------------------------------------------------------------------------

struct event_field {
  std::string name;
  std::string value; ///< as it stands in the line, with quotes and escapes
};

// `time=... level=info event=listening lwp="..."`. Nothing: it has another form.
std::optional<std::vector<event_field>> fields_of(std::string_view line) {
  std::vector<event_field> fields;
  while (!line.empty()) {
    const auto sign = line.find('=');
    if (sign == std::string_view::npos || !is_word(line.substr(0, sign)))
      return std::nullopt;
    const std::string name{line.substr(0, sign)};
    line.remove_prefix(sign + 1);
    std::size_t end = 0;
    if (line.starts_with('"')) {
      for (end = 1; end < line.size() && line[end] != '"'; ++end)
        end += line[end] == '\\' ? 1 : 0;
      if (end++ >= line.size())
        return std::nullopt;
    } else {
      end = std::min(line.find(' '), line.size());
    }
    fields.push_back({name, std::string{line.substr(0, end)}});
    line.remove_prefix(end);
    if (line.starts_with(' '))
      line.remove_prefix(1);
    else if (!line.empty())
      return std::nullopt;
  }
  return fields;
}

std::string harmless_value(std::string_view event, std::string_view name, std::string_view value) {
  const bool plain = has(plain_fields, name) || (name == "reason" && has(plain_reasons, event)) ||
                     // States and levels; elsewhere these are settings and addresses.
                     ((name == "from" || name == "to") && event != "setting_changed" &&
                      (is_word(value) || is_number(value)));
  return plain ? without_secrets(value) : std::string{withheld};
}

std::optional<std::string> harmless_text_event(std::string_view line) {
  const auto fields = fields_of(line);
  if (!fields || fields->size() < 3 || (*fields)[0].name != "time" ||
      (*fields)[1].name != "level" || (*fields)[2].name != "event" || !is_word((*fields)[2].value))
    return std::nullopt;
  const auto& event = (*fields)[2].value;
  std::string kept;
  for (std::size_t at = 0; at < fields->size(); ++at) {
    const auto& [name, value] = (*fields)[at];
    kept += (at == 0 ? "" : " ") + name + "=" +
            (at < 3 ? without_secrets(value) : harmless_value(event, name, value));
  }
  return kept;
}

std::optional<std::string> harmless_json_event(std::string_view line) {
  const auto object = nlohmann::ordered_json::parse(line, nullptr, false);
  if (!object.is_object() || !object.contains("event") || !object["event"].is_string() ||
      !is_word(object["event"].get_ref<const std::string&>()))
    return std::nullopt;
  const auto event = object["event"].get<std::string>();
  nlohmann::ordered_json kept;
  for (const auto& [name, value] : object.items()) {
    const bool own = name == "time" || name == "level" || name == "event";
    if (!is_word(name) || value.is_structured())
      continue;
    const auto text = value.is_string() ? value.get<std::string>() : value.dump();
    const auto harmless = own ? without_secrets(text) : harmless_value(event, name, text);
    kept[name] = harmless == text ? value : nlohmann::ordered_json(harmless);
  }
  return json_text(kept);
}

// `storage/log/reader.cpp:42: assertion failed: at < end (values 3, 2)`: the source's own text.
bool is_assertion(std::string_view line) {
  const auto at = line.find(": assertion failed: ");
  return at != std::string_view::npos && line.substr(0, at).find(' ') == std::string_view::npos &&
         line.substr(0, at).find(".cpp:") != std::string_view::npos;
}

// --- secrets by their look -----------------------------------------------------------------------

bool is_uuid(std::string_view word) {
  return word.size() == 36 && word[8] == '-' && word[13] == '-' && word[18] == '-' &&
         word.find_first_not_of("0123456789abcdef-") == std::string_view::npos;
}

// Tokens of LANCE have 43 characters of base64; hashes and keys of others are of this kind.
bool looks_secret(std::string_view word) {
  constexpr std::size_t shortest = 32;
  const auto any = [&](auto is) {
    return std::ranges::any_of(word,
                               [&](char c) { return is(static_cast<unsigned char>(c)) != 0; });
  };
  return word.size() >= shortest && !is_uuid(word) &&
         any([](unsigned char c) { return std::isdigit(c); }) &&
         any([](unsigned char c) { return std::isalpha(c); });
}

} // namespace

std::string without_secrets(std::string_view text) {
  constexpr std::string_view word_characters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_+=";
  std::string kept;
  while (!text.empty()) {
    if (text.starts_with("://")) { // user:password@host
      const auto host_end = std::min(text.find_first_of("/ \"?#", 3), text.size());
      const auto at = text.substr(0, host_end).rfind('@');
      kept += "://";
      if (at != std::string_view::npos)
        kept.append(withheld) += '@';
      text.remove_prefix(at == std::string_view::npos ? 3 : at + 1);
      continue;
    }
    const auto size = std::min(text.find_first_not_of(word_characters), text.size());
    const auto word = text.substr(0, std::max<std::size_t>(size, 1));
    kept += size != 0 && looks_secret(word) ? withheld : word;
    text.remove_prefix(word.size());
  }
  return kept;
}

std::string harmless_settings(std::string_view printed) {
  std::string kept;
  std::string section;
  each_line(printed, [&](std::string_view line) {
    if (line.empty() || line.starts_with('#')) {
      kept += without_secrets(line) + "\n";
      return;
    }
    if (line.starts_with('[') && line.ends_with(']') && is_word(line.substr(1, line.size() - 2))) {
      section = line.substr(1, line.size() - 2);
      kept.append(line) += '\n';
      return;
    }
    if (line.starts_with("[listener.") && line.ends_with(']')) {
      section = "listener";
      kept += without_secrets(line) + '\n';
      return;
    }
    if (line == issuer_table) {
      section = line;
      kept.append(line) += '\n';
      return;
    }
    if (section == issuer_table) {
      kept += harmless_issuer_key(line);
      return;
    }
    const auto sign = line.find(" = ");
    const auto origin = line.rfind("  # ");
    if (sign == std::string_view::npos || origin == std::string_view::npos || origin < sign + 3 ||
        !is_word(line.substr(0, sign)))
      return;
    const auto value = line.substr(sign + 3, origin - sign - 3);
    const auto path = section + "." + std::string{line.substr(0, sign)};
    const bool plain =
        is_number(value) || value == "\"\"" || value == "[]" || has(plain_settings, path);
    kept.append(line.substr(0, sign + 3));
    kept += plain ? without_secrets(value) : std::string{withheld};
    kept += without_secrets(line.substr(origin)) + "\n";
  });
  return kept;
}

filtered_log harmless_events(std::string_view log) {
  filtered_log kept;
  each_line(log, [&](std::string_view line) {
    std::optional<std::string> event;
    if (const auto text = line.find("time="); text != std::string_view::npos)
      event = harmless_text_event(line.substr(text));
    if (const auto json = line.find("{\""); !event && json != std::string_view::npos)
      event = harmless_json_event(line.substr(json));
    if (!event && is_assertion(line))
      event = without_secrets(line);
    if (event)
      kept.lines += *event + "\n";
    else
      ++kept.left_out;
  });
  return kept;
}

std::string harmless_metrics(std::string_view text) {
  std::string kept;
  each_line(text, [&](std::string_view line) {
    auto name = line;
    for (const std::string_view head : {"# HELP ", "# TYPE "})
      if (line.starts_with(head))
        name = line.substr(head.size());
    if (name.starts_with("lance_") || name.starts_with("process_"))
      kept += without_secrets(line) + "\n";
  });
  return kept;
}

std::string harmless_findings(std::string_view report) {
  const auto object = nlohmann::json::parse(report, nullptr, false);
  if (!object.is_object() || !object.contains("checks") || !object["checks"].is_array())
    return {};
  std::string kept;
  for (const auto& check : object["checks"]) {
    const auto text = [&](const char* member) {
      const bool there = check.is_object() && check.contains(member) && check[member].is_string();
      return there ? check[member].get<std::string>() : std::string{};
    };
    const auto status = text("status");
    // An error in the configuration quotes it.
    const bool quotes = text("name") == "configuration" && status != "ok";
    kept += status + "  " + text("name") + ": " +
            (quotes ? "run: lance --check" : without_secrets(text("what"))) + "\n";
    if (!quotes && !text("fix").empty())
      kept += "      fix: " + without_secrets(text("fix")) + "\n";
  }
  return kept;
}

} // namespace lance::client::cli
