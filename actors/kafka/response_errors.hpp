// Finds the error codes in a response, however deep they are nested, by following its layout.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace lance::actors::kafka {

/// An error finder stands in for a writer, and calls `Found` with each error code other than NONE.
template <class Found>
class error_finder {
 public:
  error_finder(std::int16_t of_response, Found found) : version(of_response), found_(found) {}

  template <class T>
  void operator()(const T& value) {
    if constexpr (requires { T::layout(value, *this); }) {
      const auto* const outer = error_code_;
      if constexpr (requires { value.error_code; })
        error_code_ = &value.error_code;
      else if constexpr (requires { value.partition_error_code; })
        error_code_ = &value.partition_error_code;
      if constexpr (requires { value.name, value.partitions; })
        topic_ = std::optional<std::string_view>{value.name}.value_or("");
      T::layout(value, *this);
      error_code_ = outer;
    } else if constexpr (requires { value.size(); }) {
      bytes += length_bytes_max + value.size();
    } else {
      bytes += sizeof value;
    }
  }
  /// A code counts only if the layout names it: some versions lack the field.
  void operator()(const std::int16_t& field) {
    bytes += sizeof field;
    if (&field == error_code_ && field != 0) {
      found_(field);
      failed_topic = topic_;
    }
  }
  template <class T>
  void operator()(const std::vector<T>& list) {
    elements += list.size();
    bytes += length_bytes_max;
    for (const auto& each : list)
      (*this)(each);
  }
  template <class T>
  void operator()(const std::optional<T>& value) {
    if (value)
      (*this)(*value);
    else
      bytes += length_bytes_max;
  }
  /// Tagged fields hold no error codes.
  void end(const auto&... /*tagged*/) noexcept { ++bytes; }

  std::int16_t version;
  std::string_view failed_topic; ///< The last error belongs to this topic, if to any.
  std::size_t elements = 0;      ///< The lists that were searched have so many elements.
  std::size_t bytes = 0; ///< Without tagged fields, the response takes about so many bytes at most.

 private:
  static constexpr std::size_t length_bytes_max = 4;

  Found found_;
  std::string_view topic_;
  const std::int16_t* error_code_ = nullptr; ///< This is the field of the current structure.
};

} // namespace lance::actors::kafka
