// The mirror actor publishes here, for the threads of all links, the state that it has received
// from the metadata actor. Any thread may call the functions.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "actors/messages/mirror_messages.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::actors::mirror {

class link_view {
 public:
  void set(std::shared_ptr<const cluster::mirror::mirror_tables> tables) {
    const std::lock_guard lock{guard_};
    tables_ = std::move(tables);
  }
  void set(mirror_duties duties) {
    auto shared = std::make_shared<const mirror_duties>(std::move(duties));
    const std::lock_guard lock{guard_};
    duties_ = std::move(shared);
  }
  /// The result is never null.
  [[nodiscard]] std::shared_ptr<const cluster::mirror::mirror_tables> tables() const {
    const std::lock_guard lock{guard_};
    return tables_;
  }
  /// The result is never null.
  [[nodiscard]] std::shared_ptr<const mirror_duties> duties() const {
    const std::lock_guard lock{guard_};
    return duties_;
  }

 private:
  mutable std::mutex guard_;
  std::shared_ptr<const cluster::mirror::mirror_tables> tables_ =
      std::make_shared<const cluster::mirror::mirror_tables>();
  std::shared_ptr<const mirror_duties> duties_ = std::make_shared<const mirror_duties>();
};

} // namespace lance::actors::mirror
