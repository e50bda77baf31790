// Messages as JSON objects, by their layouts (layout.hpp). For the .cpp files of this folder: it
// shows the parser.
//
// Pure functions, any thread.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/byte_layout.hpp"
#include "wire/layout.hpp"
#include "wire/policy.hpp"

namespace lance::wire {

using json = nlohmann::json;

/// Errors: invalid_request when it is no JSON object.
[[nodiscard]] result<json> parse_object(byte_view payload);
/// The same for what a client sends. Errors: too_large above json_request_bytes_max, too.
[[nodiscard]] result<json> parse_request(byte_view payload);
/// Compact, keys sorted. Text that is not UTF-8 gets a mark in its place.
[[nodiscard]] std::string dump(const json& value);

class json_writer {
 public:
  /// `usual`: the object of a message with defaults, whose sparse members are left out.
  explicit json_writer(const json* usual = nullptr) noexcept : usual_(usual) {}

  template <class T>
  void operator()(const char* name, const T& value, const member_rule& rule = {}) {
    auto made = value_of(value);
    if (!rule.sparse || usual_ == nullptr || made != (*usual_)[name])
      object_[name] = std::move(made);
  }
  /// An object of its own within the message.
  template <class Members>
  void object(const char* name, Members members) {
    json_writer inner;
    members(inner);
    object_[name] = std::move(inner.object_);
  }

  /// Things with `name` and `value` as an object of their own, which is left out without them.
  template <class T>
  void dictionary(const char* name, const std::vector<T>& list, const member_rule& = {}) {
    for (const auto& each : list)
      object_[name][each.name] = each.value;
  }

  /// The members of another message among those of this one. A reader finds it by its member `key`.
  template <class T>
  void inlined(const char*, const std::optional<T>& message) {
    if (message)
      object_.update(value_of(*message));
  }
  /// A member that has this word, or is not there.
  void marked(const char* name, const char* word, bool value) {
    if (value)
      object_[name] = word;
  }

  template <class T>
  [[nodiscard]] static json value_of(const T& value) {
    if constexpr (is_strong<T>) {
      return value.value;
    } else if constexpr (worded<T>) {
      return to_text(value);
    } else if constexpr (laid_out<T>) {
      static const auto usual = object_of(T{}, nullptr);
      return object_of(value, &usual);
    } else {
      return value;
    }
  }
  template <class T>
  [[nodiscard]] static json value_of(const std::optional<T>& value) {
    return value ? value_of(*value) : json(nullptr);
  }
  template <class T>
  [[nodiscard]] static json value_of(const std::vector<T>& list) {
    auto array = json::array();
    for (const auto& each : list)
      array.push_back(value_of(each));
    return array;
  }

  /// What was written so far, for members that have a form of their own.
  [[nodiscard]] json& written() noexcept { return object_; }

 private:
  template <class T>
  static json object_of(const T& message, const json* usual) {
    json_writer io{usual};
    T::layout(message, io);
    return std::move(io.object_);
  }

  const json* usual_;
  json object_ = json::object();
};

/// What an object may lack, or have beside the members that are known.
struct json_rules {
  bool only_known = false;   ///< a request that is half understood would be a lie
  bool all_required = false; ///< those that their layout marks so
};
inline constexpr json_rules request_rules{true, true};
inline constexpr json_rules report_rules{false, true}; ///< of nodes, and newer ones may say more
inline constexpr json_rules reply_rules{};

/// Members that are missing, or null, leave their variables alone.
class json_reader {
 public:
  json_reader(const json& object, json_rules rules) : object_(object), rules_(rules) {}

