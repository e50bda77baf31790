// Preloaded, makes a program believe that it may use $PRETENDED_CPUS cores. It then lays out its
// threads and memory as on such a machine, while the kernel runs them on the CPUs that there are.
#include <dlfcn.h>
#include <sched.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string_view>

extern "C" {

int sched_getaffinity(pid_t /*process*/, std::size_t bytes, cpu_set_t* set) noexcept {
  const char* const text = std::getenv("PRETENDED_CPUS");
  const auto count = text == nullptr ? 1 : std::strtoul(text, nullptr, 10);
  CPU_ZERO_S(bytes, set);
  for (std::size_t cpu = 0; cpu < count; ++cpu)
    CPU_SET_S(cpu, bytes, set);
  return 0;
}

int sched_setaffinity(pid_t /*process*/, std::size_t /*bytes*/, const cpu_set_t* /*set*/) noexcept {
  return 0;
}

// What the kernel says of the real CPUs is hidden. The C++ library opens its files with one of
// these two functions, depending on how it was built.
FILE* fopen64(const char* path, const char* mode) {
  if (std::string_view{path}.starts_with("/sys/devices/system/cpu/")) {
    errno = ENOENT;
    return nullptr;
  }
  static const auto real = reinterpret_cast<decltype(&fopen64)>(::dlsym(RTLD_NEXT, "fopen64"));
  return real(path, mode);
}

FILE* fopen(const char* path, const char* mode) {
  return fopen64(path, mode);
}
}
