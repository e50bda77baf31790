#include "bench/floor_fetch_stream.hpp"

#include <sys/mman.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>

#include "bench/floor_fetch_batch.hpp"
#include "bench/floor_files.hpp"
#include "bench/measured.hpp"

namespace lance::bench::fetch_floor {

namespace {

constexpr unsigned window_slots = 4;
constexpr std::size_t window_bytes = std::size_t{6} << 20; // three huge pages
constexpr std::size_t window_slot_bytes = run_bytes_max + 2 * block_bytes;
static_assert(window_slots * window_slot_bytes <= window_bytes);
// The CPU's cache still has so many bytes after their verification.
constexpr std::ptrdiff_t send_after_bytes = 256 << 10;

} // namespace

response_stream::response_stream(int socket)
    : socket_(socket), window_(::mmap(nullptr, window_bytes, PROT_READ | PROT_WRITE,
                                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)) {
  if (window_ == MAP_FAILED)
    give_up_errno("mapping a window");
  ::madvise(window_, window_bytes, MADV_HUGEPAGE);
  if (io_uring_queue_init(window_slots, &ring_,
                          IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN) != 0)
    give_up("the bare server needs the io_uring of Linux 6.1");
}

response_stream::~response_stream() {
  io_uring_queue_exit(&ring_);
  ::munmap(window_, window_bytes);
}

std::byte* response_stream::slot(std::size_t number) const {
  return static_cast<std::byte*>(window_) + number % window_slots * window_slot_bytes;
}

void response_stream::send(std::span<planned_partition> partitions) {
  std::size_t requested = 0;
  for (std::size_t next = 0; next < partitions.size(); ++next) {
    for (; requested < std::min(next + window_slots, partitions.size()); ++requested) {
      const auto& run = partitions[requested].run;
      const auto from = run.begin.position / block_bytes * block_bytes;
      const auto to = (run.end.position + block_bytes - 1) / block_bytes * block_bytes;
      auto* const read = io_uring_get_sqe(&ring_);
      if (read == nullptr)
        give_up("the submission queue is full");
      io_uring_prep_read(read, run.file, slot(requested), static_cast<unsigned>(to - from), from);
      read->user_data = requested;
    }
    io_uring_submit(&ring_);
    while (!partitions[next].loaded) {
      io_uring_cqe* done = nullptr;
      const int error = io_uring_wait_cqe(&ring_, &done);
      if (error == -EINTR)
        continue;
      if (error != 0 || done->res <= 0)
        give_up("a read of a segment has failed");
      partitions[done->user_data].loaded = true;
      io_uring_cqe_seen(&ring_, done);
    }
    send_loaded(partitions[next], slot(next) + partitions[next].run.begin.position % block_bytes);
  }
}

void response_stream::send_loaded(planned_partition& partition, std::byte* at) const {
  std::array<iovec, IOV_MAX> parts;
  msghdr message{};
  message.msg_iov = parts.data();
  parts[message.msg_iovlen++] = {partition.fields.data(), partition.fields.size()};
  auto previous_crc = partition.run.begin.previous_crc;
  const auto* const end = at + (partition.run.end.position - partition.run.begin.position);
  for (const auto* unsent = at; at < end;) {
    stored_batch batch{at};
    if (!batch.is_intact(previous_crc))
      give_up("a batch is corrupted");
    previous_crc = batch.header_crc();
    if (!batch.is_control()) {
      batch.stamp();
      parts[message.msg_iovlen++] = {batch.payload(), batch.payload_bytes()};
    }
    at += batch.stored_bytes();
    if (at == end || at - unsent >= send_after_bytes || message.msg_iovlen == parts.size()) {
      ::sendmsg(socket_, &message, MSG_NOSIGNAL);
      message.msg_iovlen = 0;
      unsent = at;
    }
  }
}

} // namespace lance::bench::fetch_floor
