// Where a tee delivers: each kind of target is a form of this. Used by the tee's own thread alone;
// calls block until the deadline at most, and end at once when the tee is stopped.
#pragma once

#include <memory>
#include <optional>

#include "actors/tees/tee_reach.hpp"
#include "client/net/connector.hpp"
#include "client/net/deadline.hpp"
#include "client/net/failure.hpp"
#include "cluster/metadata/tees.hpp"
#include "wire/batch_commands.hpp"

namespace lance::actors {

/// Whole batches of the log. Their bytes live until the next load is read.
struct tee_load {
  cluster::tee_cursor from; ///< before them
  byte_offset next{};       ///< behind them
  wire::batches_view batches;
  bool compacted = false; ///< Compaction has removed records before, between or in the batches.
  std::optional<record_number> from_record{}; ///< The cursor is at this record, if that is known.
};

class tee_sink {
 public:
  virtual ~tee_sink() = default;

  /// The cursor behind the load, once the target has said that it has all of it. After a failure
  /// the same load may be delivered again. Failures with a meaning of their own: unknown_producer,
  /// fenced (tee_course::forgotten()), too_large (tee_course::take_less()).
  [[nodiscard]] virtual client::outcome<cluster::tee_cursor> deliver(const tee_load& load,
                                                                     client::deadline until) = 0;
};

/// What a node copies, and of which log.
struct tee_task {
  cluster::tee row;
  std::string topic; ///< that is copied
  log_id log{};
  node_id node{}; ///< this one
};

/// How tees get out of this process, and into it.
struct tee_means {
  client::dialer inner; ///< to the node itself, whatever the address
  client::dialer outer; ///< a plain connection
  tee_reach reach;      ///< of tees whose addresses are judged
  std::string ca;       ///< path of the authorities for encrypted targets; empty: the system's
  std::string token_file;
  std::chrono::milliseconds timeout{10'000}; ///< until a target has taken a load
};

[[nodiscard]] std::unique_ptr<tee_sink> make_tee_sink(const tee_task& task, const tee_means& means);

/// The token that is shown to this target: what follows its `host:port` on a line of the file.
/// Empty where no line names it. Tokens are bound to who may see them, since whoever administers a
/// topic names its targets. Fails when the file cannot be read, or has a line that cannot be
/// understood and may be the one: records that need a token do not go out without it.
[[nodiscard]] client::outcome<std::string> tee_token(const std::string& file,
                                                     const client::endpoint& where);

} // namespace lance::actors