  template <class T>
  void operator()(const char* name, T& to, const member_rule& rule = {}) {
    const auto found = object_.find(name);
    const bool there = found != object_.end();
    known_ += there ? 1 : 0;
    if (!there || found->is_null())
      good_ = good_ && !(rule.required && rules_.all_required);
    else
      good_ = good_ && read(*found, to, rule);
  }
  template <class Members>
  void object(const char* name, Members members) {
    const auto found = object_.find(name);
    if (found == object_.end())
      return;
    ++known_;
    if (found->is_null())
      return;
    if (!found->is_object()) {
      good_ = false;
      return;
    }
    json_reader inner{*found, rules_};
    members(inner);
    good_ = good_ && inner.good();
  }
  /// In the order of their names.
  template <class T>
  void dictionary(const char* name, std::vector<T>& list, const member_rule& rule = {}) {
    object(name, [&](auto& inner) {
      if (inner.object_.size() > rule.count_max)
        inner.good_ = false;
      else
        for (const auto& [key, value] : inner.object_.items())
          inner(key.c_str(), list.emplace_back(T{key, {}}).value, rule);
    });
  }
  template <class T>
  void inlined(const char* key, std::optional<T>& message) {
    if (object_.contains(key))
      T::layout(message.emplace(), *this);
  }
  void marked(const char* name, std::string_view word, bool& to) {
    std::string found;
    (*this)(name, found);
    to = found == word;
  }
  [[nodiscard]] bool good() const noexcept {
    return good_ && (!rules_.only_known || known_ == object_.size());
  }

 private:
  template <class T>
  bool read(const json& from, T& to, const member_rule& rule) {
    if constexpr (std::is_same_v<T, bool>) {
      return from.is_boolean() && (to = from.get<bool>(), true);
    } else if constexpr (std::unsigned_integral<T>) {
      if (!from.is_number_unsigned())
        return false;
      const auto value = from.get<std::uint64_t>();
      to = static_cast<T>(value);
      return value >= rule.least && value <= rule.most && to == value;
    } else if constexpr (std::signed_integral<T>) {
      if (!from.is_number_integer() ||
          (from.is_number_unsigned() && !std::in_range<T>(from.get<std::uint64_t>())))
        return false;
      const auto value = from.get<std::int64_t>();
      to = static_cast<T>(value);
      return to == value;
    } else if constexpr (is_strong<T>) {
      return read(from, to.value, rule);
    } else if constexpr (worded<T>) {
      const auto word =
          from.is_string() ? parse<T>(from.get_ref<const std::string&>()) : std::optional<T>{};
      return word && (to = *word, true);
    } else {
      if (!from.is_object())
        return false;
      json_reader io{from, rules_};
      T::layout(to, io);
      return io.good();
    }
  }
  bool read(const json& from, std::string& to, const member_rule& rule) {
    if (!from.is_string() || from.get_ref<const std::string&>().size() > rule.bytes_max)
      return false;
    to = from.get_ref<const std::string&>();
    return true;
  }
  template <class T>
  bool read(const json& from, std::optional<T>& to, const member_rule& rule) {
    if (read(from, to.emplace(), rule))
      return true;
    to.reset();
    return rule.open && from.is_string();
  }
  template <class T>
  bool read(const json& from, std::vector<T>& to, const member_rule& rule) {
    return from.is_array() && from.size() >= rule.count_min && from.size() <= rule.count_max &&
           std::ranges::all_of(
               from, [&](const json& each) { return read(each, to.emplace_back(), rule); });
  }

  template <class T>
  static std::optional<T> parse(std::string_view word) noexcept {
    if constexpr (std::is_same_v<T, ack_mode>)
      return parse_ack_mode(word); // which has several
    else
      return parse_word<T>(word);
  }

  const json& object_;
  json_rules rules_;
  std::size_t known_ = 0;
  bool good_ = true;
};

/// As compact text, keys sorted.
template <class T>
[[nodiscard]] std::string to_json(const T& message) {
  return dump(json_writer::value_of(message));
}

template <class T>
[[nodiscard]] result<T> read_json(const result<json>& object, json_rules rules) {
  if (!object)
    return tl::unexpected{object.error()};
  result<T> message{T{}};
  json_reader io{*object, rules};
  T::layout(*message, io);
  if (!io.good())
    return fail(errc::invalid_request);
  return message;
}

/// Errors: invalid_request when it is no object, or a member does not fit.
template <class T>
[[nodiscard]] result<T> reply_from_json(byte_view payload) {
  return read_json<T>(parse_object(payload), reply_rules);
}

/// The same for what a client or a node sends. Errors: too_large above json_request_bytes_max, too.
template <class T>
[[nodiscard]] result<T> request_from_json(byte_view payload, json_rules rules = request_rules) {
  return read_json<T>(parse_request(payload), rules);
}

} // namespace lance::wire
