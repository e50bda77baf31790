// What the ways in which `lnc consume` reads have in common: its options, records as text, and what
// it says of records that were gone and of partitions that cannot be read. `lnc mirror missing`
// prints records in the same way.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "client/cli/output/context.hpp"
#include "client/cli/output/record_format.hpp"
#include "client/consumer/skipped_range.hpp"
#include "client/consumer/trouble_watch.hpp"
#include "client/records/decoded_record.hpp"
#include "client/records/record_filter.hpp"

namespace CLI {
class App;
}

namespace lance::client::schemas {
struct registry_options;
}

namespace lance::client::cli {

class consume_decoder;

struct consume_options {
  std::string topic;
  std::string offset = "earliest";
  std::string until = "latest";
  std::optional<std::uint32_t> partition;
  std::optional<std::uint64_t> count;
  std::optional<std::uint64_t> last;
  record_filter filter;
  std::optional<std::string> format_text;
  std::optional<record_format> format;
  bool follow = false;
  bool hex = false;
  bool raw = false;
  std::string group;
  std::string member;
  bool commit = false;
  bool decode = false;
  consume_decoder* decoder = nullptr; ///< The pointer is null without --decode.
};

/// Taken per poll: enough to make the calls cheap, few enough to stay in the cache.
inline constexpr std::size_t records_per_poll = 4096;
/// How soon an interrupt is noticed while following.
inline constexpr std::chrono::milliseconds consume_slice{200};

/// A record as the options want it, its line's end included. Inside a long line of JSON, `drain`
/// is called, and may write out and clear `to`.
void append_record(std::string& to, const context& shared, const consume_options& options,
                   std::uint32_t partition, const record& one, const decoded_record& decoded,
                   const std::function<void()>& drain);

/// Adds --decode with this help, and the options of the registry. The command has --hex and --raw.
void add_decode_options(CLI::App& command, const char* flag_help, bool& decode,
                        schemas::registry_options& registry);
/// Calls `print` with options that have a decoder if they ask for one, and returns the exit code.
[[nodiscard]] exit_code with_decoder(context& shared, consume_options options,
                                     const schemas::registry_options& registry,
                                     const std::function<exit_code(const consume_options&)>& print);

/// A topic may have more partitions than a shell lets a program have connections by default.
void allow_connections(std::size_t count);

/// Tells of records that were removed before they were read, and remembers that there were some.
/// With
/// --json also as an object on stderr, since stdout has records alone.
class gap_report {
 public:
  explicit gap_report(const context& shared) : shared_(shared) {}
  gap_report(const gap_report&) = delete;
  gap_report& operator=(const gap_report&) = delete;

  /// For the options of a reader that this outlives.
  [[nodiscard]] skipped_callback callback() {
    return [this](const skipped_range& what) {
      any_ = true;
      tell(what, reason_for(what));
    };
  }
  /// The same of what the user did not ask for: no reason to end with another code.
  [[nodiscard]] skipped_callback notice(std::string reason) {
    return [this, reason = std::move(reason)](const skipped_range& what) {
      if (!shared_.quiet)
        tell(what, reason);
    };
  }
  /// What came through is not all there was.
  [[nodiscard]] exit_code with(exit_code end) const noexcept {
    return any_ && end == exit_code::done ? exit_code::incomplete : end;
  }

 private:
  void tell(const skipped_range& what, const std::string& reason) const;
  [[nodiscard]] std::string reason_for(const skipped_range& what) const;

  const context& shared_;
  bool any_ = false;
};

/// Tells which partitions cannot be read for now, and when they are read again.
class trouble_report {
 public:
  explicit trouble_report(const context& shared) : shared_(shared) {}
  trouble_report(const trouble_report&) = delete;
  trouble_report& operator=(const trouble_report&) = delete;

  /// For the options of a reader that this outlives.
  [[nodiscard]] trouble_callback callback() {
    return [this](const partition_trouble& what, bool over) { tell(what, over); };
  }
  /// Some partition cannot be read, and that was told.
  [[nodiscard]] bool any() const noexcept { return told_ > 0; }

 private:
  void tell(const partition_trouble& what, bool over);

  const context& shared_;
  std::size_t told_ = 0;
};

/// When to give up: when nothing but retriable failures came for --timeout. The time runs from the
/// first of them, so that a program that was stopped for a while tries again.
class patience {
 public:
  explicit patience(const context& shared) : most_(shared.patience()) {}

  /// The call failed: whether it is too late for another one.
  [[nodiscard]] bool ends_with(const failure& why) noexcept {
    if (!failing_)
      until_ = deadline::after(most_);
    failing_ = true;
    return !why.retriable || until_.passed();
  }
  void reset() noexcept { failing_ = false; }
  [[nodiscard]] bool failing() const noexcept { return failing_; }

 private:
  const std::chrono::nanoseconds most_;
  deadline until_ = deadline::never();
  bool failing_ = false;
};

/// As a member of a group, which shares the topic's partitions out.
[[nodiscard]] exit_code consume_in_group(context& shared, const consume_options& options);

} // namespace lance::client::cli
