#include "cluster/entries/entry.hpp"

namespace lance::cluster {

namespace {

std::vector<std::byte> without_fields(entry_kind kind) {
  return {std::byte{entry_format_version}, static_cast<std::byte>(kind)};
}

} // namespace

std::vector<std::byte> encode_summary_begins() {
  return without_fields(entry_kind::summary_begins);
}

std::vector<std::byte> encode_summary_ends() {
  return without_fields(entry_kind::summary_ends);
}

result<entry_kind> kind_of(byte_view entry) noexcept {
  if (entry.size() < entry_head_bytes || entry.size() > long_topic_entry_bytes_max)
    return fail(errc::bad_format);
  if (std::to_integer<std::uint8_t>(entry[0]) != entry_format_version)
    return fail(errc::unsupported);
  const auto kind = static_cast<entry_kind>(std::to_integer<std::uint8_t>(entry[1]));
  switch (kind) {
  case entry_kind::begun_topic_created:
  case entry_kind::begun_topic_kept:
  case entry_kind::topic_with_settings_created:
  case entry_kind::topic_with_settings_kept:
  case entry_kind::settings_changed:
    return entry.size() <= topic_entry_bytes_max ? result<entry_kind>{kind}
                                                 : fail(errc::bad_format);
  case entry_kind::topic_with_long_settings_created:
  case entry_kind::topic_with_long_settings_kept:
  case entry_kind::long_settings_changed:
  case entry_kind::mirror_link_kept:
  case entry_kind::mirror_link_removed:
  case entry_kind::mirror_topic_kept:
  case entry_kind::mirror_marks_changed:
  case entry_kind::mirror_offsets_saved:
    return kind;
  case entry_kind::summary_begins:
  case entry_kind::summary_ends:
    return entry.size() == entry_head_bytes ? result<entry_kind>{kind} : fail(errc::bad_format);
  case entry_kind::topic_created:
  case entry_kind::topic_deleted:
  case entry_kind::policy_changed:
  case entry_kind::next_topic_id:
  case entry_kind::topic_kept:
  case entry_kind::node_kept:
  case entry_kind::node_removed:
  case entry_kind::log_placed:
  case entry_kind::log_start_moved:
  case entry_kind::next_partition_log:
  case entry_kind::formats_raised:
  case entry_kind::removed_node_kept:
  case entry_kind::group_logs_recovered:
  case entry_kind::resized_log_placed:
  case entry_kind::throttles_kept:
  case entry_kind::token_kept:
  case entry_kind::token_with_keys_kept:
  case entry_kind::quota_kept:
  case entry_kind::user_kept:
  case entry_kind::acls_added:
  case entry_kind::acls_removed:
  case entry_kind::missing_groups_kept:
  case entry_kind::token_removed:
  case entry_kind::access_kept:
  case entry_kind::access_closed:
  case entry_kind::offset_committed:
  case entry_kind::offsets_dropped:
  case entry_kind::tee_kept:
  case entry_kind::tee_moved:
  case entry_kind::tee_removed:
  case entry_kind::ownership_kept:
  case entry_kind::folders_kept:
  case entry_kind::older_objects_kept:
  case entry_kind::kept_objects_given_up:
  case entry_kind::first_record_kept:
  case entry_kind::remote_log_lost:
  case entry_kind::log_restored:
  case entry_kind::cluster_continued:
  case entry_kind::epochs_skipped:
  case entry_kind::rewind_kept:
  case entry_kind::rewind_settled:
  case entry_kind::log_loss_kept:
  case entry_kind::uploaded_end_kept:
    return entry.size() <= entry_bytes_max ? result<entry_kind>{kind} : fail(errc::bad_format);
  }
  return fail(errc::bad_format);
}

} // namespace lance::cluster
