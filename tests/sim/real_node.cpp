#include "tests/sim/real_node.hpp"

#include "runtime/check.hpp"
#include "tests/sim/node/peer_network.hpp"
#include "tests/sim/real_member.hpp"

namespace lance::sim {

real_node::real_node(scenario& in, node_id self, random_stream& shape, hooks how)
    : machine(in, self), how_(std::move(how)) {
  disk.told = &world.told;
  chosen.payload_bytes_max = payload_bytes_max;
  chosen.segment_bytes = 32 * KiB + shape.below(4) * 16 * KiB;
  chosen.allocate_bytes = 40 * KiB + shape.below(3) * 8 * KiB;
  chosen.first_allocate_bytes = 4 * KiB << shape.below(4);
  chosen.quiesce_after_ns = shape.between(20, 2000) * ms_in_ns;
  chosen.preallocate_bytes = shape.below(3) * 8 * KiB;
  chosen.group_bytes = shape.coin() ? 16 * KiB : 128 * KiB;
  chosen.tail_cache_bytes = shape.coin() ? 0 : 64 * KiB;
  chosen.read_depth = static_cast<std::uint32_t>(shape.between(1, 4));
  chosen.open_segments = 2;
  chosen.index_group_entries = static_cast<std::uint32_t>(shape.between(1, 8));
  chosen.tick_ns = shape.between(2, 30) * ms_in_ns;
  LANCE_CHECK(storage::validate(chosen).empty());
  has_wal = shape.below(5) != 0;
  append_buffers = 96;
  append_buffer_bytes = shape.coin() ? 8 * KiB : 16 * KiB;
  turn_delay_ns = 40 * us_in_ns;
  delays_runs = true;
}

// -- the process ---------------------------------------------------------------------------------

void real_node::start(bool alone) {
  is_closing_ = is_closed_ = false;
  process = std::make_unique<shard_process>(*this);
  if (disk.dead())
    return;
  actors::shard_storage_options options;
  options.groups.alone = alone;
  process->start(options, neighbors());
  process->to_storage().post(actors::tables_lease{actors::tables_status::current});
}

void real_node::stop() {
  count_wal_faults();
  links_.clear();
  process.reset();
  LANCE_CHECK(disk.open_files == 0, disk.open_files); // Else the shard has leaked.
}

bool real_node::close() {
  if (!std::exchange(is_closing_, true))
    process->to_storage().post(actors::close_logs{process->owner()});
  return is_closed_;
}

void real_node::poll() {
  if (std::exchange(had_turn_, false) && !disk.dead())
    for (auto& [to, each] : links_)
      each.broker.deliver(each.handlers);
  process->poll();
}

shard_process::neighbors real_node::neighbors() {
  shard_process::neighbors made;
  made.handlers.assign(
      [this](runtime::message_ref<actors::outcomes>& message) {
        for (const auto& each : message->list)
          members_.at(each.log)->answered(each);
      },
      [this](const actors::leader_report& report) {
        for (const auto& each : report.logs)
          if (each.drop_before != batch_number{})
            how_.propose_start(each.log, each.drop_before);
      },
      [this](const actors::logs_closed&) { is_closed_ = true; });
  made.tap.assign(
      [this](runtime::message_ref<actors::sealed>& message) {
        for (auto& part : message->parts())
          members_.at(part.run.log)->sealed(part, message->acks_of(part));
      },
      [this](const actors::segment_ended& what) { members_.at(what.log)->segment_ended(what); },
      [this](const actors::vote_saved& what) { members_.at(what.log)->vote_saved(what); });
  made.after_turn = [this] {
    had_turn_ = true;
    for (const auto& [log, member] : members_)
      member->turn_ended();
  };
  made.observe = [this](log_id log, cluster::replica_owner& owner) -> cluster::replica_owner& {
    return members_.at(log)->observe(owner);
  };
  return made;
}

std::uint64_t real_node::wal_bytes() const noexcept {
  return process->metrics().read(runtime::counter::wal_bytes);
}

void real_node::count_wal_faults() {
  for (auto left = process->metrics().read(runtime::counter::wal_failures); left > 0; --left)
    world.disk_faults.note(fault::wal_failed);
  if (wal_bytes() == 0)
    return;
  for (auto laps = wal_bytes() / process->shard().environment.wal->ring_bytes(); laps > 0; --laps)
    world.disk_faults.note(fault::wal_lapped);
}

// -- connections ---------------------------------------------------------------------------------

void real_node::connect(node_id peer, std::uint32_t formats) {
  if (process->shard().options.groups.alone)
    return;
  for (const auto lane : {wire::peer_lane::bulk, wire::peer_lane::control}) {
    auto& made = links_[{peer, lane}];
    made.number = ++last_link_;
    made.handlers.assign([this, peer, number = made.number](actors::peer_write& what) {
      const auto frames = frames_of(what);
      process->to_storage().post(actors::peer_wrote{peer, number, frames.size()});
      for (auto& each : messages_in(frames, id, peer))
        how_.send({std::move(each.what), {}, std::move(each.beside.detach())});
    });
    process->to_storage().post(actors::peer_link{.peer = peer,
                                                 .lane = lane,
                                                 .broker = made.broker.address(),
                                                 .link = made.number,
                                                 .formats = formats});
  }
}

void real_node::disconnect(node_id peer) {
  for (const auto lane : {wire::peer_lane::bulk, wire::peer_lane::control})
    if (const auto ended = links_.extract({peer, lane}))
      process->to_storage().post(actors::peer_link{peer, lane, nullptr, ended.mapped().number});
}

void real_node::receive(const letter& what) {
  actors::peer_messages received{what.what.from, {}};
  received.list.push_back({what.what, what.beside});
  process->to_storage().post(std::move(received));
}

} // namespace lance::sim
