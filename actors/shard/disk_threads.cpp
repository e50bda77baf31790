#include "actors/shard/disk_threads.hpp"

#include "actors/shard/shard_host.hpp"

namespace lance::actors {

namespace {

std::unique_ptr<runtime::polled_runner> start_disk_thread(storage_host& host,
                                                          const runtime::blocking_options& how) {
  return host.start_thread([](void* woken) { static_cast<storage_host*>(woken)->notify(); }, &host,
                           how);
}

} // namespace

disk_threads::disk_threads(storage_host& host)
    : host_(host), loading_(start_disk_thread(host, {"lance-load", true})),
      checking_(start_disk_thread(host, {"lance-check", true})),
      upkeep_(start_disk_thread(host, {"lance-upkeep", true})) {}

runtime::job_runner& disk_threads::transfers() {
  if (transfers_ == nullptr)
    transfers_ = start_disk_thread(host_, {"lance-io"});
  return *transfers_;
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
