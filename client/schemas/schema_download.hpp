// A download decides which paths of Confluent's REST API give one schema with its references, and
// reads the answers. It has no network and no clock.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/net/failure.hpp"
#include "client/schemas/schema.hpp"
#include "runtime/types.hpp"

namespace lance::client::schemas {

using found_schema = outcome<std::shared_ptr<const schema>>;

class schema_download {
 public:
  /// The limit applies to one answer, whose parsed JSON takes up to forty times the memory.
  static constexpr std::size_t answer_bytes_max = 2 * MiB;

  /// The id is a decimal number or a GUID.
  explicit schema_download(const std::string& id);

  /// Returns the path of the next GET, with its query.
  [[nodiscard]] std::string path() const;
  /// Takes the answer to path(), and returns the result unless a further answer is needed. Errors:
  /// not_authenticated and io_failed concern the registry, and bad_format only this schema.
  [[nodiscard]] std::optional<found_schema> take(long status, std::string_view body);

 private:
  /// A text waits in this form until all its references have arrived.
  struct open_text {
    std::string text;
    std::vector<std::string> references;
  };

  [[nodiscard]] outcome<> read(long status, std::string_view body);

  std::string path_;
  std::string type_;
  std::vector<open_text> open_;
  std::set<std::string> seen_;
  std::vector<std::string> texts_;
  std::size_t bytes_ = 0;
};

} // namespace lance::client::schemas
