// The metadata actor publishes the mirrors to the other actors of its node as an immutable view.
// The board beside it has what the threads of links and the actors tell each other.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

/// Any thread may call a forwarder.
class batch_forwarder {
 public:
  /// The code is Kafka's, as the client gets it.
  using completion = std::function<void(const cluster::mirror::source_produced&)>;
  virtual ~batch_forwarder() = default;

  /// Sends a batch to the source, and calls `done` once, on any thread. Does not block. Returns
  /// false and calls nothing if the queue is full, or the topic is no longer `forwarding`.
  [[nodiscard]] virtual bool forward(cluster::mirror::source_partition to,
                                     std::vector<std::byte> batch, completion done) = 0;
};

/// A node has one board. Any thread may call it, and no call waits for more than a short lock.
class mirror_board {
 public:
  struct log_progress {
    bool is_fetching = false;
    std::uint64_t complete_ns = 0;
  };
  /// A fetcher replaces the progress of all logs of its link.
  void set_progress(const std::string& link, std::map<log_id, log_progress> logs);
  /// Returns nothing if no fetcher has tried the log yet.
  [[nodiscard]] std::optional<log_progress> progress_of(log_id log) const;

  /// A null forwarder removes that of the link.
  void set_forwarder(const std::string& link, std::shared_ptr<batch_forwarder> forwarder);
  [[nodiscard]] std::shared_ptr<batch_forwarder> forwarder_of(std::string_view link) const;

  void add_jump(const std::string& topic, std::uint64_t sequences);
  [[nodiscard]] std::uint64_t jumped(std::string_view topic) const;

  /// A client was not allowed to create this topic. The board keeps 100 names for each link.
  void note_refused_name(const std::string& link, std::string_view topic);
  [[nodiscard]] std::vector<std::string> take_refused_names(std::string_view link);

 private:
  template <class T>
  using by_name = std::map<std::string, T, std::less<>>;
  mutable std::mutex guard_;
  by_name<std::map<log_id, log_progress>> progress_;
  by_name<std::shared_ptr<batch_forwarder>> forwarders_;
  by_name<std::uint64_t> jumps_;
  by_name<std::set<std::string>> refused_names_;
};

struct mirrored_log {
  const wire::mirror_topic* row = nullptr; ///< The row is null for a log that is not mirrored.
  std::uint32_t partition = 0;
};

class mirror_view {
 public:
  mirror_view(std::shared_ptr<const cluster::mirror::mirror_tables> tables,
              std::shared_ptr<mirror_board> board);
  /// Makes a view with one more log, without copying the tables. tables()->topics lacks the log.
  /// The previous view's table has the row, and partition 0 brings the topic.
  mirror_view(const std::shared_ptr<const mirror_view>& previous, topic_id topic, log_id log,
              mirrored_log added);

  /// Returns how many logs the view has beyond its tables.
  [[nodiscard]] std::size_t added_logs() const noexcept { return base_ ? logs_.size() : 0; }
  [[nodiscard]] std::size_t log_count() const noexcept {
    return logs_.size() + (base_ ? base_->logs_.size() : 0);
  }
  [[nodiscard]] const std::shared_ptr<const cluster::mirror::mirror_tables>&
  tables() const noexcept {
    return tables_;
  }
  [[nodiscard]] const cluster::mirror::mirrors& table() const noexcept { return tables_->table; }
  [[nodiscard]] const std::shared_ptr<mirror_board>& board() const noexcept { return board_; }
  /// The rows live as long as the view.
  [[nodiscard]] const wire::mirror_topic* row_of(topic_id topic) const noexcept;
  [[nodiscard]] mirrored_log find(log_id log) const noexcept;
  /// Returns the source's id of a topic, if it has one.
  [[nodiscard]] std::optional<std::array<std::byte, 16>> uuid_of(topic_id topic) const noexcept;
  [[nodiscard]] std::optional<topic_id>
  topic_of(const std::array<std::byte, 16>& id) const noexcept;

 private:
  void add_topic(topic_id topic, const wire::mirror_topic& row);

  std::shared_ptr<const cluster::mirror::mirror_tables> tables_;
  std::shared_ptr<mirror_board> board_;
  std::shared_ptr<const mirror_view> base_; ///< With a base the maps have only the added logs.
  std::map<topic_id, const wire::mirror_topic*> rows_;
  std::map<log_id, mirrored_log> logs_;
  std::map<topic_id, std::array<std::byte, 16>> uuids_;
  std::map<std::array<std::byte, 16>, topic_id> topics_;
};

} // namespace lance::actors
