#include "wire/symptoms.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const symptoms_query& query) {
  return to_json(query);
}

std::string encode(const node_symptoms& symptoms) {
  return to_json(symptoms);
}

result<symptoms_query> decode_symptoms_query(byte_view query) {
  return request_from_json<symptoms_query>(query, report_rules);
}

result<node_symptoms> decode_node_symptoms(byte_view body) {
  return reply_from_json<node_symptoms>(body);
}

} // namespace lance::wire
