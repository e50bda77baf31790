#include "wire/acknowledgements.hpp"

#include "wire/json_layout.hpp"
#include "wire/problem_kinds.hpp"

namespace lance::wire {

std::string fault_of(const acknowledge_request& request) {
  const auto kind = std::string_view{request.problem}.substr(0, request.problem.find(':'));
  if (problem_kind_of(kind).word.empty() || request.problem.size() > problem_id_bytes_max)
    return "no problem has such an id: lnc cluster health shows the ids, such as node_restarts:3";
  if (request.seconds > acknowledged_secs_max)
    return "a problem can be acknowledged for at most 30 days";
  if (request.note.size() > acknowledgement_note_bytes_max)
    return "the note is longer than 200 bytes";
  return {};
}

std::string encode(const acknowledge_request& request) {
  return to_json(request);
}

std::string encode(const acknowledgements_query& query) {
  return to_json(query);
}

std::string encode(const acknowledgement_list& list) {
  return to_json(list);
}

result<acknowledge_request> decode_acknowledge_request(byte_view query) {
  return request_from_json<acknowledge_request>(query);
}

result<acknowledgements_query> decode_acknowledgements_query(byte_view query) {
  return request_from_json<acknowledgements_query>(query, report_rules);
}

result<acknowledgement_list> decode_acknowledgement_list(byte_view body) {
  return reply_from_json<acknowledgement_list>(body);
}

} // namespace lance::wire
