// Drives one pass of compaction. Its steps run on the compaction thread, and the log's replica
// makes each switch durable before the next step begins.
//
// The pass counts as a read of its log until it has ended. So the log is not reopened, moved or
// deleted while the thread uses its directory, and the pass is cancelled when the log waits for
// that.
//
// log_compaction owns the object, and calls it on the storage actor's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "actors/compaction/compaction_client.hpp"
#include "actors/compaction/replaced_files.hpp"
#include "storage/compaction/pass.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

class running_pass {
 public:
  /// `thread` has the turn. No step may be under way when the object is destroyed.
  running_pass(shard_context& shard, shard_log& log, compaction_client& thread,
               storage::pass_input input);

  /// Does what can be done without waiting. Returns true when the pass has ended.
  [[nodiscard]] bool advance();
  /// Ends the pass behind its current step. Its earlier switches stay valid.
  void cancel();

  /// Returns whether a change of the log may give advance() something to do.
  [[nodiscard]] bool needs_log() const noexcept;
  [[nodiscard]] shard_log& log() const noexcept { return log_; }
  [[nodiscard]] const storage::pass_counts& counts() const noexcept { return counts_; }
  [[nodiscard]] std::uint64_t began_ns() const noexcept { return began_ns_; }
  /// A cancelled pass has neither finished nor failed.
  [[nodiscard]] bool finished() const noexcept { return finished_; }
  [[nodiscard]] const std::optional<error>& failure() const noexcept { return failure_; }

 private:
  enum class stage : std::uint8_t { stepping, offering_switch, switching, cleaning_up };

  [[nodiscard]] bool log_closes() const noexcept;
  void step_or_end();
  void start_step();
  [[nodiscard]] std::uint64_t run_step(std::size_t bytes, bool urgent);
  void finish_step();
  void offer_switch();
  void finish_switch();
  void fail_with(const error& why);
  void clean_up();

  shard_context& shard_;
  shard_log& log_;
  compaction_client& thread_;
  const std::uint64_t began_ns_;
  const batch_number start_; // The log began here when the pass took its inputs.
  stage stage_ = stage::stepping;
  bool cancelled_ = false;
  bool finished_ = false;
  std::optional<error> failure_;

  // While a step is under way, only the compaction thread uses the following members.
  const std::string directory_;
  std::shared_ptr<storage::disk> disk_;
  replaced_files replaced_;
  std::optional<storage::compaction_pass> pass_;
  result<std::optional<storage::compaction_switch>> stepped_;
  storage::pass_counts counts_; // The metrics have these counts.
  bool check_space_ = true;
};

} // namespace lance::actors
