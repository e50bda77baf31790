// A node with [remote] has one such service. It owns the thread `lance-remote` with all its
// courses, and carries their calls to the actors of the internal logs. No call waits for the store.
//
// The main thread makes, starts and stops the service, which outlives all actors.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "actors/messages/reply_address.hpp"
#include "actors/remote/counted_store.hpp"
#include "actors/remote/remote_thread.hpp"
#include "actors/remote/segment_service.hpp"
#include "cluster/remote/bucket_keeper.hpp"
#include "cluster/remote/lost_logs.hpp"

namespace lance::actors {

struct bucket_change_ended;
struct capture_tables;
struct commit_bucket_entries;
struct log_opened;

/// Each function sends its message to the actor that bucket_messages.hpp names.
struct remote_routes {
  std::function<void(capture_tables)> capture{};
  std::function<void(commit_bucket_entries)> commit{};
  std::function<void(bucket_change_ended)> answer{};
  std::function<void(log_opened)> restored{}; ///< The message goes to the metadata actor.
};

class remote_service final : private cluster::keeper_host {
 public:
  /// `files` and `board` outlive the service.
  remote_service(std::unique_ptr<remote_thread> thread, const config::config& values,
                 storage::disk& files, remote_board& board, std::size_t shards);
  ~remote_service();

  void start(remote_routes routes);
  /// Abandons all requests, and forgets the routes. Later calls of the actors have no effect.
  void stop();

  [[nodiscard]] segment_service& segments() noexcept { return segments_; }

  // The metadata actor calls the next three functions.
  void set_facts(std::optional<cluster::bucket_facts> facts, bool has_level);
  void change(wire::bucket_change asked, const reply_address& to);
  /// The answer is a log_opened with this cookie.
  void restore(cluster::lost_log lost, std::uint64_t cookie);

 private:
  cluster::task<std::optional<cluster::captured_tables>> capture(log_id log,
                                                                 byte_offset from) override;
  cluster::task<bool> commit(term in_term, cluster::encoded_entries entries) override;
  uuid new_store_id() override;
  void state_stored(log_id log, std::optional<std::uint64_t> at_ns) override;
  void kept_folders_counted(std::uint64_t count) override;

  template <class Reply, class Message>
  cluster::task<Reply> ask_actor(const std::function<void(Message)>& route, Message message);
  void show_standing();

  const std::unique_ptr<remote_thread> thread_;
  const std::string url_;
  remote_board& board_;
  counted_store store_;
  remote_routes routes_;
  bool has_level_ = true;
  wire::remote_standing logged_standing_ = wire::remote_standing::unknown;
  cluster::bucket_keeper keeper_;
  cluster::compacted_uploads compacted_;
  segment_service segments_;
  cluster::lost_logs lost_;
};

} // namespace lance::actors
