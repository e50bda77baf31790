// A format says how `lnc consume --format` prints a record. Any thread may use it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/net/failure.hpp"
#include "client/records/record.hpp"

namespace lance::client::cli {

class record_format {
 public:
  struct style {
    bool hex = false;      ///< Values are printed as hexadecimal digits.
    bool terminal = false; ///< Control characters in keys, headers and values are escaped.
  };

  /// Takes `full`, or a text with the placeholders of docs/tools.md. Errors: invalid_request.
  [[nodiscard]] static outcome<record_format> parse(std::string_view text, style how);

  /// Appends the record and a line end.
  void append(std::string& to, std::string_view topic, std::uint32_t partition,
              const record& one) const;

 private:
  struct piece {
    std::string text{};
    char field = '\0'; ///< The placeholder with this letter follows the text.
  };

  void append_bytes(std::string& to, std::optional<byte_view> bytes) const;
  void append_field(std::string& to, char field, const record& one) const;

  std::vector<piece> pieces_;
  style style_;
};

} // namespace lance::client::cli
