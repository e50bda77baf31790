// Counts what one connection has done since its network actor last reported it to the client table,
// which happens once a second. Counting takes no lock, reads no clock, and allocates only for a new
// topic or error. The connection's lane owns the object.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/messages/caller.hpp"
#include "runtime/types.hpp"
#include "wire/client_report.hpp"

namespace lance::actors {

class topic_names;
struct client_entry;

/// Counts the traffic of one direction by topic.
class topic_tally {
 public:
  struct count {
    std::uint32_t topic = 0;
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
  };
  /// The traffic of topics beyond wire::client_topics_max is counted under this id.
  static constexpr std::uint32_t other_topics = ~std::uint32_t{0};

  /// Marks the log's topic as used, and makes add() count for it.
  void select(log_id log, const topic_names& names) {
    if (log.value != log_)
      select_another(log, names);
  }
  void add(std::uint64_t records, std::uint64_t bytes) noexcept {
    selected_.records += records;
    selected_.bytes += bytes;
  }
  /// Returns the used topics by ascending id. The list stays valid until clear().
  [[nodiscard]] const std::vector<count>& settle();
  [[nodiscard]] bool empty() const noexcept { return log_ == no_log && counts_.empty(); }
  void clear() noexcept;

 private:
  static constexpr std::uint32_t no_log = ~std::uint32_t{0};

  void select_another(log_id log, const topic_names& names);

  std::uint32_t log_ = no_log;
  count selected_;
  std::vector<count> counts_;
};

/// The members are those of wire::client_error.
struct error_event {
  std::string_view code{};
  std::string_view request{};
  std::string_view resource{};
  std::string_view name{};
  std::string_view operation{};
  std::string_view message{};
  std::optional<log_id> log{}; ///< The log names the topic where the name is not at hand.
  std::string_view acl{};
};

struct client_activity {
  struct pending_error {
    wire::client_error error;
    std::optional<log_id> log;
  };

  topic_tally writes;
  topic_tally reads;
  std::uint32_t requests = 0;
  std::uint32_t throttled = 0;
  bool fetches = false; ///< The last fetch of several partitions has asked for records.
  std::unique_ptr<pending_error> error;

  // The following members last as long as the connection.
  wire::spoken_protocol protocol{};
  bool introduced = false; ///< The client has had its chance to name its library.
  bool renamed = false;    ///< The client id or the library has changed since `entry` was chosen.
  /// The client has sent a request that Kafka's clients send only to an advertised address.
  bool follows_metadata = false;
  std::string library;
  std::string version;
  client_entry* entry = nullptr;
  std::shared_ptr<const caller> entry_caller; ///< The entry was chosen for this identity.
  std::uint64_t next_topics_ns = 0; ///< The topics of a waiting consumer are marked again then.

  void introduce(std::string_view library_name, std::string_view library_version);
  void note_error(const error_event& event);
  /// Notes an error reply of LWP, which has the form `CODE: sentence`.
  void note_error_reply(std::string_view request, std::string_view text,
                        std::optional<log_id> log = {});
  [[nodiscard]] bool empty() const noexcept {
    return requests == 0 && throttled == 0 && error == nullptr && writes.empty() && reads.empty();
  }
  void clear() noexcept;
};

/// Clients choose most texts, so each is cut to the length that a report holds.
[[nodiscard]] inline std::string_view client_text(std::string_view text) noexcept {
  return text.substr(0, wire::client_text_bytes_max);
}

} // namespace lance::actors
