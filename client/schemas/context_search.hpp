// The search finds the context of a schema that the registry has sent for an id, and checks whether
// the id can mean another schema (README.md). It has no network and no clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "client/schemas/schema_name.hpp"

namespace lance::client::schemas {

class context_search {
 public:
  /// `text` is the schema that the registry has sent for the name.
  context_search(schema_name name, std::string text)
      : name_(std::move(name)), text_(std::move(text)) {}

  /// Returns the path of the next GET with its query, or nothing at the end of the search.
  [[nodiscard]] std::optional<std::string> path() const;
  /// Takes the response to path(), which is null if the registry has rejected the request.
  void take(const nlohmann::json& response);

  /// Returns the prefix of the context's subjects, such as `:.eu:`. The default context has none.
  [[nodiscard]] std::string context() const { return context_.value_or(""); }
  /// Returns why the schema may be the wrong one, or an empty text.
  [[nodiscard]] const std::string& warning() const noexcept { return warning_; }

 private:
  enum class step : std::uint8_t { list_contexts, list_subjects, compare_schemas };

  void take_contexts(const nlohmann::json& response);
  void take_subjects(const nlohmann::json& response, const std::string& context);
  void take_schema(const nlohmann::json& response, const std::string& context);

  schema_name name_;
  std::string text_;
  step step_ = step::list_contexts;
  std::vector<std::string> remaining_;    ///< Contexts that the step still requests, in order.
  std::vector<std::string> with_id_;      ///< Contexts that have the id.
  std::vector<std::string> with_subject_; ///< Contexts that have the id in the topic's subject.
  std::optional<std::string> context_;
  std::string warning_;
};

} // namespace lance::client::schemas
