// These courses keep the compacted parts of the logs that this node leads in the bucket. A list is
// stored at once if compaction has removed a segment that the bucket lacks, and otherwise at most
// once in each interval. So compaction never waits for the store. design.md has the reasons.
//
// The object belongs to the loop's thread. It learns all from the disk and from the bucket, and a
// log whose compacted part does not change costs no request.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/remote/compacted_sweep.hpp"

namespace lance::cluster {

struct compacted_offer {
  log_id log{};
  std::string directory{};
  term in_term{};            ///< The node leads the log in this term.
  bool is_compacted = false; ///< Compaction is on. Without it the part only waits for retention.
};

class compacted_uploads {
 public:
  /// The first four arguments outlive the object, and `files` works on any thread.
  compacted_uploads(course_loop& loop, object_store& store, storage::disk& files,
                    owner_watch& watch, std::uint64_t interval_ns);

  /// A leader offers its log when it begins to lead, and after each change of the compacted part.
  void offer(compacted_offer offered);
  void withdraw(log_id log);

 private:
  struct led_log {
    compacted_offer offered{};
    std::uint64_t due_ns = forever_ns;
    std::uint64_t pause_ns = 0; ///< The pause doubles with each failure.
  };
  /// The value is the time until the next check, and the error a sentence.
  using check_result = tl::expected<std::uint64_t, std::string>;

  void check_at(log_id log, std::uint64_t due_ns);
  task<> dispatch();
  task<> run(log_id log);
  task<check_result> check(compacted_offer offered);
  task<check_result> store_list(compacted_key key, const std::string& directory,
                                const storage::compacted_list& list, const log_folder& folder);
  task<check_result> put(compacted_key key, object_content content);

  course_loop& loop_;
  bucket_client uploads_;
  bucket_client control_;
  storage::disk& disk_;
  owner_watch& watch_;
  const std::uint64_t interval_ns_;
  std::map<log_id, led_log> logs_;
  std::set<std::pair<std::uint64_t, log_id>> due_;
  std::set<log_id> checking_;
  std::uint64_t last_list_ms_ = 0; ///< No two lists get one key, not even if the first PUT fails.
  course_event changed_;
  course_group running_;
};

} // namespace lance::cluster
