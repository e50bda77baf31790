// This part of the metadata actor connects the tables of `__meta` with the bucket. It tells the
// thread `lance-remote` the facts of this node, gives it snapshots, and writes its entries. While
// the node leads `__meta`, the part also writes the starts and uploaded ends that leaders of copied
// logs report.
//
// A node without [remote] has the part too, because other nodes of its cluster may have a bucket.
// The class is private to the metadata actor's source files.
#pragma once

#include <optional>
#include <span>

#include "actors/messages/bucket_messages.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "cluster/remote/bucket_note.hpp"
#include "cluster/remote/reported_starts.hpp"

namespace lance::actors {

class metadata_actor::bucket_part {
 public:
  explicit bucket_part(metadata_actor& actor) : actor_(actor) {}

  /// The tables or the leadership may have changed.
  void publish();
  void tick();
  /// No node of the cluster has [remote], so logs that are lost later must not wait for a bucket.
  void forget_uploads();
  void take(node_id from, std::span<const wire::start_report> starts);
  /// Returns true if the request was ChangeBucket, which is answered then or later.
  bool handle(const control_request& request);
  void capture(const capture_tables& wanted) const;
  void commit(commit_bucket_entries wanted);
  void answer(const bucket_change_ended& what);

 private:
  [[nodiscard]] bool has_level() const;
  [[nodiscard]] std::optional<cluster::remote::bucket_state> facts();
  void follow_store();
  void hold_for_copy();
  void write_starts();
  void plan_starts();
  void date_losses();
  void append_loss_entries(cluster::remote::encoded_entries entries);
  void decide(const reply_address& to, const wire::bucket_change& asked);
  [[nodiscard]] cluster::remote::encoded_entries
  plan_settlement(const wire::bucket_change& asked, wire::bucket_changed& response) const;
  [[nodiscard]] cluster::remote::encoded_entries plan_skips(wire::bucket_changed& response) const;

  metadata_actor& actor_;
  std::optional<cluster::remote::bucket_note>
      note_; ///< The file is read when the tables have a bucket.
  uuid cluster_{};
  std::optional<cluster::remote::bucket_state> published_;
  std::optional<bool> published_level_;
  cluster::remote::reported_starts starts_; ///< These reports wait for their entries.
  bool writes_starts_ = false;
  bool writes_hold_ = false;
  uuid noted_store_{};
  bool note_failed_ = false;
  std::size_t loss_entries_ = 0; ///< Uncommitted entries of append_loss_entries().
};

} // namespace lance::actors
