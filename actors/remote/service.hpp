// The tiered storage service of a node with [remote]. It owns the thread `lance-remote` and its
// tasks, and routes their calls to the actors of the internal logs. No call waits for the store.
//
// The main thread makes, starts and stops the service, which outlives all actors.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "actors/messages/reply_address.hpp"
#include "actors/remote/counted_store.hpp"
#include "actors/remote/scheduler_thread.hpp"
#include "actors/remote/segment_service.hpp"
#include "cluster/remote/bucket_manager.hpp"
#include "cluster/remote/checkpoint_uploads.hpp"
#include "cluster/remote/lost_logs.hpp"

namespace lance::actors {
struct bucket_change_ended;
struct capture_tables;
struct commit_bucket_entries;
struct describe_partitions;
struct log_opened;
} // namespace lance::actors

namespace lance::actors::remote {

/// Each function sends its message to the actor that bucket_messages.hpp names.
struct service_routes {
  std::function<void(capture_tables)> capture{};
  std::function<void(commit_bucket_entries)> commit{};
  std::function<void(bucket_change_ended)> response{};
  std::function<void(log_opened)> restored{};          ///< The message goes to the metadata actor.
  std::function<void(describe_partitions)> describe{}; ///< So does this one.
};

class service final : private cluster::remote::manager_host {
 public:
  /// `files` and `status` outlive the service.
  service(std::unique_ptr<scheduler_thread> thread, const config::config& values,
          storage::disk& files, remote_board& status, std::size_t shards);
  ~service();

  void start(service_routes routes);
  /// Abandons all requests, and forgets the routes. Later calls of the actors have no effect.
  void stop();

  [[nodiscard]] segment_service& segments() noexcept { return segments_; }

  // The metadata actor calls the next three functions.
  void set_state(std::optional<cluster::remote::bucket_state> state, bool has_level);
  void change(const wire::bucket_change& asked, const reply_address& to);
  /// The response is a log_opened with this cookie.
  void restore(cluster::remote::lost_log lost, std::uint64_t cookie);

 private:
  runtime::task<std::optional<cluster::remote::captured_tables>> capture(log_id log,
                                                                         byte_offset from) override;
  runtime::task<bool> commit(term in_term, cluster::remote::encoded_entries entries) override;
  uuid new_store_id() override;
  void state_stored(log_id log, std::optional<std::uint64_t> at_ns) override;
  void kept_folders_counted(std::uint64_t count) override;

  template <class Reply, class Message>
  runtime::task<Reply> ask_actor(const std::function<void(Message)>& route, Message message);
  runtime::task<cluster::remote::uploaded_logs> find_uploaded_logs();
  void show_standing();

  const std::unique_ptr<scheduler_thread> thread_;
  const std::string url_;
  remote_board& status_;
  counted_store store_;
  service_routes routes_;
  bool has_level_ = true;
  wire::remote_standing logged_standing_ = wire::remote_standing::unknown;
  cluster::remote::bucket_manager manager_;
  cluster::remote::compacted_uploads compacted_;
  segment_service segments_;
  cluster::remote::lost_logs lost_;
  cluster::remote::checkpoint_uploads checkpoints_;
};

} // namespace lance::actors::remote
