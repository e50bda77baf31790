#include "client/cli/input/option_checks.hpp"

#include <CLI/CLI.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/input/units.hpp"
#include "runtime/clock.hpp"
#include "wire/control.hpp"

namespace lance::client::cli {

namespace {

template <class Predicate>
CLI::Validator validator(Predicate good, const char* wanted) {
  return CLI::Validator{[good, wanted](std::string& text) {
                          return good(text) ? std::string{} : "'" + text + "' is not " + wanted;
                        },
                        ""};
}

} // namespace

CLI::Validator is_bytes() {
  return validator([](std::string_view text) { return parse_bytes(text).has_value(); },
                   "a size such as 4096, 64KiB or 10GB");
}

CLI::Validator is_setting() {
  return validator([](std::string_view text) { return text.find('=', 1) != std::string::npos; },
                   "a setting such as cleanup.policy=compact");
}

CLI::Validator is_seconds() {
  return validator(
      [](std::string_view text) {
        const auto ns = parse_duration_ns(text);
        return ns && *ns % s_in_ns == 0 && *ns != 0;
      },
      "a duration of at least 1s, in whole seconds, such as 90s, 1h30m or 7d");
}

CLI::Validator is_duration() {
  return validator([](std::string_view text) { return parse_duration_ns(text).value_or(0) != 0; },
                   "a duration greater than 0, such as 90s, 1h30m or 7d");
}

CLI::Validator is_duration_or_zero() {
  return validator([](std::string_view text) { return parse_duration_ns(text).has_value(); },
                   "a duration such as 90s, 1h30m or 7d");
}

CLI::Validator is_start() {
  return validator(
      [](std::string_view text) {
        return parse_start(text, runtime::real_clock{}.wall_ns()).has_value();
      },
      "a position: earliest, latest, record:N, byte:N (or N), or @TIME with TIME such as "
      "2025-01-31T12:00:00Z, 1738324800 or -5m");
}

CLI::Validator is_topic_name() {
  return validator([](std::string_view text) { return wire::valid_topic_name(text); },
                   "a topic name: 1 to 255 characters of A-Z a-z 0-9 . - _ (with a dot, 249), and "
                   "not '0', '.' or '..'");
}

CLI::Validator names_a_topic() {
  return validator(
      [](std::string_view text) { return text == default_topic || wire::valid_topic_name(text); },
      "a topic name: 1 to 255 characters of A-Z a-z 0-9 . - _ (with a dot, 249), or 0 for the "
      "default topic");
}

CLI::Option* add_topic_option(CLI::App& app, std::string& to) {
  return app.add_option("-t,--topic", to, "topic name; 0 is the default topic")
      ->required()
      ->type_name("NAME")
      ->check(names_a_topic());
}

} // namespace lance::client::cli
