#include "wire/tee_commands.hpp"

#include "wire/control.hpp"
#include "wire/json_layout.hpp"

namespace lance::wire {

namespace {

// The default topic, too, may be copied.
template <class T>
result<T> with_source(result<T> request) {
  if (request && request->topic != "0" && !valid_topic_name(request->topic))
    return fail(errc::invalid_name);
  return request;
}

// Beside its offsets a gap has the numbers of its records as every other tool tells them, the last
// one included. `more` goes into each.
json with_gaps(json row, const json& more = json::object()) {
  const auto gaps = row.find("passed_over");
  if (gaps == row.end())
    return row;
  for (auto& gap : *gaps) {
    if (gap.contains("from") && gap.contains("records"))
      gap["to"] = gap["from"].get<std::uint64_t>() +
                  std::max<std::uint64_t>(gap["records"].get<std::uint64_t>(), 1) - 1;
    else
      gap.erase("from");
    gap.update(more);
    if (gap.contains("tombstones_before") && gap.contains("reason"))
      gap["reason"] = tee_tombstones_reason;
  }
  return row;
}

json row_of(const tee_info& tee) {
  return with_gaps(
      json_writer::value_of(tee),
      {{"topic", tee.topic}, {"partition", tee.partition}, {"reason", tee_gap_reason}});
}

} // namespace

// --- encoding ----------------------------------------------------------------------------------

std::string encode(const create_tee_request& request) {
  return to_json(request);
}

std::string encode(const list_tees_request& request) {
  return to_json(request);
}

std::string encode(const change_tee_request& request) {
  return to_json(request);
}

std::string encode(const named_tee& tee) {
  return to_json(tee);
}

std::string encode(const tee_info& tee) {
  return dump(row_of(tee));
}

std::string encode(const tee_list& list) {
  auto object = json_writer::value_of(list);
  object["tees"] = json::array();
  for (const auto& tee : list.tees)
    object["tees"].push_back(row_of(tee));
  return dump(object);
}

std::string encode(const tee_report& report) {
  return dump(with_gaps(json_writer::value_of(report)));
}

// --- requests ----------------------------------------------------------------------------------

result<create_tee_request> decode_create_tee(byte_view payload) {
  auto request = with_source(request_from_json<create_tee_request>(payload));
  if (request && !parse_tee_target(request->to))
    return fail(errc::invalid_request);
  return request;
}

result<list_tees_request> decode_list_tees(byte_view payload) {
  if (payload.empty())
    return list_tees_request{};
  auto request = request_from_json<list_tees_request>(payload);
  return request && request->topic.empty() ? request : with_source(std::move(request));
}

result<change_tee_request> decode_change_tee(byte_view payload) {
  auto request = with_source(request_from_json<change_tee_request>(payload));
  if (request && !request->paused && !request->offset)
    return fail(errc::invalid_request);
  return request;
}

result<named_tee> decode_delete_tee(byte_view payload) {
  return with_source(request_from_json<named_tee>(payload));
}

result<tee_report> decode_report_tee(byte_view payload) {
  return request_from_json<tee_report>(payload, report_rules);
}

// --- replies -----------------------------------------------------------------------------------

result<tee_info> decode_tee(byte_view payload) {
  return reply_from_json<tee_info>(payload);
}

result<tee_list> decode_tee_list(byte_view payload) {
  return reply_from_json<tee_list>(payload);
}

result<named_tee> decode_named_tee(byte_view payload) {
  return reply_from_json<named_tee>(payload);
}

} // namespace lance::wire
