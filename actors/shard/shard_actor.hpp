// The two actors of a shard. Each delivers messages to its half of the shard, and polls it in every
// turn of its lane.
#pragma once

#include <utility>

#include "actors/shard/lane_host.hpp"
#include "actors/shard/shard_ingestion.hpp"
#include "actors/shard/shard_storage.hpp"

namespace lance::actors {

template <class Host, class Half>
class shard_actor final : public runtime::resident_actor<> {
 public:
  template <class... Arguments>
  shard_actor(caf::actor_config& config, const Host::options& of_host, Arguments&&... of_half)
      : resident_actor<>(config), host_(*this, of_host),
        half_(host_, std::forward<Arguments>(of_half)...) {}

  caf::behavior make_behavior() override {
    set_default_handler(caf::drop);
    return half_.start();
  }
  void on_exit() override {
    half_.drop_addresses();
    home_lane().forget(half_);
  }
  bool poll() override {
    const auto got = take_messages();
    return got == mail::ended || half_.poll(got == mail::some);
  }
  [[nodiscard]] bool ready() const override { return resident_actor<>::ready() || half_.ready(); }
  const char* name() const override { return Half::name; }

 private:
  Host host_;
  Half half_;
};

using ingestion_actor = shard_actor<ingestion_lane_host, shard_ingestion>;
using storage_actor = shard_actor<storage_lane_host, shard_storage>;

} // namespace lance::actors
