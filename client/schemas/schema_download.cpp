#include "client/schemas/schema_download.hpp"

#include <nlohmann/json.hpp>

#include "client/records/text.hpp"
#include "client/schemas/bounds.hpp"

namespace lance::client::schemas {

namespace {

constexpr std::size_t references_max = 200;
constexpr std::size_t download_bytes_max = 4 * MiB;

// A subject named `..` is encoded too, so that it stays one segment of the path.
std::string path_segment(std::string_view text) {
  std::string encoded;
  const bool only_dots = text.find_first_not_of('.') == std::string_view::npos;
  for (const char each : text) {
    if ((each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
        (each >= '0' && each <= '9') || each == '-' || each == '_' || (each == '.' && !only_dots)) {
      encoded += each;
    } else {
      encoded += '%';
      append_hex(encoded, as_bytes({&each, 1}));
    }
  }
  return encoded;
}

const std::string* text_member(const nlohmann::json& node, const char* name) {
  const auto found = node.find(name);
  return found != node.end() ? found->get_ptr<const std::string*>() : nullptr;
}

} // namespace

schema_download::schema_download(const std::string& id)
    : path_((id.find('-') == std::string::npos ? "/schemas/ids/" : "/schemas/guids/") + id) {}

// Old records may need a version that was deleted since.
std::string schema_download::path() const {
  return open_.empty() ? path_ : path_ + "?deleted=true";
}

std::optional<found_schema> schema_download::take(long status, std::string_view body) {
  if (auto taken = read(status, body); !taken)
    return tl::unexpected{std::move(taken.error())};
  while (!open_.empty()) {
    auto& references = open_.back().references;
    if (references.empty()) {
      texts_.push_back(std::move(open_.back().text));
      open_.pop_back();
      continue;
    }
    path_ = std::move(references.back());
    references.pop_back();
    if (!seen_.insert(path_).second)
      continue;
    if (seen_.size() > references_max)
      return refuse(errc::bad_format, "the schema has more than 200 references");
    return std::nullopt;
  }
  auto parsed = schema::parse(type_, texts_);
  if (!parsed)
    return refuse(errc::bad_format, "the schema cannot be read: " + parsed.error());
  return *std::move(parsed);
}

outcome<> schema_download::read(long status, std::string_view body) {
  if (!has_few_brackets(body))
    return refuse(errc::bad_format, "the answer has more than 200,000 opening brackets");
  const auto answer = nlohmann::json::parse(body, nullptr, false);
  if (status != 200) {
    const auto* message = text_member(answer, "message");
    const auto sentence = "the registry answers " + excerpt(path_) + " with status " +
                          std::to_string(status) +
                          (message != nullptr ? " (" + excerpt(*message) + ")" : "");
    if (status == 403)
      return refuse(errc::not_authorized, sentence + ": check the user and its permissions");
    if (status == 401)
      return refuse(errc::not_authenticated, sentence + ": check the user and the password");
    if (status >= 500 || status == 408 || status == 429)
      return refuse(errc::io_failed, sentence);
    return refuse(errc::bad_format, sentence);
  }
  const auto* text = text_member(answer, "schema");
  if (text == nullptr)
    return refuse(errc::bad_format, "the answer has no schema: check that the address is that of "
                                    "Confluent's API, which Apicurio has at /apis/ccompat/v7");
  if (type_.empty()) {
    const auto* type = text_member(answer, "schemaType");
    type_ = type != nullptr && !type->empty() ? *type : "AVRO";
  }
  bytes_ += body.size();
  if (bytes_ > download_bytes_max)
    return refuse(errc::bad_format, "the schema and its references are longer than 4 MiB");
  auto& added = open_.emplace_back(open_text{*text, {}});
  const auto references = answer.find("references");
  if (type_ == "JSON" || references == answer.end() || !references->is_array())
    return {};
  for (auto each = references->rbegin(); each != references->rend(); ++each) {
    const auto* subject = text_member(*each, "subject");
    const auto version = each->find("version");
    if (subject == nullptr || version == each->end() || !version->is_number_integer())
      return refuse(errc::bad_format, "a reference of the schema lacks its subject or version");
    added.references.push_back("/subjects/" + path_segment(*subject) + "/versions/" +
                               std::to_string(version->get<std::int64_t>()));
  }
  return {};
}

} // namespace lance::client::schemas
