// Kafka's primitives: big-endian numbers, texts and lists behind their lengths, in both of Kafka's
// forms. From its "flexible" versions on, a message has lengths of variable size and a list of
// tagged fields behind each structure. The layouts of the messages are in messages.hpp; each serves
// reader and writer.
//
// What is read are views into the frame, which must outlive them. One owner each; any thread.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <limits>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "runtime/bytes.hpp"

namespace lance::wire::kafka {

using uuid = std::array<std::byte, 16>;

/// The versions of a request that are served, and from which on it is flexible.
struct api_range {
  std::int16_t key = 0;
  std::int16_t oldest = 0;
  std::int16_t newest = 0;
  std::int16_t flexible = 0;
};

/// Reverses the bytes with one instruction. GCC would move them one by one in a loop.
template <std::size_t Bytes>
[[nodiscard]] std::array<std::byte, Bytes> reversed(std::array<std::byte, Bytes> bytes) noexcept {
  using array = std::array<std::byte, Bytes>;
  static_assert(Bytes == 1 || Bytes == 2 || Bytes == 4 || Bytes == 8);
  if constexpr (Bytes == 2)
    return std::bit_cast<array>(__builtin_bswap16(std::bit_cast<std::uint16_t>(bytes)));
  else if constexpr (Bytes == 4)
    return std::bit_cast<array>(__builtin_bswap32(std::bit_cast<std::uint32_t>(bytes)));
  else if constexpr (Bytes == 8)
    return std::bit_cast<array>(__builtin_bswap64(std::bit_cast<std::uint64_t>(bytes)));
  else
    return bytes;
}

template <class T>
requires std::is_arithmetic_v<T>
[[nodiscard]] T load_be(const std::byte* from) noexcept {
  std::array<std::byte, sizeof(T)> bytes;
  std::memcpy(bytes.data(), from, sizeof(T));
  return std::bit_cast<T>(reversed(bytes));
}

template <class T>
requires std::is_arithmetic_v<T>
void store_be(std::byte* to, T value) noexcept {
  const auto bytes = reversed(std::bit_cast<std::array<std::byte, sizeof(T)>>(value));
  std::memcpy(to, bytes.data(), sizeof(T));
}

template <int Number, class Field>
struct tagged {
  Field& field;
  std::remove_const_t<Field> usual; ///< with this value it is left out
};
template <int Number, class Field>
[[nodiscard]] tagged<Number, Field> tag(Field& field, std::remove_const_t<Field> usual = {}) {
  return {field, std::move(usual)};
}

/// Elements of all lists of a message together, so that a short frame cannot take much memory.
inline constexpr std::size_t elements_max = 200'000;

/// What cannot be read is empty, and so is all that follows it: failed() tells.
class reader {
 public:
  reader(byte_view from, std::int16_t asked, bool is_flexible, std::size_t most = elements_max)
      : version(asked), flexible(is_flexible), left_(from), elements_(most) {}

  template <class T>
  requires std::is_arithmetic_v<T>
  void operator()(T& to) {
    if (const auto from = take(sizeof(T)); !from.empty()) {
      if constexpr (std::is_same_v<T, bool>)
        to = from.front() != std::byte{};
      else
        to = load_be<T>(from.data());
    }
  }
  void operator()(uuid& to) { std::ranges::copy(take(to.size()), to.begin()); }
  void operator()(std::optional<std::string_view>& to) {
    to.reset();
    if (const auto bytes = length<std::int16_t>())
      to = as_text(take(*bytes));
  }
  void operator()(std::optional<byte_view>& to) {
    to.reset();
    if (const auto bytes = length<std::int32_t>())
      to = take(*bytes);
  }
  template <class T>
  void operator()(std::optional<std::vector<T>>& to) {
    to.reset();
    const auto count = length<std::int32_t>();
    if (!count)
      return;
    if (*count > std::min(left_.size(), elements_)) // each takes a byte at least
      return fail();
    elements_ -= *count;
    to.emplace(*count);
    for (auto& each : *to)
      (*this)(each);
  }
  void operator()(std::string_view& to) { must_be_there(to); }
  void operator()(byte_view& to) { must_be_there(to); }
  template <class T>
  void operator()(std::vector<T>& to) {
    must_be_there(to);
  }
  template <class T>
  requires requires(T& value, reader& io) { T::layout(value, io); }
  void operator()(T& to) { T::layout(to, *this); }
  template <class T>
  requires requires(T& value, reader& io) { T::layout(value, io); }
  void operator()(std::optional<T>& to) {
    std::int8_t there = -1;
    (*this)(there);
    if (there >= 0)
      T::layout(to.emplace(T{}), *this);
  }

  /// Reads the length of a list whose elements the caller reads. A null list has no length.
  [[nodiscard]] std::optional<std::size_t> begin_list(bool may_be_null) {
    const auto count = length<std::int32_t>();
    if (count ? *count > std::min(left_.size(), elements_) : !may_be_null) {
      fail();
      return std::nullopt;
    }
    elements_ -= count.value_or(0);
    return count;
  }

  /// The end of a structure: its tagged fields. Unknown ones are of later versions.
  template <class... Tag>
  void end(Tag... known) {
    if (!flexible)
      return;
    for (auto count = varint(); count > 0 && !failed_; --count) {
      [[maybe_unused]] const auto number = varint();
      reader inner{take(varint()), version, true, elements_};
      (void)(read_tag(known, number, inner) || ...);
      elements_ = inner.elements_;
      if (inner.failed_)
        fail();
    }
  }

