// The ledger is the model of one log in one cluster. It knows which records readers must get, and
// which objects belong to the log's present history. A restored cluster begins with a copy of it.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "cluster/raft/log_terms.hpp"
#include "storage/log/log.hpp"
#include "storage/remote/segment_metadata.hpp"
#include "tests/sim/node/payloads.hpp"
#include "tests/sim/remote/environment.hpp"

namespace lance::sim::remote {

class ledger {
 public:
  ledger(environment& world, log_id log) : world_(&world), log_(log) {}

  /// A leader has appended the batch.
  void placed(batch_number number, term in_term, keyed_batch batch);
  /// A replica with these terms knows that the batches below `end` are committed.
  void committed(const cluster::log_terms& terms, batch_number end);
  /// From now on a record may be gone when a later one has its key.
  void allow_compaction();
  /// The batches below this one are deleted, which the deletion_checker has allowed.
  void retain_from(batch_number start);
  /// A node has begun to upload the object, or relies on it.
  void stored(const storage::remote::segment_key& key);

  /// A majority is lost. The remaining replica has these terms, and commits from `fork` on again.
  void rewind(const cluster::log_terms& terms, batch_number fork);
  /// The remaining replica has only deleted batches, and continues with these numbers.
  void skip_to(batch_number start, record_number record);
  /// The log was restored. `was_readable` tells which objects the restore must have used, and the
  /// records below `hidden` must not return.
  void restored(const std::function<bool(const storage::remote::segment_key&)>& was_readable,
                record_number hidden);
  /// The first opening behind a restore decides where the log continues, and returns true.
  bool opened(const storage::log& log);

  void check_read(std::uint64_t number, const keyed_record& found);
  /// A reader has got none of the records [first, end).
  void check_skipped(std::uint64_t first, std::uint64_t end);

  /// Returns the lowest number of a record that readers must get, or else end_record().
  [[nodiscard]] std::uint64_t first_owed() const;
  /// Returns where the log has continued after its last restore.
  [[nodiscard]] batch_number begin_number() const noexcept { return begin_; }
  [[nodiscard]] batch_number end_number() const noexcept { return end_; }
  [[nodiscard]] std::uint64_t end_record() const noexcept { return end_record_; }
  /// Returns the last DeleteRecords since the last loss or restore.
  [[nodiscard]] record_number deleted_before() const noexcept { return deleted_; }
  /// Returns the highest DeleteRecords of all times, which a restored log may contain.
  [[nodiscard]] record_number ever_deleted() const noexcept { return ever_deleted_; }

 private:
  struct row {
    std::uint64_t value = 0;
    char key = 0;
    std::uint64_t producer = 0;
    batch_number batch{};
    std::optional<batch_number> decided_at{}; // An open transaction has no such batch yet.
    bool is_owed = false;
  };

  void add(const keyed_batch& batch);
  void decide(std::uint64_t number, bool commits);
  void cut(batch_number end, std::uint64_t end_record);

  environment* world_;
  log_id log_;
  std::map<std::pair<batch_number, term>, keyed_batch> placed_;
  std::map<std::uint64_t, row> entries_; // The key is the record number. Markers have no row.
  std::map<batch_number, std::uint64_t> first_records_;
  std::set<storage::remote::segment_key> objects_;
  std::set<storage::remote::segment_key> decided_; // These had no open transaction at their upload.
  batch_number begin_{1};
  batch_number end_{1};
  std::uint64_t end_record_ = 0;
  record_number deleted_;
  record_number ever_deleted_;
  record_number hidden_;
  std::uint64_t inherited_end_ = 0; // The records below may be those of any earlier history.
  batch_number retained_from_{1};
  bool may_compact_ = false;
  bool awaits_opening_ = false;
};

} // namespace lance::sim::remote
