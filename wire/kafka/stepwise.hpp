// Reads or writes a long message in steps, so that the thread can do other work between them. Each
// step runs the message's layout from its start, and skips what the previous steps have done.
// Tagged fields, and structures that are no elements of a list, are not divided.
//
// One owner; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "wire/kafka/codec.hpp"

namespace lance::wire::kafka {

template <class T>
inline constexpr bool is_list_field = false;
template <class T>
inline constexpr bool is_list_field<std::vector<T>> = true;
template <class T>
inline constexpr bool is_list_field<std::optional<std::vector<T>>> = true;

/// `Io` is `reader` or `writer`. An object serves one message.
template <class Io>
class stepwise {
 public:
  /// `io` outlives this object.
  explicit stepwise(Io& io) : version(io.version), io_(io) {}

  /// Continues with at most `elements` further elements of lists, which must be at least one.
  /// Returns true when the message is complete. The caller must not change it between steps.
  template <class Message>
  [[nodiscard]] bool step(Message& message, std::size_t elements) {
    elements_left_ = elements;
    paused_ = false;
    fields_seen_ = 0;
    Message::layout(message, *this);
    return !paused_;
  }

  // Layouts call the following members.
  template <class T>
  void operator()(T& field) {
    if (paused_ || fields_seen_++ < levels_[depth_].fields_done)
      return;
    if constexpr (is_list_field<std::remove_const_t<T>>)
      continue_list(field);
    else
      io_(field);
    if (!paused_)
      ++levels_[depth_].fields_done;
  }
  template <class... Tag>
  void end(Tag... known) {
    if (!paused_)
      io_.end(std::move(known)...);
  }

  const std::int16_t version;

 private:
  static constexpr bool reads = std::is_same_v<Io, reader>;

  /// A level is the progress in one list, and in the current element of that list.
  struct level {
    std::size_t elements = 0;
    std::size_t elements_done = 0;
    std::size_t fields_done = 0;
    bool in_element = false;
  };

  /// The overloads read or write the length of a list, and return it.
  template <class T>
  std::size_t begin_list(std::vector<T>& list) {
    const auto count = io_.begin_list(false).value_or(0);
    list.clear();
    list.reserve(count);
    return count;
  }
  template <class T>
  std::size_t begin_list(std::optional<std::vector<T>>& list) {
    const auto count = io_.begin_list(true);
    if (count)
      list.emplace().reserve(*count);
    else
      list.reset();
    return count.value_or(0);
  }
  template <class T>
  std::size_t begin_list(const std::vector<T>& list) {
    io_.begin_list(list.size());
    return list.size();
  }
  template <class T>
  std::size_t begin_list(const std::optional<std::vector<T>>& list) {
    if (list)
      return begin_list(*list);
    io_(list);
    return 0;
  }

  template <class List>
  void continue_list(List& list) {
    if (++depth_ == levels_.size())
      levels_.push_back({.elements = begin_list(list)});
    const auto outer_fields_seen = fields_seen_;
    while (!paused_ && levels_[depth_].elements_done < levels_[depth_].elements) {
      if constexpr (requires { list.has_value(); })
        continue_element(*list);
      else
        continue_element(list);
    }
    if (!paused_)
      levels_.pop_back();
    fields_seen_ = outer_fields_seen;
    --depth_;
  }

  template <class Elements>
  void continue_element(Elements& list) {
    if (!levels_[depth_].in_element) {
      paused_ = elements_left_ == 0;
      if (paused_)
        return;
      --elements_left_;
      levels_[depth_].in_element = true;
      if constexpr (reads)
        list.emplace_back();
    }
    using element_type = Elements::value_type;
    auto& element = list[levels_[depth_].elements_done];
    fields_seen_ = 0;
    if constexpr (requires { element_type::layout(element, io_); })
      element_type::layout(element, *this);
    else
      io_(element);
    if (auto& here = levels_[depth_]; !paused_)
      here = {.elements = here.elements, .elements_done = here.elements_done + 1};
  }

  Io& io_;
  /// The first level stands for the message, and each further one for a list that has begun.
  std::vector<level> levels_ = std::vector<level>(1);
  std::size_t depth_ = 0;
  std::size_t fields_seen_ = 0; ///< The layout of the current structure has named so many fields.
  std::size_t elements_left_ = 0;
  bool paused_ = false;
};

} // namespace lance::wire::kafka
