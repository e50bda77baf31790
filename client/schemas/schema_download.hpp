// A download decides which requests give one schema with its references, and reads the responses.
// It uses Confluent's REST API, and Apicurio's own API for the ids in Apicurio's headers. It has no
// network and no clock.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/net/failure.hpp"
#include "client/schemas/context_search.hpp"
#include "client/schemas/schema.hpp"
#include "client/schemas/schema_name.hpp"
#include "runtime/types.hpp"

namespace lance::client::schemas {

struct downloaded_schema {
  std::shared_ptr<const schema> parsed{};
  std::string warning{}; ///< The reason why the name may mean another schema.
};
using found_schema = outcome<downloaded_schema>;

class schema_download {
 public:
  /// The limit applies to one answer, whose parsed JSON takes up to forty times the memory.
  static constexpr std::size_t answer_bytes_max = 2 * MiB;

  /// `url` is that of Confluent's API. Fails with bad_format if the name is Apicurio's, and the URL
  /// is not.
  [[nodiscard]] static outcome<schema_download> begin(std::string_view url, schema_name name);

  /// Returns the URL of the next GET.
  [[nodiscard]] std::string url() const { return base_ + path_; }
  /// Takes the answer to url(), and returns the result unless a further answer is needed. Errors:
  /// not_authenticated and io_failed concern the registry, and bad_format only this schema.
  [[nodiscard]] std::optional<found_schema> take(long status, std::string_view body);

 private:
  enum class step : std::uint8_t {
    id_in_subject,
    id,
    contexts,
    reference,
    apicurio_text,
    apicurio_references
  };
  struct reference {
    std::string group{};   ///< Only in Apicurio's API.
    std::string subject{}; ///< Apicurio's artifact id.
    std::string version{};
  };
  /// A text waits in this form until all its references have arrived.
  struct open_text {
    std::string text{};
    std::string context{}; ///< The prefix for references that name no context.
    std::vector<reference> references{};
  };

  schema_download(std::string_view base, schema_name name);

  /// The functions leave `path_` empty, unless the last open text needs a further request.
  [[nodiscard]] outcome<> read(const std::string& path, long status, std::string_view body);
  [[nodiscard]] outcome<> read_schema(const nlohmann::json& answer);
  [[nodiscard]] outcome<> read_apicurio_references(const nlohmann::json& answer);
  void ask(step next, std::string path);
  void ask_for(const reference& wanted, const std::string& context);

  std::string base_;
  schema_name name_;
  step step_ = step::id;
  std::string path_;
  std::string context_; ///< The context of the reference that `path_` requests.
  std::optional<context_search> search_;
  std::string type_;
  std::vector<open_text> open_;
  std::set<std::string> seen_;
  std::vector<std::string> texts_;
  std::size_t bytes_ = 0;
};

} // namespace lance::client::schemas
