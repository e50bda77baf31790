// These calls of a Kafka source block. cluster::mirror_source says what each one returns. The
// thread that owns the session calls them.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/mirror/source_session.hpp"

namespace lance::actors::from_kafka {

// The calls for topics and partitions are in source_topics.cpp.
[[nodiscard]] mirror_results<wire::topic_settings>
read_settings(session& source, std::span<const std::string> topics);
[[nodiscard]] mirror_results<std::uint64_t> read_sizes(session& source,
                                                       std::span<const std::string> topics);
[[nodiscard]] mirror_results<std::int64_t>
read_offsets(session& source, std::span<const cluster::source_partition> partitions,
             cluster::source_position which, std::int64_t time_ms);
[[nodiscard]] mirror_results<cluster::source_epoch_end>
read_epoch_ends(session& source, std::span<const cluster::source_epoch> epochs);
[[nodiscard]] mirror_results<std::vector<cluster::source_producer>>
read_producers(session& source, std::span<const cluster::source_partition> partitions);

// The calls for ACLs are in source_acls.cpp.
[[nodiscard]] mirror_result<std::vector<wire::acl>>
read_acls(session& source, const wire::acl_filter& filter, std::int32_t broker);
[[nodiscard]] mirror_result<> send_create_acls(session& source, std::span<const wire::acl> acls);
[[nodiscard]] mirror_result<> send_delete_acls(session& source, std::span<const wire::acl> acls);

/// The calls for groups and transactional ids go to their coordinators.
class coordinators {
 public:
  explicit coordinators(session& source) : source_(source) {}

  [[nodiscard]] mirror_result<std::vector<std::string>> groups();
  [[nodiscard]] mirror_results<std::uint32_t> members(std::span<const std::string> names);
  [[nodiscard]] mirror_results<std::vector<wire::mirror_offset>>
  group_offsets(std::span<const std::string> names);
  [[nodiscard]] mirror_result<> commit(std::span<const wire::mirror_offset> offsets);
  [[nodiscard]] mirror_result<std::vector<cluster::source_transaction>> transactions();
  [[nodiscard]] mirror_result<> abort_transaction(const std::string& id);

 private:
  [[nodiscard]] mirror_results<std::int32_t> look_up(std::span<const std::string> keys,
                                                     std::int8_t key_type);
  /// Returns the coordinator of each group. Where it is negative, `results` has the reason.
  template <class T>
  [[nodiscard]] std::vector<std::int32_t> of_groups(std::span<const std::string> names,
                                                    mirror_results<T>& results);
  template <class T>
  void forget_failed(std::span<const std::string> names, const mirror_results<T>& results);

  session& source_;
  std::map<std::string, std::int32_t, std::less<>> known_; ///< A failure removes a group's entry.
};

} // namespace lance::actors::from_kafka
