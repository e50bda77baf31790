// The blocking calls of a Kafka source. cluster::mirror::source_cluster documents their results.
// The thread that owns the session calls them.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/mirror/source_session.hpp"

namespace lance::actors::mirror::from_kafka {

// The calls for topics and partitions are in source_topics.cpp.
[[nodiscard]] call_results<wire::topic_settings> read_settings(session& source,
                                                               std::span<const std::string> topics);
[[nodiscard]] call_results<std::uint64_t> read_sizes(session& source,
                                                     std::span<const std::string> topics);
[[nodiscard]] call_results<std::int64_t>
read_offsets(session& source, std::span<const cluster::mirror::source_partition> partitions,
             cluster::mirror::source_position which, std::int64_t time_ms);
[[nodiscard]] call_results<cluster::mirror::source_epoch_end>
read_epoch_ends(session& source, std::span<const cluster::mirror::source_epoch> epochs);
[[nodiscard]] call_results<std::vector<cluster::mirror::source_producer>>
read_producers(session& source, std::span<const cluster::mirror::source_partition> partitions);

// The calls for ACLs are in source_acls.cpp.
[[nodiscard]] call_result<std::vector<wire::acl>>
read_acls(session& source, const wire::acl_filter& filter, std::int32_t broker);
[[nodiscard]] cluster::mirror::default_access read_default_access(session& source);
[[nodiscard]] call_result<> send_create_acls(session& source, std::span<const wire::acl> acls);
[[nodiscard]] call_result<> send_delete_acls(session& source, std::span<const wire::acl> acls);

// This call is in source_group_configs.cpp.
[[nodiscard]] call_results<wire::group_config>
read_group_configs(session& source, std::span<const std::string> groups);

/// The calls for groups and transactional ids go to their coordinators.
class coordinators {
 public:
  explicit coordinators(session& source) : source_(source) {}

  [[nodiscard]] call_result<std::vector<std::string>> groups();
  [[nodiscard]] call_results<std::uint32_t> members(std::span<const std::string> names);
  [[nodiscard]] call_results<std::vector<wire::mirror_offset>>
  group_offsets(std::span<const std::string> names, bool stable);
  [[nodiscard]] call_result<> commit(std::span<const wire::mirror_offset> offsets);
  [[nodiscard]] call_result<std::vector<cluster::mirror::source_transaction>>
  transactions(const cluster::mirror::transaction_filter& filter);
  [[nodiscard]] call_result<> abort_transaction(const std::string& id);

 private:
  [[nodiscard]] call_results<std::int32_t> look_up(std::span<const std::string> keys,
                                                   std::int8_t key_type);
  /// Returns the coordinator of each group. Where it is negative, `results` has the reason.
  template <class T>
  [[nodiscard]] std::vector<std::int32_t> of_groups(std::span<const std::string> names,
                                                    call_results<T>& results);
  template <class T>
  void forget_failed(std::span<const std::string> names, const call_results<T>& results);

  session& source_;
  std::map<std::string, std::int32_t, std::less<>> known_; ///< Coordinators; evicted on failure.
};

} // namespace lance::actors::mirror::from_kafka
