// The routes page through, search and download the records of a topic (docs/api/records.md).
#include <algorithm>
#include <array>

#include "actors/console/command_words.hpp"
#include "actors/console/parameters.hpp"
#include "actors/console/record_decoding.hpp"
#include "actors/console/refresh_time.hpp"
#include "client/consumer/record_scan.hpp"
#include "client/records/json_line.hpp"
#include "client/records/text.hpp"
#include "client/records/units.hpp"
#include "client/schemas/registry.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors::console {

namespace {

using start_kind = client::start_position::kind;

/// One request holds a worker and memory up to these bounds. One more record may exceed the bytes.
struct scan_bounds {
  std::uint64_t default_records;
  std::uint64_t records;
  std::uint64_t answer_bytes;
  std::uint64_t read_bytes;
  std::chrono::seconds time;
};
constexpr scan_bounds record_page_bounds{50, 500, 4 * MiB, 64 * MiB, std::chrono::seconds{1}};
constexpr scan_bounds download_bounds{10'000, 100'000, 16 * MiB, 256 * MiB,
                                      std::chrono::seconds{5}};
constexpr std::size_t shown_headers_max = 100;
/// One record of a download may take so much, in memory and as a line. The largest record of LWP
/// fits as base64.
constexpr std::size_t downloaded_record_bytes_max = 24 * MiB;
/// A partition that loses its leader during a request is left out after this time.
constexpr std::chrono::seconds scan_patience{3};

tl::unexpected<client::failure> payloads_are_hidden() {
  return client::refuse(errc::not_authorized,
                        "this console hides payloads, so records cannot be searched or downloaded");
}

// Text is cut between two characters, so that it stays text. For this, `bytes` has at least one
// byte more than `most` of a longer payload, whose whole length is `size`.
json payload_json(std::optional<byte_view> bytes, std::size_t size, std::size_t most, bool hidden) {
  if (!bytes)
    return nullptr;
  json shown{{"bytes", size}};
  if (hidden) {
    shown["hidden"] = true;
    return shown;
  }
  const auto front = bytes->first(std::min(bytes->size(), most));
  auto end = front.size();
  while (end > 0 && end < bytes->size() && front.size() - end < 3 &&
         ((*bytes)[end] & std::byte{0xc0}) == std::byte{0x80})
    --end;
  if (client::valid_utf8(front.first(end))) {
    shown["text"] = as_text(front.first(end));
  } else {
    std::string encoded;
    client::append_base64(encoded, front);
    shown["base64"] = std::move(encoded);
  }
  if (front.size() < size)
    shown["truncated"] = true;
  return shown;
}

json record_headers_json(const client::scan_match& match, std::size_t room) {
  auto rows = json::array();
  for (const auto& each : match.record.headers) {
    if (room == 0)
      break;
    const auto name = each.name.substr(0, room);
    const auto size = match.sizes.header_values.at(rows.size());
    room -= name.size();
    rows.push_back({{"name", name}, {"value", payload_json(each.value, size, room, false)}});
    room -= std::min(room, size);
  }
  return rows;
}

json record_json(const client::scan_match& match, std::size_t most, bool hidden) {
  const auto& one = match.record;
  json row{
      {"partition", match.partition},
      {"offset", one.offset.value},
      {"time_ms", one.record_time_ns.value_or(one.time_ns) / ms_in_ns},
      {"append_time_ms", one.time_ns / ms_in_ns},
      {"key", payload_json(one.key, match.sizes.key, most, hidden)},
      {"value", one.tombstone ? json{} : payload_json(one.value, match.sizes.value, most, hidden)},
      {"headers", record_headers_json(match, hidden ? 0 : most)},
      {"header_count", match.sizes.header_count}};
  add_decoded(row["key"], match.decoded.key, most);
  add_decoded(row["value"], match.decoded.value, most);
  if (one.number)
    row["record"] = one.number->value;
  return row;
}

client::scan_query scan_query_of(parameters& given, const scan_bounds& bounds) {
  const auto parse_from = [](std::string_view text) {
    return client::parse_start(text, runtime::real_clock{}.wall_ns());
  };
  const auto is_newest = [](std::string_view word) {
    return word == "newest" || word == "oldest" ? std::optional{word == "newest"} : std::nullopt;
  };
  client::scan_query query{.topic = given.topic("topic")};
  if (const auto partition = given.number("partition", 0, wire::topic_partitions_max - 1))
    query.partition = static_cast<std::uint32_t>(*partition);
  query.from = given.parsed("from", parse_from, "earliest, latest, record:N or @TIME")
                   .value_or(client::start_position{start_kind::latest});
  query.backward = given.parsed("order", is_newest, "newest or oldest")
                       .value_or(query.from.at == start_kind::latest);
  query.cursor = given.parsed("cursor", client::parse_cursor, "a cursor of an earlier answer");
  query.filter = {given.text("key"), given.text("contains").value_or("")};
  if (const auto key = given.parsed("key_base64", client::parse_base64, "base64"))
    query.filter.key = as_text(*key);
  query.limit = given.number("limit", 1, bounds.records).value_or(bounds.default_records);
  return query;
}

client::connection_options for_scan(client::connection_options node) {
  node.request_timeout = scan_patience;
  return node;
}

// The function `take` gets each match, and returns how many bytes it adds to the answer.
client::outcome<> run_scan(client::record_scan& scan, const scan_bounds& bounds,
                           const std::function<std::size_t(const client::scan_match&)>& take) {
  if (auto opened = scan.open(); !opened)
    return opened;
  const client::scan_budget budget{bounds.read_bytes, client::deadline::after(bounds.time)};
  for (std::uint64_t bytes = 0; bytes < bounds.answer_bytes;) {
    const auto match = scan.next(budget);
    if (!match)
      break;
    bytes += take(*match);
  }
  return {};
}

// A command line cannot hold every key, and `lnc` reads backward only from the end.
json consume_command_of(const request& asked, const client::scan_query& query, bool decodes) {
  if ((query.backward && query.from.at != start_kind::latest) ||
      !runtime::safe_to_paste(query.filter.key.value_or("") + " " + query.filter.contains))
    return nullptr;
  command_words words{"consume"};
  add_option(words, "--topic", query.topic);
  if (query.partition)
    add_option(words, "--partition", std::to_string(*query.partition));
  if (!query.backward)
    add_option(words, "--offset", asked.text("from").value_or("latest"));
  add_option(words, query.backward ? "--last" : "--count", std::to_string(query.limit));
  if (query.filter.key)
    add_option(words, "--key", *query.filter.key);
  if (!query.filter.contains.empty())
    add_option(words, "--contains", query.filter.contains);
  add_option(words, "--format", "full");
  if (decodes) {
    words.emplace_back("--decode");
    add_option(words, "--registry", asked.registry->options().url);
  }
  return asked.command(words);
}

json scan_state_json(client::record_scan& scan) {
  const auto distance = [](const client::scan_distance& of) {
    return json{{"records", of.records}, {"bytes", of.bytes}};
  };
  const auto cursor = scan.cursor();
  json state{{"order", cursor.backward ? "newest" : "oldest"},
             {"more", scan.remaining().bytes > 0},
             {"cursor", client::encode_cursor(cursor)},
             {"live_cursor", client::encode_cursor(scan.end_cursor())},
             {"scanned", distance(scan.scanned())},
             {"remaining", distance(scan.remaining())},
             {"refresh_ms", refresh_ms_for(cursor.places.size())},
             {"unavailable", json::array()}};
  for (const auto& each : scan.troubles())
    state["unavailable"].push_back({{"partition", each.partition}, {"reason", each.why.sentence}});
  if (const auto held = scan.uncommitted_records())
    state["uncommitted_records"] = *held;
  return state;
}

response get_records(const request& asked) {
  parameters given{asked};
  auto query = scan_query_of(given, record_page_bounds);
  const auto most = given.number("value_bytes", 0, MiB).value_or(4 * KiB);
  query.kept = {most + 1, shown_headers_max};
  if (const auto wrong = given.error())
    return *wrong;
  if (asked.hides_payloads && !query.filter.takes_all())
    return payloads_are_hidden();
  record_decoding decoding{asked, query, most + 1};
  client::record_scan scan{for_scan(asked.node), query};
  auto rows = json::array();
  bool has_json = false;
  const auto read = run_scan(scan, record_page_bounds, [&](const client::scan_match& match) {
    rows.push_back(record_json(match, most, asked.hides_payloads));
    for (const auto* each : {&match.decoded.key, &match.decoded.value})
      has_json = has_json || (*each && !(*each)->json.empty());
    return rows.back().dump(-1, ' ', false, json::error_handler_t::replace).size();
  });
  if (!read)
    return tl::unexpected{read.error()};
  auto page = scan_state_json(scan);
  page["payloads_hidden"] = asked.hides_payloads;
  page["command"] = consume_command_of(asked, query, has_json);
  if (auto undecoded = decoding.undecoded(); !undecoded.is_null())
    page["undecoded"] = std::move(undecoded);
  if (auto warned = decoding.warned(); !warned.is_null())
    page["warned"] = std::move(warned);
  page["records"] = std::move(rows);
  return json_answer(std::move(page));
}

response download_records(const request& asked) {
  if (asked.hides_payloads)
    return payloads_are_hidden();
  parameters given{asked};
  auto query = scan_query_of(given, download_bounds);
  query.record_bytes_max = downloaded_record_bytes_max;
  if (const auto wrong = given.error())
    return *wrong;
  record_decoding decoding{asked, query, 0};
  client::record_scan scan{for_scan(asked.node), query};
  std::vector<std::string> lines;
  std::string oversized; // The file ends in front of this record, and so has no gap.
  std::size_t file_bytes = 0;
  const auto take = [&](const client::scan_match& match) -> std::size_t {
    if (match.too_large || !client::fits_json_line(match.record, downloaded_record_bytes_max)) {
      oversized = "record " + std::to_string(match.before.record.value) + " of partition " +
                  std::to_string(match.partition);
      return download_bounds.answer_bytes;
    }
    client::append_json_record(lines.emplace_back(), query.topic, match.partition, match.record);
    file_bytes += lines.back().size();
    return lines.back().size();
  };
  if (const auto read = run_scan(scan, download_bounds, take); !read)
    return tl::unexpected{read.error()};
  if (lines.empty() && !oversized.empty())
    return bad_request(oversized + " needs more than 24 MiB as JSON: download only its value, or "
                                   "read it with lnc consume");
  if (lines.empty() && !scan.troubles().empty())
    return tl::unexpected{scan.troubles().front().why};
  if (scan.cursor().backward) // A file that is produced again has to keep the order of each key.
    std::ranges::reverse(lines);
  const bool complete =
      scan.troubles().empty() && oversized.empty() && !decoding.incomplete() &&
      (scan.remaining().bytes == 0 || (given.text("limit") && lines.size() == query.limit));
  std::string file;
  file.reserve(file_bytes);
  for (auto& each : lines)
    file += std::exchange(each, {});
  return download_answer(query.topic + (complete ? ".jsonl" : "-partial.jsonl"), std::move(file));
}

response download_value(const request& asked) {
  if (asked.hides_payloads)
    return payloads_are_hidden();
  parameters given{asked};
  const auto topic = given.topic("topic");
  const auto partition = given.required_number("partition", wire::topic_partitions_max - 1);
  const auto number = given.required_number("record", std::numeric_limits<std::int64_t>::max());
  if (const auto wrong = given.error())
    return *wrong;
  client::record_scan scan{for_scan(asked.node),
                           {.topic = topic,
                            .partition = static_cast<std::uint32_t>(partition),
                            .from = {start_kind::record, number},
                            .kept = {.headers = 0}}};
  if (const auto opened = scan.open(); !opened)
    return tl::unexpected{opened.error()};
  const auto match = scan.next({.bytes = 1});
  if (!scan.troubles().empty())
    return tl::unexpected{scan.troubles().front().why};
  if (!match || match->before.record.value != number)
    return client::refuse(errc::offset_out_of_range,
                          "the partition has no committed record " + std::to_string(number));
  return download_answer(topic + "-" + std::to_string(partition) + "-" + std::to_string(number) +
                             ".bin",
                         std::string{as_text(match->record.value)});
}

} // namespace

std::span<const route> record_routes() {
  static constexpr std::array routes{
      route{"/api/records", route_kind::records, get_records},
      route{"/api/records/download", route_kind::records, download_records},
      route{"/api/records/value", route_kind::records, download_value}};
  return routes;
}

} // namespace lance::actors::console
