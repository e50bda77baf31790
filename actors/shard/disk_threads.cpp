#include "actors/shard/disk_threads.hpp"

#include "runtime/lane.hpp"

namespace lance::actors {

namespace {

std::unique_ptr<runtime::blocking_thread> start_disk_thread(runtime::lane& lane,
                                                            const runtime::blocking_options& how) {
  return std::make_unique<runtime::blocking_thread>(
      [](void* woken) { static_cast<runtime::lane*>(woken)->notify(); }, &lane, how);
}

} // namespace

disk_threads::disk_threads(runtime::lane& lane)
    : lane_(lane), loading_(start_disk_thread(lane, {"lance-load", true})),
      checking_(start_disk_thread(lane, {"lance-check", true})),
      upkeep_(start_disk_thread(lane, {"lance-upkeep", true})) {}

runtime::blocking_thread* disk_threads::transfers() {
  if (transfers_ == nullptr && lane_.ring() == nullptr)
    transfers_ = start_disk_thread(lane_, {"lance-io"});
  return transfers_.get();
}

bool disk_threads::deliver() {
  for (auto* each : {checking_.get(), transfers_.get(), upkeep_.get()})
    if (each != nullptr && each->ready())
      each->deliver();
  return loading_->ready() && loading_->deliver();
}

void disk_threads::join() noexcept {
  loading_.reset();
  checking_.reset();
  upkeep_.reset();
  transfers_.reset();
}

} // namespace lance::actors
