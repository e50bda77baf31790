// The gate is asked before every command of LWP. It finds the resources that the payload names, and
// asks the authorizer for the right in the command's row of the table of operations. It refuses a
// command without a row. The functions are pure; one thread uses a topic_names.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "actors/auth/access_book.hpp"
#include "actors/auth/authorizer.hpp"
#include "actors/messages/caller.hpp"
#include "actors/messages/operations.hpp"
#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "wire/control.hpp"

namespace lance::actors {

/// The names of topics by id, and which logs are theirs, kept by whoever owns a gate. Topic 0 is
/// always there.
class topic_names {
 public:
  void add(topic_id id, std::string name);
  void remove(topic_id id) { names_.erase(id.value); }
  /// A log that is not the topic's partition 0, whose number is the topic's.
  void add_log(log_id log, topic_id topic);
  void remove_log(log_id log);
  /// Of a topic or any of its logs. Empty when there is no such topic (here, yet).
  [[nodiscard]] std::string_view find(std::uint32_t id) const noexcept;
  /// Whether the number is higher than all that were ever added: numbers rise, so that this may be
  /// a new topic or partition which others have heard of before.
  [[nodiscard]] bool may_be_new(std::uint32_t id) const noexcept;
  /// The topic of a log; the same number where none is known.
  [[nodiscard]] std::uint32_t topic_of(std::uint32_t log) const noexcept;

 private:
  // Each batch asks for the topic of its log. Partitions have consecutive ids, and the rows of a
  // thousand stay in the CPU's caches, which a node of the map for each log would not.
  static constexpr std::uint32_t row_logs = 32;
  struct log_row {
    std::uint32_t known = 0; ///< The bit of a log is set if `topics` has its topic.
    std::array<std::uint32_t, row_logs> topics{};
  };

  std::unordered_map<std::uint32_t, std::string> names_;
  std::unordered_map<std::uint32_t, log_row> topics_; ///< The key is a log's id / row_logs.
  std::uint32_t newest_topic_ = 0;
  std::uint32_t newest_log_ = 0;
};

/// May this caller append to the topic?
[[nodiscard]] permission judge_ingest(const access_book& book, const caller& who,
                                      std::uint32_t topic, const topic_names& names) noexcept;

/// The audit log names the right that was checked last, which is the missing one after a refusal.
struct checked_right {
  std::optional<cluster::needed_right> right{};
  std::string name{}; ///< The name is that of a topic, group or transactional id, or `*`.
};

/// May it ask this? A payload that cannot be read is allowed: its handler refuses it unread.
[[nodiscard]] permission judge_request(const access_book& book, const caller& who,
                                       wire::command code, byte_view payload,
                                       const topic_names& names, checked_right& checked);

/// Returns the topic that a command with a right on a topic names, or else an empty text.
[[nodiscard]] std::string topic_named_by(wire::command code, byte_view payload,
                                         const topic_names& names);

/// Whether the node that answers has to know the caller, since the answer depends on its rights.
[[nodiscard]] bool goes_by_caller(const access_book& book, wire::command code) noexcept;

/// Whether a change of tokens and rules takes from the caller the right to make another one. A
/// token that the book did not have before counts all the same: the file of another node has it.
[[nodiscard]] bool loses_administration(const access_book& before, const access_book& after,
                                        const caller& who, std::uint64_t now_s);

/// Says which topics, groups and transactional ids an answer may hold.
class visible_names {
 public:
  /// Without `who` every name is visible.
  visible_names(const access_source* access, const caller* who);
  /// As in Kafka, an ACL to describe the cluster shows all names in the lists of groups, replicas
  /// and log directories.
  [[nodiscard]] static visible_names in_cluster_lists(const access_source* access,
                                                      const caller* who);

  [[nodiscard]] bool has(std::string_view topic) const noexcept;
  /// In LWP, the right to describe a topic shows its settings too, unless an ACL denies
  /// DescribeConfigs.
  [[nodiscard]] bool has_settings(std::string_view topic) const noexcept;
  [[nodiscard]] bool has_group(std::string_view group) const noexcept;
  [[nodiscard]] bool has_transaction(std::string_view id) const noexcept;
  [[nodiscard]] bool has_all_topics() const noexcept;
  /// Tells whether the caller has a right on the cluster that shows a part of an answer.
  [[nodiscard]] bool has_right(const cluster::needed_right& right) const noexcept;

 private:
  std::shared_ptr<const access_book> book_; ///< null: all
  const caller* who_;
  bool all_names_ = false;
};

} // namespace lance::actors
