#include "client/schemas/schema_download.hpp"

#include <utility>

#include "client/schemas/bounds.hpp"
#include "client/schemas/rest_api.hpp"

namespace lance::client::schemas {

namespace {

constexpr std::size_t references_max = 200;
constexpr std::size_t download_bytes_max = 4 * MiB;

/// Returns `:.eu:` for the subject `:.eu:orders-value`, and nothing for one without a context.
std::string context_of(std::string_view subject) {
  const auto end = subject.starts_with(":.") ? subject.find(':', 1) : std::string_view::npos;
  return std::string{end == std::string_view::npos ? "" : subject.substr(0, end + 1)};
}

tl::unexpected<failure> failure_of_status(std::string_view path, long status,
                                          const nlohmann::json& answer) {
  const auto* message = text_member(answer, "message");
  const auto sentence = "the registry answers " + excerpt(path.substr(0, path.find('?'))) +
                        " with status " + std::to_string(status) +
                        (message != nullptr ? " (" + excerpt(*message) + ")" : "");
  if (status == 403)
    return refuse(errc::not_authorized, sentence + ": check the user and its permissions");
  if (status == 401)
    return refuse(errc::not_authenticated, sentence + ": check the user and the password");
  if (status >= 500 || status == 408 || status == 429)
    return refuse(errc::io_failed, sentence);
  return refuse(errc::bad_format, sentence);
}

bool is_temporary_status(long status) noexcept {
  return status == 408 || status == 429 || (status >= 502 && status <= 504);
}

// Apicurio's API sends a text without its type. Its serializers of Avro and Protobuf tell the type
// in headers of their own, but the names of these headers can be changed.
std::string type_of_text(const nlohmann::json& text) {
  if (text.is_discarded())
    return "PROTOBUF";
  return !text.is_object() || text.contains("fields") ? "AVRO" : "JSON";
}

} // namespace

outcome<schema_download> schema_download::begin(std::string_view url, schema_name name) {
  if (!name.is_apicurio())
    return schema_download{url.substr(0, url.find_last_not_of('/') + 1), std::move(name)};
  const auto api = url.rfind("/apis/ccompat/");
  if (api == std::string_view::npos)
    return refuse(errc::bad_format, "the id is in a header of Apicurio's serializers, but the "
                                    "registry's URL lacks Apicurio's path /apis/ccompat/v7");
  // Apicurio 2 and 3 both serve this version.
  return schema_download{std::string{url.substr(0, api)} + "/apis/registry/v2", std::move(name)};
}

schema_download::schema_download(std::string_view base, schema_name name)
    : base_(base), name_(std::move(name)), type_(name_.type) {
  switch (name_.kind) {
  case id_kind::confluent:
    ask(step::id_in_subject, "/schemas/ids/" + name_.id + "?subject=" + url_encoded(name_.subject));
    break;
  case id_kind::guid:
    ask(step::id, "/schemas/guids/" + name_.id);
    break;
  case id_kind::apicurio_global:
    ask(step::apicurio_text, "/ids/globalIds/" + name_.id);
    break;
  case id_kind::apicurio_content:
    ask(step::apicurio_text, "/ids/contentIds/" + name_.id);
    break;
  }
}

void schema_download::ask(step next, std::string path) {
  step_ = next;
  path_ = std::move(path);
}

void schema_download::ask_for(const reference& wanted, const std::string& context) {
  const auto version = "/versions/" + url_encoded(wanted.version);
  if (name_.is_apicurio())
    return ask(step::apicurio_text, "/groups/" + url_encoded(wanted.group) + "/artifacts/" +
                                        url_encoded(wanted.subject) + version);
  const auto subject = wanted.subject.starts_with(":.") ? wanted.subject : context + wanted.subject;
  context_ = context_of(subject);
  // Old records may need a version that was deleted since.
  ask(step::reference, "/subjects/" + url_encoded(subject) + version + "?deleted=true");
}

std::optional<found_schema> schema_download::take(long status, std::string_view body) {
  if (auto taken = read(std::exchange(path_, {}), status, body); !taken)
    return tl::unexpected{std::move(taken.error())};
  if (!path_.empty())
    return std::nullopt;
  while (!open_.empty()) {
    auto& last = open_.back();
    if (last.references.empty()) {
      texts_.push_back(std::move(last.text));
      open_.pop_back();
      continue;
    }
    ask_for(last.references.back(), last.context);
    last.references.pop_back();
    if (!seen_.insert(path_).second)
      continue;
    if (seen_.size() > references_max)
      return refuse(errc::bad_format, "the schema has more than 200 references");
    return std::nullopt;
  }
  auto parsed = schema::parse(type_, texts_);
  if (!parsed)
    return refuse(errc::bad_format, "the schema cannot be read: " + parsed.error());
  return downloaded_schema{*std::move(parsed), search_ ? search_->warning() : ""};
}

outcome<> schema_download::read(const std::string& path, long status, std::string_view body) {
  if (!has_few_brackets(body))
    return refuse(errc::bad_format, "the answer has more than 200,000 opening brackets");
  const auto answer = nlohmann::json::parse(body, nullptr, false);
  // Many registries have no contexts, or do not let this user list them.
  if (search_ && step_ == step::contexts && !is_temporary_status(status)) {
    if (status == 200)
      search_->take(answer);
    else
      search_->take(nullptr);
    path_ = search_->path().value_or("");
    if (open_.back().context.empty())
      open_.back().context = search_->context();
    return {};
  }
  // Other strategies than TopicNameStrategy register a schema under other subjects.
  if (step_ == step::id_in_subject && (status == 404 || status == 403)) {
    ask(step::id, "/schemas/ids/" + name_.id);
    return {};
  }
  if (step_ == step::apicurio_references && status == 404)
    return {}; // The first versions of Apicurio 2 have no references.
  if (status != 200)
    return failure_of_status(path, status, answer);
  bytes_ += body.size();
  if (bytes_ > download_bytes_max)
    return refuse(errc::bad_format, "the schema and its references are longer than 4 MiB");
  if (step_ == step::apicurio_references)
    return read_apicurio_references(answer);
  if (step_ != step::apicurio_text)
    return read_schema(answer);
  if (type_.empty())
    type_ = type_of_text(answer);
  open_.push_back({.text = std::string{body}});
  if (type_ != "JSON")
    ask(step::apicurio_references, path + "/references");
  return {};
}

outcome<> schema_download::read_schema(const nlohmann::json& answer) {
  const auto* text = text_member(answer, "schema");
  if (text == nullptr)
    return refuse(errc::bad_format, "the answer has no schema: check that the address is that of "
                                    "Confluent's API, which Apicurio has at /apis/ccompat/v7");
  if (step_ != step::reference) {
    const auto* type = text_member(answer, "schemaType");
    type_ = type != nullptr && !type->empty() ? *type : "AVRO";
    if (const auto* subject = text_member(answer, "subject"))
      context_ = context_of(*subject);
    if (name_.kind == id_kind::confluent && base_.find("/contexts/") == std::string::npos)
      ask(step::contexts, search_.emplace(name_, *text).path().value_or(""));
  }
  auto& added = open_.emplace_back(open_text{*text, context_});
  const auto references = answer.find("references");
  if (type_ == "JSON" || references == answer.end() || !references->is_array())
    return {};
  for (auto each = references->rbegin(); each != references->rend(); ++each) {
    const auto* subject = text_member(*each, "subject");
    const auto version = each->find("version");
    if (subject == nullptr || version == each->end() || !version->is_number_integer())
      return refuse(errc::bad_format, "a reference of the schema lacks its subject or version");
    added.references.push_back({{}, *subject, std::to_string(version->get<std::int64_t>())});
  }
  return {};
}

outcome<> schema_download::read_apicurio_references(const nlohmann::json& answer) {
  if (!answer.is_array())
    return refuse(errc::bad_format, "the answer has no list of references");
  for (auto each = answer.rbegin(); each != answer.rend(); ++each) {
    const auto* group = text_member(*each, "groupId");
    const auto* artifact = text_member(*each, "artifactId");
    const auto* version = text_member(*each, "version");
    if (artifact == nullptr || version == nullptr)
      return refuse(errc::bad_format, "a reference of the schema lacks its artifact or version");
    open_.back().references.push_back({group != nullptr ? *group : "default", *artifact, *version});
  }
  return {};
}

} // namespace lance::client::schemas