  [[nodiscard]] bool failed() const noexcept { return failed_; }
  [[nodiscard]] byte_view rest() const noexcept { return left_; }

  const std::int16_t version;
  const bool flexible;

 private:
  template <int Number, class Field>
  static bool read_tag(const tagged<Number, Field>& to, std::uint32_t number, reader& from) {
    if (number != Number)
      return false;
    from(to.field);
    return true;
  }
  template <class T>
  void must_be_there(T& to) {
    std::optional<T> some;
    (*this)(some);
    if (some)
      to = *std::move(some);
    else
      fail();
  }
  void fail() noexcept {
    failed_ = true;
    left_ = {};
  }
  byte_view take(std::size_t bytes) noexcept {
    if (bytes > left_.size()) {
      fail();
      return {};
    }
    const auto some = left_.first(bytes);
    left_ = left_.subspan(bytes);
    return some;
  }
  std::uint32_t varint() noexcept {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 35; shift += 7) {
      const auto next = take(1);
      if (next.empty())
        return 0;
      value |= (std::to_integer<std::uint64_t>(next.front()) & 0x7fU) << shift;
      if ((next.front() & std::byte{0x80}) == std::byte{} &&
          value <= std::numeric_limits<std::uint32_t>::max())
        return static_cast<std::uint32_t>(value);
    }
    fail();
    return 0;
  }
  /// Nothing: null, or the frame ended.
  template <class Fixed>
  std::optional<std::size_t> length() {
    if (flexible) {
      const auto value = varint();
      return value == 0 ? std::nullopt : std::optional<std::size_t>{value - 1};
    }
    Fixed value = -1;
    (*this)(value);
    return value < 0 ? std::nullopt : std::optional{static_cast<std::size_t>(value)};
  }

  byte_view left_;
  std::size_t elements_;
  bool failed_ = false;
};

/// Appends. Texts that are longer than their length can say are cut by the caller.
class writer {
 public:
  writer(std::vector<std::byte>& to, std::int16_t asked, bool is_flexible)
      : version(asked), flexible(is_flexible), to_(to) {}

  template <class T>
  requires std::is_arithmetic_v<T>
  void operator()(const T& value) {
    to_.resize(to_.size() + sizeof(T));
    store_be(to_.data() + to_.size() - sizeof(T), value);
  }
  void operator()(const uuid& value) { add(value); }
  void operator()(const std::string_view& value) {
    length<std::int16_t>(value.size());
    add(as_bytes(value));
  }
  void operator()(const byte_view& value) {
    length<std::int32_t>(value.size());
    add(value);
  }
  template <class T>
  void operator()(const std::vector<T>& value) {
    length<std::int32_t>(value.size());
    for (const auto& each : value)
      (*this)(each);
  }
  template <class T>
  requires requires(const T& value, writer& io) { T::layout(value, io); }
  void operator()(const T& value) { T::layout(value, *this); }
  template <class T>
  void operator()(const std::optional<T>& value) {
    if constexpr (requires(const T& some, writer& io) { T::layout(some, io); })
      (*this)(static_cast<std::int8_t>(value ? 1 : -1));
    else if (!value)
      null<std::conditional_t<std::is_same_v<T, std::string_view>, std::int16_t, std::int32_t>>();
    if (value)
      (*this)(*value);
  }

  /// The length of bytes, or of a list, that the caller puts behind it.
  void begin_bytes(std::size_t bytes) { length<std::int32_t>(bytes); }
  void begin_list(std::size_t elements) { length<std::int32_t>(elements); }

  template <class... Tag>
  void end(const Tag&... known) {
    if (!flexible)
      return;
    varint((std::uint32_t{0} + ... + (bytes_of(known).empty() ? 0U : 1U)));
    (write_tag(known), ...);
  }

  const std::int16_t version;
  const bool flexible;

 private:
  /// Empty: it has its default, and is left out.
  template <int Number, class Field>
  std::vector<std::byte> bytes_of(const tagged<Number, Field>& what) const {
    std::vector<std::byte> some;
    std::vector<std::byte> usual;
    writer{some, version, true}(what.field);
    writer{usual, version, true}(what.usual);
    return some == usual ? std::vector<std::byte>{} : some;
  }
  template <int Number, class Field>
  void write_tag(const tagged<Number, Field>& what) {
    const auto bytes = bytes_of(what);
    if (bytes.empty())
      return;
    varint(Number);
    varint(static_cast<std::uint32_t>(bytes.size()));
    add(bytes);
  }
  void add(byte_view bytes) { to_.insert(to_.end(), bytes.begin(), bytes.end()); }
  void varint(std::uint32_t value) {
    for (; value > 0x7f; value >>= 7U)
      to_.push_back(static_cast<std::byte>(value | 0x80U));
    to_.push_back(static_cast<std::byte>(value));
  }
  template <class Fixed>
  void length(std::size_t value) {
    if (flexible)
      varint(static_cast<std::uint32_t>(value + 1));
    else
      (*this)(static_cast<Fixed>(value));
  }
  template <class Fixed>
  void null() {
    if (flexible)
      varint(0);
    else
      (*this)(Fixed{-1});
  }

  std::vector<std::byte>& to_;
};

} // namespace lance::wire::kafka
