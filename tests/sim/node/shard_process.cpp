#include "tests/sim/node/shard_process.hpp"

#include "actors/shard/log_readers.hpp"
#include "runtime/memory_plan.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim {

shard_process::shard_process(machine& on) : machine_(on), timers_(on) {
  if (!open_directory())
    machine_.disk.die();
}

// The disk dies first, so that nothing changes it any more. A reader can be destroyed only when its
// reads have ended, so those fail now that wait for a write, a load or the disk.
shard_process::~shard_process() {
  machine_.disk.die();
  if (!storage_)
    return;
  auto& reader = shard().readers->disk();
  reader.allow(machine_.chosen.read_depth);
  do {
    reader.loads_ended();
    machine_.disk.cancel_reads();
  } while (storage_host_.loader().drain());
}

bool shard_process::open_directory() {
  auto& disk = machine_.disk;
  std::string explanation;
  auto home = storage::data_dir::open(disk, data_directory,
                                      {machine_.id, {}, "simulated", 0, runtime::newest_formats},
                                      explanation);
  if (!home)
    return false;
  if (const auto replayed = replay(disk); !replayed) {
    machine_.world.require(replayed.error().code == errc::io_failed,
                           "a crash has corrupted the write-ahead log of node", machine_.id.value);
    return false;
  }
  home_ = std::move(*home);
  extents_.emplace(disk, home_->path(), home_->identity().incarnation);
  if (auto votes = storage::vote_book::open(disk, home_->path()))
    votes_ = std::move(*votes);
  return votes_.has_value();
}

void shard_process::make_pools() {
  const auto pool = [](std::uint32_t count, std::size_t bytes) {
    return runtime::buffer_pool::make({.count = count, .buffer_bytes = bytes, .huge_pages = false})
        .value();
  };
  ingestion_memory_.chunks = pool(machine_.append_buffers, machine_.append_buffer_bytes);
  storage_memory_.copies = pool(machine_.append_buffers, machine_.append_buffer_bytes);
  storage_memory_.replies = pool(6, 16 * KiB);
  storage_memory_.reads = pool(4, std::max(16 * KiB, 2 * machine_.chosen.payload_bytes_max));
  storage_memory_.blocks = pool(8, runtime::staging_buffer_bytes);
  if (machine_.has_wal)
    storage_memory_.wal = make_wal_pool(machine_.world.random);
}

void shard_process::start(actors::shard_storage_options options, neighbors around) {
  neighbors_ = std::move(around);
  make_pools();
  storage_host_.observer = neighbors_.observe;
  if (!options.groups.alone && machine_.has_joined)
    home_->set_shared();
  options.groups.self = machine_.id;
  options.groups.raft = machine_.world.raft;
  for (const auto& row : votes_->rows())
    options.groups.promised[row.log] = {row.log, row.current, row.vote};
  options.storage = machine_.chosen;
  options.cache_memory = &cache_memory_;
  options.extents = &*extents_;
  options.retention_grace_ns = machine_.world.grace_ns;
  options.holds = &holds_;
  ingestion_ = std::make_unique<actors::shard_ingestion>(
      ingestion_host_,
      actors::ingestion_options{0, machine_.id, machine_.chosen, &home_->formats()},
      ingestion_memory_, metrics_);
  storage_.emplace(storage_host_, options, storage_memory_, *home_, metrics_);
  ingestion_turns_.handlers = ingestion_->start();
  storage_turns_.handlers = storage_->start();
  vote_turns_.handlers = {
      [this](const actors::save_vote& request) { save(request); },
      [this](const actors::forget_vote& gone) { (void)votes_->forget(gone.log); }};

  const auto& out = outbox_.address();
  actors::shard_routes routes{
      ingestion_inbox_.address(), storage_inbox_.address(), {out}, out, out, out};
  storage_inbox_.post(routes);
  if (machine_.delays_runs)
    routes.storage = delayed_inbox_.address();
  ingestion_inbox_.post(routes);
  storage_inbox_.post(actors::replica_routes{vote_inbox_.address(), nullptr});
  disk_changed();
  run_upkeep();
}

// -- turns ---------------------------------------------------------------------------------------

void shard_process::poll() {
  if (machine_.disk.dead())
    return;
  outbox_.deliver(neighbors_.handlers);
  if (!ingestion_inbox_.empty() || ingestion_->ready())
    schedule(ingestion_turns_, 300 * us_in_ns, &shard_process::run_ingestion);
  if (!storage_inbox_.empty() || storage_host_.helper().ready() || storage_->ready())
    schedule(storage_turns_, machine_.turn_delay_ns, &shard_process::run_storage);
  if (!delayed_inbox_.empty() && !delayed_turns_.is_scheduled) {
    constexpr std::uint64_t delays_us[] = {40, 40, 40, 40, 40, 3000, 3000, 30'000};
    schedule(delayed_turns_, machine_.world.random.pick(delays_us) * us_in_ns,
             &shard_process::run_delayed);
  }
  if (!vote_inbox_.empty())
    schedule(vote_turns_, 2 * ms_in_ns, &shard_process::run_votes);
}

void shard_process::schedule(receiver& which, std::uint64_t most_ns,
                             void (shard_process::*turn)()) {
  if (std::exchange(which.is_scheduled, true))
    return;
  timers_.after(machine_.world.random.between(us_in_ns, most_ns), [this, &which, turn] {
    which.is_scheduled = false;
    (this->*turn)();
  });
}

void shard_process::run_ingestion() {
  ingestion_->poll(ingestion_inbox_.deliver(ingestion_turns_.handlers));
}

void shard_process::run_storage_with(mailbox& inbox) {
  storage_host_.helper().deliver();
  storage_->poll(inbox.deliver(storage_turns_.handlers, &neighbors_.tap));
  neighbors_.after_turn();
}

void shard_process::save(const actors::save_vote& request) {
  const storage::vote_row row{request.row.log, request.row.current, request.row.vote};
  auto saved = votes_->failed() ? votes_->reopen() : result<>{};
  if (saved)
    saved = votes_->save({&row, 1});
  storage_inbox_.post(actors::vote_saved{row.log, request.row, saved.has_value(),
                                         saved ? errc{} : saved.error().code});
}

void shard_process::run_upkeep() {
  timers_.after(machine_.world.some_ns(300, 900), [this] { run_upkeep(); });
  storage_inbox_.post(actors::enforce_retention{});
  (void)extents_->save(machine_.clock->steady_ns()); // The next call repeats a failed save.
}

// -- the owner -----------------------------------------------------------------------------------

void shard_process::disk_changed() {
  ingestion_inbox_.post(actors::disk_changed{machine_.disk_level});
  storage_inbox_.post(actors::disk_changed{machine_.disk_level});
}

bool shard_process::produce(std::vector<produced_batch>&& batches) {
  auto message = frames_.take();
  if (!message)
    return false;
  message->own_bytes = &frame_bytes_;
  message->received_ns = machine_.clock->steady_ns();
  for (auto& [request, payload] : batches) {
    const byte_view bytes{payload};
    request.payload_bytes = static_cast<std::uint32_t>(bytes.size());
    request.payload_crc = wire::checksum(request.kind, bytes);
    message->add(request, bytes, std::move(payload));
  }
  frames_.send(ingestion_inbox_.address(), std::move(message), nullptr);
  return true;
}

actors::shard_log* shard_process::find(log_id log) {
  auto* const found = machine_.disk.dead() ? nullptr : shard().find(log);
  return found != nullptr && found->files != nullptr && found->is<actors::shard_log::serving>()
             ? found
             : nullptr;
}

} // namespace lance::sim
