#include "client/records/json_line.hpp"

#include <array>
#include <charconv>
#include <utility>

#include "client/records/text.hpp"

namespace lance::client {

namespace {

void append_number(std::string& to, std::string_view name, std::uint64_t number) {
  std::array<char, 20> digits;
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  to.append(",\"").append(name).append("\":");
  to.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

void append_bytes(std::string& to, std::string_view name, byte_view bytes) {
  to.append("\"").append(name);
  if (valid_utf8(bytes)) {
    to += "\":";
    append_json_string(to, as_text(bytes));
    return;
  }
  to += "_base64\":\"";
  append_base64(to, bytes);
  to += '"';
}

void append_member(std::string& to, std::string_view name, byte_view bytes) {
  to += ',';
  append_bytes(to, name, bytes);
}

void append_headers(std::string& to, const auto& headers) {
  to += ",\"headers\":[";
  bool first = true;
  for (const auto& each : headers) {
    to += std::exchange(first, false) ? "{" : ",{";
    append_bytes(to, "name", as_bytes(each.name));
    if (each.value)
      append_member(to, "value", *each.value);
    else
      to += ",\"value\":null";
    to += '}';
  }
  to += ']';
}

void append_record_line(std::string& to, std::string_view topic, std::uint32_t partition,
                        const auto& what, const auto& headers) {
  to += "{\"topic\":";
  append_json_string(to, topic);
  append_number(to, "partition", partition);
  append_number(to, "offset", what.offset.value);
  if (what.number)
    append_number(to, "record", what.number->value);
  if (what.time_ns != 0)
    append_number(to, "time_ns", what.time_ns);
  if (what.record_time_ns)
    append_number(to, "record_time_ns", *what.record_time_ns);
  if (what.key)
    append_member(to, "key", *what.key);
  if (!headers.empty())
    append_headers(to, headers);
  if (what.type == record_type::raw)
    to += ",\"raw\":true";
  if (what.tombstone)
    to += ",\"value\":null";
  else
    append_member(to, "value", what.value);
  to += "}\n";
}

} // namespace

void append_json_record(std::string& to, std::string_view topic, std::uint32_t partition,
                        const record& what) {
  append_record_line(to, topic, partition, what, what.headers.all());
}

void append_json_record(std::string& to, std::string_view topic, std::uint32_t partition,
                        const owned_record& what) {
  append_record_line(to, topic, partition, what, what.headers);
}

} // namespace lance::client
