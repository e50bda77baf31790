// This part of the metadata actor connects the tables of `__meta` with the bucket. It tells the
// thread `lance-remote` the facts of this node, gives it snapshots, and writes its entries. While
// the node leads `__meta`, the part also writes the starts that leaders of copied logs report.
//
// A node without [remote] has the part too, because other nodes of its cluster may have a bucket.
// The class is private to the metadata actor's source files.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "actors/messages/bucket_messages.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "cluster/remote/bucket_note.hpp"

namespace lance::actors {

class metadata_actor::bucket_part {
 public:
  explicit bucket_part(metadata_actor& actor) : actor_(actor) {}

  /// The tables or the leadership may have changed.
  void publish();
  void tick();
  void take(std::span<const wire::start_report> starts);
  /// Returns true if the request was ChangeBucket, which is answered then or later.
  bool handle(const control_request& request);
  void capture(const capture_tables& wanted) const;
  void commit(commit_bucket_entries wanted);
  void answer(const bucket_change_ended& what);

 private:
  [[nodiscard]] bool has_level() const;
  [[nodiscard]] std::optional<cluster::bucket_facts> facts();
  void follow_store();
  void hold_for_copy();
  void write_starts();
  void plan_starts();

  metadata_actor& actor_;
  std::optional<cluster::bucket_note> note_; ///< The file is read when the tables have a bucket.
  uuid cluster_{};
  std::optional<cluster::bucket_facts> published_;
  std::optional<bool> published_level_;
  std::map<log_id, wire::start_report> starts_; ///< These reports wait for their entries.
  bool writes_starts_ = false;
  bool writes_hold_ = false;
  uuid noted_store_{};
  bool note_failed_ = false;
};

} // namespace lance::actors
