// A lookup on a lane never waits for the disk. If it needs an open file, or a page of an index or a
// list, it starts a load on another thread, and fails with errc::loading. Its caller repeats it
// after the next load has ended. Loaded pages stay in a bounded cache.
//
// A load owns all that it touches except the disk, so a log may end while its loads run.
//
// The logs of a shard share one object, on the shard's thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/disk/cold_job.hpp"

namespace lance::storage {

/// A caller that hears of no ended load repeats its lookup after this time.
inline constexpr std::uint64_t load_retry_ns = 10 * ms_in_ns;

[[nodiscard]] bool is_loading(const auto& outcome) noexcept {
  return !outcome && outcome.error().code == errc::loading;
}

class background_loads {
 public:
  /// A key is a source and a page number. The pages of a source never change.
  using page_key = std::pair<std::uint64_t, std::uint64_t>;
  using loaded_bytes = result<std::vector<std::byte>>;

  static constexpr std::size_t page_bytes = 4 * KiB;
  /// The running loads bring at most a quarter of the cache, so no page leaves before its lookup is
  /// repeated. The longest lookup scans the index of a remote piece, which is another quarter.
  static constexpr std::size_t loads_max = 16;
  static constexpr std::size_t load_pages_max = 32;
  static constexpr std::size_t cache_bytes = 8 * MiB;
  /// An unused page leaves after so many calls of tick(), which are 30 s in a shard.
  static constexpr std::uint64_t unused_ticks = 600;

  /// `thread` must run no load after this object is destroyed.
  explicit background_loads(runtime::job_runner& thread) noexcept : thread_(thread) {}

  /// Returns an unused source below 2^62.
  [[nodiscard]] std::uint64_t new_source() noexcept { return ++sources_; }
  /// Returns no bytes if the page is not cached. The bytes are valid while version() stays.
  [[nodiscard]] byte_view find(const page_key& key) noexcept;
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }
  /// Loads a page that find() lacks; `read` may return the next pages too. Returns errc::loading,
  /// or the error of the previous attempt. That error holds until the next tick.
  [[nodiscard]] error load(const page_key& key, std::function<loaded_bytes()> read);
  /// Caches the page, and the next ones if the bytes are longer.
  void put(page_key key, byte_view bytes);

  /// Runs `work` on the other thread, and `then` here. Returns false if loads_max loads run.
  bool start(std::function<void()> work, std::function<void()> then);
  /// Counts a lookup that has to be repeated, and returns errc::loading.
  [[nodiscard]] error miss() noexcept;
  /// A caller whose callees hide errors compares this count before and after them.
  [[nodiscard]] std::uint64_t misses() const noexcept { return misses_; }

  void tick();
  [[nodiscard]] std::uint64_t ticks() const noexcept { return ticks_; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept { return memory_bytes_; }

 private:
  struct page {
    page_key key;
    std::vector<std::byte> bytes;
    std::uint64_t used_tick = 0;
  };
  struct attempt {
    std::optional<error> failure{};
    std::uint64_t last_tick = ~std::uint64_t{0};
  };

  void drop_oldest();

  runtime::job_runner& thread_;
  std::array<cold_job, loads_max> jobs_;
  std::list<page> pages_; // The least recently used one is first.
  std::map<page_key, std::list<page>::iterator> by_key_;
  std::map<page_key, attempt> attempts_; // These loads run, or have failed.
  std::size_t memory_bytes_ = 0;
  std::uint64_t sources_ = 0;
  std::uint64_t version_ = 0;
  std::uint64_t misses_ = 0;
  std::uint64_t ticks_ = 0;
};

/// The owner polls this object for the result of a load that is no page, such as an open file.
template <class T>
class background_result {
 public:
  /// Starts `work` unless it runs, and fails with errc::loading until it has ended. A value is
  /// returned once, and an error until the next tick. Without `loads` the call does the work.
  template <class Work>
  [[nodiscard]] result<T> take(background_loads* loads, const Work& work) {
    if (loads == nullptr)
      return work();
    if (load_ != nullptr && load_->last_tick < loads->ticks())
      reset();
    if (load_ == nullptr) {
      const auto begun = std::make_shared<load>();
      if (loads->start([begun, work] { begun->outcome = work(); },
                       [begun] { begun->ended = true; }))
        load_ = begun;
    }
    if (load_ == nullptr || !load_->ended)
      return tl::unexpected{loads->miss()};
    if (load_->outcome)
      return std::move(std::exchange(load_, nullptr)->outcome);
    load_->last_tick = loads->ticks();
    return tl::unexpected{load_->outcome.error()};
  }
  [[nodiscard]] bool has_begun() const noexcept { return load_ != nullptr; }
  void reset() noexcept { load_.reset(); }

 private:
  struct load {
    result<T> outcome;
    bool ended = false;
    std::uint64_t last_tick = ~std::uint64_t{0};
  };
  std::shared_ptr<load> load_;
};

} // namespace lance::storage
