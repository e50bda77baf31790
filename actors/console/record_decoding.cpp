#include "actors/console/record_decoding.hpp"

#include "client/schemas/record_decoder.hpp"

namespace lance::actors::console {

namespace {

/// This timeout covers all schemas of one request together.
constexpr std::chrono::seconds schemas_wait{2};
/// A scan checks its own time only between two reads, and one read can have a million records.
constexpr std::chrono::seconds decoding_time{8};

} // namespace

record_decoding::record_decoding(const request& asked, client::scan_query& query,
                                 std::size_t json_bytes)
    : registry_(asked.registry), topic_(query.topic), filter_(query.filter),
      json_bytes_(json_bytes), wait_until_(client::deadline::after(schemas_wait)),
      decode_until_(client::deadline::after(decoding_time)) {
  if (!asked.hides_payloads && (json_bytes > 0 || !filter_.takes_all()))
    query.inspect = [this](const client::record& one, client::decoded_record& decoded) {
      return inspect(one, decoded);
    };
}

bool record_decoding::inspect(const client::record& one, client::decoded_record& decoded) {
  const bool late = registry_ != nullptr && decode_until_.passed();
  auto result = client::schemas::decode(one, topic_, late ? nullptr : registry_, wait_until_);
  decoded = std::move(result.record);
  const bool wanted = client::schemas::matches(filter_, one, decoded);
  for (auto* each : {&decoded.key, &decoded.value}) {
    if (!*each)
      continue;
    if (late)
      (*each)->error = "the request has used up its time for decoding";
    if (auto& text = (*each)->json; wanted && text.size() > json_bytes_) {
      text.resize(json_bytes_);
      text.shrink_to_fit();
    }
  }
  if (auto error = wanted ? std::nullopt : client::schemas::error_of(decoded)) {
    ++undecoded_;
    reason_ = *std::move(error);
    incomplete_ = incomplete_ || late || result.registry_failure;
  }
  if (auto warning = wanted ? std::nullopt : client::schemas::warning_of(decoded)) {
    ++warned_;
    warning_ = *std::move(warning);
  }
  return wanted;
}

json record_decoding::undecoded() const {
  return undecoded_ > 0 ? json{{"records", undecoded_}, {"reason", reason_}} : json{};
}

json record_decoding::warned() const {
  return warned_ > 0 ? json{{"records", warned_}, {"reason", warning_}} : json{};
}

void add_decoded(json& payload, const std::optional<client::decoded_payload>& decoded,
                 std::size_t most) {
  if (!decoded)
    return;
  auto& schema = payload["schema"];
  schema["id"] = decoded->schema_id;
  if (!decoded->format.empty())
    schema["format"] = decoded->format;
  if (!decoded->error.empty())
    schema["error"] = decoded->error;
  if (!decoded->type.empty())
    schema["type"] = decoded->type;
  if (!decoded->branches.empty())
    schema["branches"] = json::parse(decoded->branches, nullptr, false);
  if (decoded->unknown_fields > 0)
    schema["unknown_fields"] = decoded->unknown_fields;
  if (!decoded->warning.empty())
    schema["warning"] = decoded->warning;
  const auto& text = decoded->json;
  if (text.empty())
    return;
  auto end = std::min(text.size(), most);
  while (end > 0 && end < text.size() && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80)
    --end;
  payload["json"] = text.substr(0, end);
  if (end < text.size())
    payload["json_truncated"] = true;
}

} // namespace lance::actors::console
