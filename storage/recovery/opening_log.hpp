// A log while it is opened: what the steps of opening (open_log.cpp) share. Blocks; one thread.
#pragma once

#include <optional>
#include <string>

#include "storage/disk/gap_file.hpp"
#include "storage/format/log_files.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/recovery/recovery.hpp"
#include "storage/recovery/segment_decision.hpp"

namespace lance::storage {

/// The outcome is that the quarantine has no room. Then nothing was cut or moved.
template <class T>
[[nodiscard]] bool lacks_room(const result<T>& outcome) noexcept {
  return !outcome && outcome.error().code == errc::exhausted;
}

struct opening_log {
  opening_log(const log_environment& environment, const log_policy& policy);

  const log_environment& environment;
  const log_policy& policy;
  storage::disk& disk;
  log_files files;
  opened_log made; ///< so far
  /// The file `fenced`, which the operator's command lifts if the log takes writes in the end.
  std::optional<fence_note> lifted_fence;
  index_entry last;          ///< of the last batch in `made`
  bool names_durable = true; ///< those of all segments in `made`

  [[nodiscard]] std::string path(std::string_view name) const {
    return layout::join(policy.directory, name);
  }
  [[nodiscard]] std::string index_path(segment_id id) const { return path(layout::index_name(id)); }
  [[nodiscard]] bool fenced() const noexcept { return made.report.fenced.has_value(); }
  [[nodiscard]] fence_reason fence() const noexcept;
  /// Returns where the first segment begins, or will begin.
  [[nodiscard]] log_place start_of_segments() const noexcept;
  /// The files are a copy, and no other node has the log. A copied replica that lacks batches gets
  /// them from the others, as any replica.
  [[nodiscard]] bool is_only_copy() const noexcept {
    return environment.copied && !policy.replicated;
  }

  /// Fences the log until there is room in the quarantine. A fence that was to be lifted stays.
  void wait_for_room(const error& why);
  /// The log is damaged: it takes no writes, and its files stay as they are.
  void damage_from(batch_number number);
  /// Reports that the files of a copied log end before `next`.
  void report_copy_end(batch_number next, std::uint64_t known_lost) const;
  /// The caller is about to continue without acknowledged batches. If they are a coordinator's,
  /// the node's file `set_back` gets the time. Errors: io_failed.
  result<> prepare_loss();

  /// Of an active segment. Without read-ahead, see end_of_data() in quarantine.cpp.
  result<std::unique_ptr<gap_file>> open_active(const std::string& name);
  /// Cuts off what lies behind the last intact batch. Returns how many bytes. Errors: exhausted,
  /// io_failed.
  result<std::uint64_t> quarantine_tail(file& data, const recovered_segment& found);
  /// Returns where the file is. Errors: exhausted, io_failed.
  result<std::string> move_to_quarantine(const std::string& name);
  /// The same, and reports it.
  result<> quarantine_file(const std::string& name);
  /// The names of the log's files, and of the directories above, are durable on return.
  result<> make_names_durable();
};

} // namespace lance::storage
