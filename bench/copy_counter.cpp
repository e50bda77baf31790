// Preloaded, counts the bytes that a program copies and clears. copy_counter.py compiles this file,
// sets its environment, and reads its output, which consists of native 64-bit words:
//
//   $COPY_COUNTER_DIR/PID.totals    bytes copied, bytes cleared
//   $COPY_COUNTER_DIR/PID.samples   with $COPY_COUNTER_SITES: one `stack_sample` after the other
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace lance::bench::copy_counter {

// The labels give these functions the C library's names, without a clash with its declarations.
void* copy(void* to, const void* from, std::size_t bytes) asm("memcpy");
void* move(void* to, const void* from, std::size_t bytes) asm("memmove");
void* clear(void* to, int value, std::size_t bytes) asm("memset");
void* copy_checked(void* to, const void* from, std::size_t bytes,
                   std::size_t room) asm("__memcpy_chk");
void* move_checked(void* to, const void* from, std::size_t bytes,
                   std::size_t room) asm("__memmove_chk");
void* clear_checked(void* to, int value, std::size_t bytes, std::size_t room) asm("__memset_chk");

namespace {

enum operation : std::uint64_t { copied, cleared, operations };

struct stack_sample {
  operation kind;
  std::uint64_t bytes;
  std::array<void*, 14> return_addresses;
};

// A prime far from any power of two, so that the samples do not keep step with buffers.
constexpr std::uint64_t sample_every_bytes = 40'507;

std::atomic<std::uint64_t>* totals = nullptr;
int samples_file = -1;
[[gnu::tls_model("initial-exec")]] thread_local bool unwinding = false;

void require(bool holds, const char* what) {
  if (!holds) {
    std::perror(what);
    std::abort();
  }
}

void count(operation kind, std::size_t bytes) {
  if (totals == nullptr || unwinding)
    return;
  const auto before = totals[kind].fetch_add(bytes, std::memory_order_relaxed);
  const auto steps = (before % sample_every_bytes + bytes) / sample_every_bytes;
  if (samples_file < 0 || steps == 0)
    return;
  unwinding = true;
  const int callers_error = errno;
  stack_sample sample{kind, steps * sample_every_bytes, {}};
  ::backtrace(sample.return_addresses.data(), static_cast<int>(sample.return_addresses.size()));
  require(::write(samples_file, &sample, sizeof sample) == sizeof sample, "writing a sample");
  errno = callers_error;
  unwinding = false;
}

int create_output(const char* directory, const char* suffix) {
  std::array<char, PATH_MAX> path{};
  std::snprintf(path.data(), path.size(), "%s/%d.%s", directory, ::getpid(), suffix);
  const int file = ::open(path.data(), O_RDWR | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600);
  require(file >= 0, path.data());
  return file;
}

// On x86-64, runtime::copy_cold() has a loop of its own, and a preloaded library cannot replace a
// function of the program. Its arguments lie in the registers of memmove's, so a jump at its start
// makes it a counted copy.
void redirect_cold_copy(std::uintptr_t address_in_program) {
  struct [[gnu::packed]] jump {
    std::uint16_t move_to_rax = 0xb848;
    decltype(&move) target = &move;
    std::uint16_t jump_to_rax = 0xe0ff;
  };
  const auto address = _r_debug.r_map->l_addr + address_in_program;
  const auto in_page = address % static_cast<std::uintptr_t>(::getpagesize());
  auto* const code = reinterpret_cast<char*>(address); // NOLINT(performance-no-int-to-ptr)
  const auto protect = [&](int access) {
    require(::mprotect(code - in_page, in_page + sizeof(jump), access) == 0, "counting copy_cold");
  };
  protect(PROT_READ | PROT_WRITE);
  *reinterpret_cast<jump*>(code) = {};
  protect(PROT_READ | PROT_EXEC);
}

[[gnu::constructor]] void start_counting() {
  const char* const directory = std::getenv("COPY_COUNTER_DIR");
  if (directory == nullptr)
    return;
  if (const char* const address = std::getenv("COPY_COUNTER_COLD_COPY"))
    redirect_cold_copy(std::strtoull(address, nullptr, 16));
  if (std::getenv("COPY_COUNTER_SITES") != nullptr) {
    void* frame = nullptr;
    ::backtrace(&frame, 1); // The first call loads the unwinder.
    samples_file = create_output(directory, "samples");
  }
  constexpr auto bytes = operations * sizeof(std::uint64_t);
  const int file = create_output(directory, "totals");
  require(::ftruncate(file, bytes) == 0, "sizing the totals");
  void* const memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  require(memory != MAP_FAILED, "mapping the totals");
  ::close(file);
  totals = static_cast<std::atomic<std::uint64_t>*>(memory);
}

} // namespace

void* move_checked(void* to, const void* from, std::size_t bytes, std::size_t room) {
  static const auto real =
      reinterpret_cast<decltype(&move_checked)>(::dlsym(RTLD_NEXT, "__memmove_chk"));
  count(copied, bytes);
  return real(to, from, bytes, room);
}

void* clear_checked(void* to, int value, std::size_t bytes, std::size_t room) {
  static const auto real =
      reinterpret_cast<decltype(&clear_checked)>(::dlsym(RTLD_NEXT, "__memset_chk"));
  count(cleared, bytes);
  return real(to, value, bytes, room);
}

void* copy_checked(void* to, const void* from, std::size_t bytes, std::size_t room) {
  return move_checked(to, from, bytes, room);
}

void* copy(void* to, const void* from, std::size_t bytes) {
  return move_checked(to, from, bytes, bytes);
}

void* move(void* to, const void* from, std::size_t bytes) {
  return move_checked(to, from, bytes, bytes);
}

void* clear(void* to, int value, std::size_t bytes) {
  return clear_checked(to, value, bytes, bytes);
}

} // namespace lance::bench::copy_counter
