// Remembers for some seconds who has asked this node for a change. The entries of
// `__meta` name no author, so the history looks here when it notices a change.
//
// A request may fail or change nothing. If several callers have asked for the same kind of change
// at once, all of them are named. Any thread may call the class; times are steady.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>

#include "actors/messages/caller.hpp"
#include "runtime/types.hpp"
#include "wire/control.hpp"

namespace lance::actors {

enum class requested_change : std::uint8_t {
  topic_creation,
  topic_settings,
  topic_deletion,
  access,
  members,
  formats,
  leadership,
  configuration
};

inline constexpr std::size_t author_bytes_max = 255;

/// Returns the caller's identities, or `anonymous at ADDRESS`.
[[nodiscard]] std::string author_of(const caller& who);
/// Adds an author with the word `or`, unless the list names that author already.
void add_author(std::string& authors, std::string_view author);

/// Returns the subject of a request that makes a node the leader of a partition.
[[nodiscard]] std::string leadership_subject(std::string_view topic, std::uint32_t partition,
                                             node_id leader);

class change_authors {
 public:
  static constexpr std::uint64_t kept_ms = 30'000;
  static constexpr std::size_t requests_max = 1'024;

  /// Ignores commands that change no table. `topic` is empty unless the command is about a topic.
  void note(wire::command code, std::string_view topic, const caller& who, std::uint64_t now_ms);
  /// The subject is a topic, a leadership_subject(), a key of the configuration, or empty.
  void note(requested_change what, std::string_view subject, std::string_view author,
            std::uint64_t now_ms);
  /// Returns who has asked for the change, or an empty text. A request explains only one change.
  [[nodiscard]] std::string take(requested_change what, std::string_view subject,
                                 std::uint64_t now_ms);
  /// Does the same, also after take(), and changes nothing.
  [[nodiscard]] std::string peek(requested_change what, std::string_view subject,
                                 std::uint64_t now_ms);

 private:
  struct request {
    requested_change what;
    std::string subject;
    std::string author;
    std::uint64_t time_ms;
    bool taken = false;
  };

  std::mutex guard_;
  std::deque<request> requests_;
};

} // namespace lance::actors
