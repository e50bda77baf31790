// The forwarder sends the batches of clients to the source of one link, on a thread of its own,
// which starts with the first batch. Any thread may call the functions.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "actors/messages/mirror_view.hpp"
#include "cluster/mirror/source_cluster.hpp"

namespace lance::actors::mirror {

class source_forwarder final : public batch_forwarder {
 public:
  explicit source_forwarder(std::unique_ptr<cluster::mirror::source_cluster> source);
  /// Stops as stop() does.
  ~source_forwarder() override;

  bool forward(cluster::mirror::source_partition to, std::vector<std::byte> batch,
               completion done) override;
  /// From now on the forwarder takes only batches of these topics. It still sends queued batches of
  /// others, for which a cut-over waits, unless the node's tables are no longer current.
  void set_topics(std::set<std::string, std::less<>> topics, bool tables_current = true);
  /// These three functions call take(), put_back() and failures() of forwarding_log under a lock.
  [[nodiscard]] std::vector<wire::mirror_forwarding> take_outcomes();
  void put_back(const std::vector<wire::mirror_forwarding>& outcomes);
  [[nodiscard]] std::uint64_t failures() const;
  /// Returns true if no batch of the topic is queued or in flight.
  [[nodiscard]] bool is_idle(std::string_view topic) const;
  [[nodiscard]] std::uint64_t forwarded_bytes() const noexcept;
  /// Fails all pending batches with NOT_ENOUGH_REPLICAS, and joins the thread. The owner first
  /// closes the connections of the source.
  void stop();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace lance::actors::mirror
