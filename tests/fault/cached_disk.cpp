// A disk in memory with a volatile write cache, for a loop device with a real file system to lie
// on.
//
//   cached_disk <mountpoint> <capacity in MiB>
//
// The mountpoint has two files. `disk` is the disk, and a sync of it empties the cache. `control`
// takes these commands:
//
//   off                   every read, write and sync fails from now on
//   on <seed> <percent> <sectors>
//                         the power is back, and each cached block of so many sectors has survived
//                         with this chance
//
// The program runs in the foreground and on one thread, until SIGTERM or the end of its parent.
#define FUSE_USE_VERSION 31
#include <fuse.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <random>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <unordered_map>

namespace {

constexpr std::size_t sector_bytes = 512;
using sector = std::array<char, sector_bytes>;

class cached_disk {
 public:
  explicit cached_disk(std::size_t bytes) : bytes_(bytes) {}

  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  int read(std::span<char> to, std::size_t position) const {
    if (!powered_)
      return -EIO;
    const auto length = std::min(to.size(), bytes_ - std::min(position, bytes_));
    for (std::size_t done = 0; done < length;) {
      const auto within = (position + done) % sector_bytes;
      const auto some = std::min(length - done, sector_bytes - within);
      std::copy_n(newest((position + done) / sector_bytes).data() + within, some, &to[done]);
      done += some;
    }
    return static_cast<int>(length);
  }

  int write(std::string_view from, std::size_t position) {
    if (!powered_ || position + from.size() > bytes_)
      return -EIO;
    for (std::size_t done = 0; done < from.size();) {
      const auto number = (position + done) / sector_bytes;
      const auto within = (position + done) % sector_bytes;
      const auto some = std::min(from.size() - done, sector_bytes - within);
      auto changed = newest(number);
      std::copy_n(&from[done], some, changed.data() + within);
      cache_[number] = changed;
      done += some;
    }
    return static_cast<int>(from.size());
  }

  int flush() {
    if (!powered_)
      return -EIO;
    empty_cache(0, 100, 1);
    return 0;
  }

  bool obey(std::string_view command) {
    std::istringstream words{std::string{command}};
    std::string verb;
    std::uint32_t seed = 0;
    std::uint32_t percent = 0;
    std::size_t sectors = 0;
    words >> verb;
    if (verb == "off") {
      powered_ = false;
      return true;
    }
    if (verb != "on" || !(words >> seed >> percent >> sectors) || sectors == 0)
      return false;
    empty_cache(seed, percent, sectors);
    powered_ = true;
    return true;
  }

 private:
  static constexpr sector zeros{};

  [[nodiscard]] const sector& newest(std::size_t number) const {
    if (const auto cached = cache_.find(number); cached != cache_.end())
      return cached->second;
    const auto stored = medium_.find(number);
    return stored == medium_.end() ? zeros : stored->second;
  }

  void empty_cache(std::uint32_t seed, std::uint32_t percent, std::size_t block_sectors) {
    std::minstd_rand chance{seed};
    auto block = ~std::size_t{0};
    bool survives = false;
    for (const auto& [number, content] : cache_) {
      if (number / block_sectors != block)
        survives = chance() % 100 < percent;
      block = number / block_sectors;
      if (!survives)
        continue;
      if (content == zeros)
        medium_.erase(number);
      else
        medium_[number] = content;
    }
    cache_.clear();
  }

  std::size_t bytes_;
  std::unordered_map<std::size_t, sector> medium_; // A sector that is missing here has zeros.
  std::map<std::size_t, sector> cache_;
  bool powered_ = true;
};

cached_disk& mounted_disk() {
  return *static_cast<cached_disk*>(fuse_get_context()->private_data);
}

int get_attributes(const char* path, struct stat* to, fuse_file_info* /*file*/) {
  const std::string_view name{path};
  if (name != "/" && name != "/disk" && name != "/control")
    return -ENOENT;
  *to = {};
  to->st_mode = name == "/" ? mode_t{S_IFDIR | 0700} : mode_t{S_IFREG | 0600};
  to->st_nlink = 1;
  to->st_size = name == "/disk" ? static_cast<off_t>(mounted_disk().bytes()) : 0;
  return 0;
}

int open_file(const char* /*path*/, fuse_file_info* file) {
  file->direct_io = 1; // The kernel's cache of this file would outlast the power.
  return 0;
}

int read_file(const char* path, char* to, std::size_t length, off_t position,
              fuse_file_info* /*file*/) {
  return std::string_view{path} == "/disk"
             ? mounted_disk().read({to, length}, static_cast<std::size_t>(position))
             : 0;
}

int write_file(const char* path, const char* from, std::size_t length, off_t position,
               fuse_file_info* /*file*/) {
  if (std::string_view{path} == "/disk")
    return mounted_disk().write({from, length}, static_cast<std::size_t>(position));
  return mounted_disk().obey({from, length}) ? static_cast<int>(length) : -EINVAL;
}

int sync_file(const char* /*path*/, int /*data_only*/, fuse_file_info* /*file*/) {
  return mounted_disk().flush();
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("usage: cached_disk <mountpoint> <capacity in MiB>\n", stderr);
    return 2;
  }
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  cached_disk disk{std::strtoul(argv[2], nullptr, 10) << 20U};
  fuse_operations operations{};
  operations.getattr = get_attributes;
  operations.open = open_file;
  operations.read = read_file;
  operations.write = write_file;
  operations.fsync = sync_file;
  std::string foreground = "-f";
  std::string one_thread = "-s";
  std::array words{argv[0], foreground.data(), one_thread.data(), argv[1]};
  return fuse_main(static_cast<int>(words.size()), words.data(), &operations, &disk);
}
