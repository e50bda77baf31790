// The replicas of partitions on this node: opened, changed and removed as the tables say, from the
// start on. Private to the metadata actor's source files.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/messages/move_throttle.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "cluster/metadata/node_start.hpp"

namespace lance::cluster::remote {
class restore_claim;
}

namespace lance::actors {

struct group_positions;
struct log_continued;

class metadata_actor::replica_part {
 public:
  explicit replica_part(metadata_actor& actor) : actor_(actor) {}

  /// This node does for a log what the tables say of it now, and others learn where it is.
  /// `awaited`: this node leads `__meta`, and clients wait until the log has a leader.
  void place(log_id log, bool awaited = false);
  /// The same for all logs that the tables have, or had.
  void place_all();
  /// Gives the open logs their policies again when the format level has begun to allow uploads.
  void follow_formats();
  void note_mirrors_changed() noexcept { mirrors_changed_ = true; }
  /// Gives the logs their policies again whose topics have begun or ceased to follow a source.
  void update_mirrored();
  /// Gives the shards the throttles that hold now. They change with the table, and with the nodes
  /// that copy to the same receiver.
  void limit_copies();
  /// Clients that wait for the log stop waiting, after all messages that are under way.
  void arrive_soon(log_id log);
  /// The replica votes, and has all that was committed when it was opened.
  void caught_up(log_id log);
  /// The replica has declined its election after a declared loss. It is quarantined, and the log is
  /// then restored here as one that has lost all replicas.
  void give_up(log_id log);
  /// Moves the consumer groups back that have committed lost records, whose offsets are reused.
  void rewind_groups(const log_continued& what);
  /// Returns the internal logs of which that is not known yet.
  [[nodiscard]] std::vector<log_id> lagging_internal_logs() const;
  /// Returns whether this node is to get replicas that it has not begun to open.
  [[nodiscard]] bool more_are_due() const;

  [[nodiscard]] bool has(log_id log) const { return here_.contains(log); }
  [[nodiscard]] std::size_t count() const noexcept { return here_.size(); }
  /// How far these replicas have come since the start of the node.
  [[nodiscard]] cluster::node_start& start() noexcept { return start_; }

 private:
  struct replica_here {
    std::string topic;
    bool going = false;          ///< its files are being removed
    bool follows_source = false; ///< State of the topic when the log last got its policy.
    bool is_only_copy = false;   ///< Its last placement had no other node.
  };

  struct restoring_log {
    std::string topic;
    std::string directory;
    std::shared_ptr<cluster::remote::restore_claim> claim;
    std::uint64_t deadline_ns = 0; ///< End of the wait for the consumer groups.
    wire::log_begin begin{};       ///< Highest committed position.
    bool is_ready = false;
    unsigned steady_lookups = 0; ///< Consecutive lookups at which all `__groups` logs were led.
  };

  struct truncated_log;
  void continue_rewind(const std::shared_ptr<truncated_log>& state);
  /// Asks the group actor, which fills `found` and then resumes the cookie.
  void find_positions(const cluster::log_placement& row,
                      const std::shared_ptr<group_positions>& found, std::uint64_t cookie);

  /// Returns true while a log that has lost all replicas is being prepared. Afterwards `begin` is
  /// where the log begins if it has no files.
  bool restores(const cluster::topic& topic, const cluster::log_placement& row,
                std::optional<wire::log_begin>& begin);
  /// Asks the leader of `__meta` to record the loss of a log that was given up, until it has.
  void request_restore(log_id log, const std::string& directory);
  [[nodiscard]] term first_term_of_lost(log_id log) const;
  /// Returns a cookie for log_opened that runs `step`, unless the restore was cancelled.
  std::uint64_t restore_step(log_id log, std::function<void(bool made)> step);
  void find_readers(log_id log);
  void find_readers_after(log_id log, std::chrono::milliseconds pause);
  void readers_found(log_id log, const group_positions& found);
  /// Returns true if a restore from the bucket has begun.
  bool restores_from_bucket(const cluster::topic& topic, const cluster::log_placement& row);
  /// Returns true while the log start offset is being advanced past the uploaded records that the
  /// operator has skipped.
  bool passes_skipped_uploads(const cluster::log_placement& row);
  /// The log is deleted or has moved, and then counts as a replica that is to be removed.
  void cancel_restore(log_id log);
  void arrive_late(log_id log);
  void open(const cluster::topic& topic, const cluster::log_placement& row);
  void opened(log_id log, bool is_new, bool made, errc refusal);
  void remove(log_id log);

  metadata_actor& actor_;
  std::map<log_id, replica_here> here_;
  std::map<log_id, restoring_log> restoring_;
  std::set<log_id> given_up_; // These logs stay closed until their placement has no lost node.
  std::set<log_id> current_internal_logs_;
  cluster::node_start start_;
  bool opened_without_bucket_ = false; // A log has got its policy while no bucket could be used.
  bool mirrors_changed_ = false;
  std::shared_ptr<move_throttle> throttle_ = std::make_shared<move_throttle>();
};

} // namespace lance::actors
