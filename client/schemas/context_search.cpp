#include "client/schemas/context_search.hpp"

#include <algorithm>

#include "client/schemas/bounds.hpp"
#include "client/schemas/rest_api.hpp"

namespace lance::client::schemas {

namespace {

/// Each context costs one or two requests for each schema.
constexpr std::size_t contexts_max = 64;
constexpr std::string_view context_advice =
    ": append /contexts/NAME to the registry's URL to choose a context";

} // namespace

std::optional<std::string> context_search::path() const {
  if (step_ == step::list_contexts)
    return "/contexts";
  if (remaining_.empty())
    return std::nullopt;
  const auto& context = remaining_.front();
  const bool subjects = step_ == step::list_subjects;
  auto path = "/schemas/ids/" + name_.id + (subjects ? "/versions?deleted=true" : "");
  if (!context.empty())
    path.append(subjects ? "&" : "?").append("subject=").append(url_encoded(context));
  return path;
}

void context_search::take(const nlohmann::json& response) {
  if (step_ == step::list_contexts) {
    step_ = step::list_subjects;
    return take_contexts(response);
  }
  const auto context = std::move(remaining_.front());
  remaining_.erase(remaining_.begin());
  if (step_ == step::compare_schemas)
    return take_schema(response, context);
  take_subjects(response, context);
  if (remaining_.empty()) {
    step_ = step::compare_schemas;
    remaining_ = with_subject_.empty() ? with_id_ : with_subject_;
  }
}

void context_search::take_contexts(const nlohmann::json& response) {
  if (!response.is_array() || response.size() < 2)
    return;
  if (response.size() > contexts_max) {
    warning_ = "the registry has more than 64 contexts, which were not compared" +
               std::string{context_advice};
    return;
  }
  for (const auto& each : response)
    if (const auto* name = each.get_ptr<const std::string*>())
      remaining_.push_back(*name == "." ? "" : ':' + *name + ':');
}

void context_search::take_subjects(const nlohmann::json& response, const std::string& context) {
  if (!response.is_array() || response.empty())
    return;
  with_id_.push_back(context);
  const auto wanted = context + name_.subject;
  if (std::any_of(response.begin(), response.end(), [&](const nlohmann::json& version) {
        const auto* subject = text_member(version, "subject");
        return subject != nullptr && *subject == wanted;
      }))
    with_subject_.push_back(context);
}

// Schema linking copies schemas with their ids into other contexts. Such copies cause no warning.
void context_search::take_schema(const nlohmann::json& response, const std::string& context) {
  const auto* text = text_member(response, "schema");
  if (text != nullptr && *text == text_) {
    if (!context_)
      context_ = context;
  } else if (warning_.empty()) {
    warning_ = "the id can also mean a schema of " +
               (context.empty() ? "the default context"
                                : "context " + excerpt(context.substr(1, context.size() - 2))) +
               std::string{context_advice};
  }
}

} // namespace lance::client::schemas
