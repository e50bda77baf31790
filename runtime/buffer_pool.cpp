#include "runtime/buffer_pool.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>

#include <sys/mman.h>
#include <unistd.h>

#include "runtime/check.hpp"
#include "runtime/numa.hpp"
#include "runtime/types.hpp"

namespace lance::runtime {

namespace {

constexpr std::size_t huge_page_bytes = 2 * MiB;

// Huge pages need an aligned beginning, which mmap() does not promise.
std::byte* map_aligned(std::size_t bytes) noexcept {
  const auto alignment = bytes >= huge_page_bytes ? huge_page_bytes : 0;
  auto* const got = ::mmap(nullptr, bytes + alignment, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (got == MAP_FAILED)
    return nullptr;
  auto* const begin = static_cast<std::byte*>(got);
  if (alignment == 0)
    return begin;
  const auto before = alignment - std::bit_cast<std::uintptr_t>(begin) % alignment;
  ::munmap(begin, before);
  if (before < alignment)
    ::munmap(begin + before + bytes, alignment - before);
  return begin + before;
}

// Returns the pages that lie entirely in the memory. On arm64 a page may have 16 or 64 KiB, so two
// extents may share one, and madvise() would round a length up into the buffers of the next extent.
byte_span whole_pages(byte_span memory) noexcept {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const auto before = (page - std::bit_cast<std::uintptr_t>(memory.data()) % page) % page;
  if (before >= memory.size())
    return {};
  return memory.subspan(before, (memory.size() - before) / page * page);
}

void discard_pages(byte_span memory) noexcept {
  const auto pages = whole_pages(memory);
  ::madvise(pages.data(), pages.size(), MADV_DONTNEED);
}

// The call changes no byte, so another thread may use the memory meanwhile.
void populate(byte_span memory) noexcept {
  const auto pages = whole_pages(memory);
  (void)::madvise(pages.data(), pages.size(), MADV_POPULATE_WRITE);
}

} // namespace

void buffer_ref::reset() noexcept {
  auto* slot = std::exchange(slot_, nullptr);
  if (slot != nullptr && slot->references.fetch_sub(1, std::memory_order_acq_rel) == 1)
    slot->home->give_back(slot);
}

result<std::unique_ptr<buffer_pool>> buffer_pool::make(const buffer_pool_options& options) {
  LANCE_CHECK(options.buffer_bytes % 4096 == 0, options.buffer_bytes);
  std::unique_ptr<buffer_pool> pool{new buffer_pool(options)};
  const auto wanted = static_cast<std::size_t>(options.count) * options.buffer_bytes;
  pool->mapped_bytes_ = align_up(wanted, wanted >= huge_page_bytes ? huge_page_bytes : 4096);
  const auto each = std::max<std::size_t>(options.buffer_bytes, 4096);
  pool->extent_bytes_ = (huge_page_bytes + each - 1) / each * each;
  auto* const memory = map_aligned(pool->mapped_bytes_);
  if (memory == nullptr)
    return fail(errc::io_failed, errno);
  pool->memory_ = memory;
  if (options.huge_pages)
    ::madvise(memory, pool->mapped_bytes_, MADV_HUGEPAGE); // advice: refusal costs speed only
  if (options.numa_node >= 0)
    pool->misplaced_ = !bind_memory(memory, pool->mapped_bytes_, options.numa_node);
  pool->resident_.resize((wanted + pool->extent_bytes_ - 1) / pool->extent_bytes_);
  pool->releases_ = std::vector<std::atomic<std::uint32_t>>(
      (pool->mapped_bytes_ + pool->extent_bytes_ - 1) / pool->extent_bytes_);
  pool->slots_ = std::make_unique<buffer_slot[]>(options.count);
  for (std::uint32_t i = 0; i < options.count; ++i) {
    auto& slot = pool->slots_[i];
    slot.home = pool.get();
    slot.index = i;
    slot.data = pool->memory_ + static_cast<std::size_t>(i) * options.buffer_bytes;
  }
  return pool;
}

std::size_t buffer_pool::next_extent() const noexcept {
  return static_cast<std::size_t>(std::ranges::find(resident_, false) - resident_.begin());
}

byte_span buffer_pool::memory_of(std::size_t extent) const noexcept {
  const auto first = static_cast<std::uint32_t>(extent) * buffers_in_extent();
  return {slots_[first].data,
          std::min(buffers_in_extent(), options_.count - first) * options_.buffer_bytes};
}

// Touched as a whole: a page fault for each 4 KiB costs 11 us here, which nothing on the path of
// records should pay.
void buffer_pool::add_extent() noexcept {
  const auto extent = next_extent();
  const auto first = static_cast<std::uint32_t>(extent) * buffers_in_extent();
  const auto end = std::min(options_.count, first + buffers_in_extent());
  populate(memory_of(extent));
  for (auto i = end; i-- > first;) {
    slots_[i].next = free_;
    free_ = &slots_[i];
  }
  resident_[extent] = true;
  ++resident_count_;
  if (prefault_.extent == extent)
    prefault_.extent.reset();
  prefault_next();
}

// A pool with one extent does not count as growing: most pools of an idle node stay at that size.
void buffer_pool::prefault_next() noexcept {
  if (helper_ == nullptr || prefault_.under_way || prefault_.extent || resident_count_ < 2 ||
      resident_count_ == resident_.size())
    return;
  prefault_.extent = next_extent();
  prefault_.memory = memory_of(*prefault_.extent);
  prefault_.under_way = true;
  helper_->submit(prefault_);
}

void buffer_pool::prefault_job::run() {
  populate(memory);
}

void buffer_pool::release_all() noexcept {
  LANCE_CHECK(registered_index_ < 0, registered_index_);
  ::madvise(memory_, mapped_bytes_, MADV_DONTNEED);
}

void buffer_pool::release_unused() {
  fetch_returned();
  if (prefault_.extent && !prefault_.under_way) {
    discard_pages(prefault_.memory);
    prefault_.extent.reset();
  }
  const auto each = buffers_in_extent();
  const auto most = std::exchange(most_lent_, lent());
  const auto needed = most == 0 ? 0 : most / std::max(each, 1U) + 1;
  if (resident_count_ <= needed)
    return;
  std::vector<std::uint32_t> unused(resident_.size());
  for (const auto* slot = free_; slot != nullptr; slot = slot->next)
    ++unused[slot->index / each];
  std::vector<bool> leaves(resident_.size());
  for (auto extent = resident_.size(); extent-- > 0 && resident_count_ > needed;) {
    const auto first = static_cast<std::uint32_t>(extent) * each;
    const auto buffers = std::min(each, options_.count - first);
    if (!resident_[extent] || unused[extent] < buffers)
      continue;
    discard_pages(memory_of(extent));
    releases_[extent].fetch_add(1, std::memory_order_relaxed);
    leaves[extent] = true;
    resident_[extent] = false;
    --resident_count_;
  }
  for (auto** at = &free_; *at != nullptr;)
    if (leaves[(*at)->index / each])
      *at = (*at)->next;
    else
      at = &(*at)->next;
}

buffer_pool::~buffer_pool() {
  if (memory_ != nullptr)
    ::munmap(memory_, mapped_bytes_);
}

// What came back last is lent first: the CPU's caches still have it.
void buffer_pool::fetch_returned() noexcept {
  auto* const first = returned_.exchange(nullptr, std::memory_order_seq_cst);
  if (first == nullptr)
    return;
  auto* last = first;
  while (last->next != nullptr)
    last = last->next;
  last->next = std::exchange(free_, first);
}

buffer_ref buffer_pool::take() noexcept {
  if (returned_.load(std::memory_order_relaxed) != nullptr)
    fetch_returned();
  if (free_ == nullptr && resident_count_ < resident_.size())
    add_extent();
  if (free_ == nullptr) {
    dry_.store(true, std::memory_order_seq_cst);
    fetch_returned(); // one may have come meanwhile
    if (free_ == nullptr)
      return {};
    dry_.store(false, std::memory_order_relaxed);
  }
  auto* slot = free_;
  free_ = slot->next;
  slot->references.store(1, std::memory_order_relaxed);
  most_lent_ = std::max(most_lent_, lent_.fetch_add(1, std::memory_order_relaxed) + 1);
  return buffer_ref{slot};
}

bool buffer_pool::can_take(std::uint32_t buffers) noexcept {
  if (count() - lent() >= buffers)
    return true;
  dry_.store(true, std::memory_order_seq_cst);
  return count() - lent_.load(std::memory_order_seq_cst) >= buffers; // one may have come meanwhile
}

void buffer_pool::give_back(buffer_slot* slot) noexcept {
  lent_.fetch_sub(1, std::memory_order_seq_cst);
  auto* head = returned_.load(std::memory_order_relaxed);
  do {
    slot->next = head;
  } while (!returned_.compare_exchange_weak(head, slot, std::memory_order_seq_cst,
                                            std::memory_order_relaxed));
  if (dry_.load(std::memory_order_seq_cst) && dry_.exchange(false) && waker_ != nullptr)
    waker_(waker_context_);
}

} // namespace lance::runtime
