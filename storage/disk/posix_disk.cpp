#include "storage/disk/posix_disk.hpp"

#include <algorithm>
#include <cerrno>

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "runtime/descriptor.hpp"
#include "runtime/file_closer.hpp"
#include "runtime/mapped_file.hpp"
#include "runtime/types.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/posix_file.hpp"
#include "storage/disk/uring_file.hpp"

namespace lance::storage {

namespace {

// Files that wait for their close may have the last descriptors.
int open_descriptor(const std::string& path, int flags) {
  const int descriptor = ::open(path.c_str(), flags, 0640);
  if (descriptor >= 0 || errno != EMFILE)
    return descriptor;
  runtime::await_closes();
  return ::open(path.c_str(), flags, 0640);
}

class posix_mapping final : public mapping {
 public:
  explicit posix_mapping(runtime::mapped_file file) noexcept : file_(std::move(file)) {}
  ~posix_mapping() override {
    if (runtime::defers_closes())
      runtime::close_later(std::make_shared<runtime::mapped_file>(std::move(file_)));
  }
  [[nodiscard]] byte_view bytes() const noexcept override { return file_.bytes(); }
  [[nodiscard]] bool failed() const noexcept override { return file_.failed(); }

 private:
  runtime::mapped_file file_;
};

class posix_lock final : public file_lock {
 public:
  explicit posix_lock(runtime::descriptor file) noexcept : file_(std::move(file)) {}
  [[nodiscard]] bool is_at(const std::string& path) const override {
    return leads_to(path, file_.get());
  }

 private:
  runtime::descriptor file_;
};

class posix_disk final : public disk {
 public:
  explicit posix_disk(const posix_disk_options& options) noexcept : options_(options) {}

  result<std::unique_ptr<file>> open(const std::string& path, const open_options& how) override {
    const int flags = O_CLOEXEC | (how.read_only ? O_RDONLY : O_RDWR) | (how.create ? O_CREAT : 0);
    bool direct = how.direct && options_.allow_direct;
    int descriptor = open_descriptor(path, flags | (direct ? O_DIRECT : 0));
    if (descriptor < 0 && errno == EINVAL && direct) { // this file system has no O_DIRECT
      direct = false;
      descriptor = ::open(path.c_str(), flags, 0640);
    }
    if (descriptor < 0)
      return fail(errc::io_failed, errno);
    if (direct && !takes_our_blocks(options_.alignment(descriptor))) {
      direct = false;
      if (::fcntl(descriptor, F_SETFL, flags & O_ACCMODE) != 0) {
        const int error = errno;
        ::close(descriptor);
        return fail(errc::io_failed, error);
      }
    }
    if (how.create)
      give_away(path);
    if (options_.ring != nullptr)
      return std::make_unique<uring_file>(descriptor, direct, *options_.ring);
    return std::make_unique<posix_file>(descriptor, direct, options_.helper);
  }

  result<> rename(const std::string& from, const std::string& to) override {
    return from_return(::rename(from.c_str(), to.c_str()));
  }
  // The blocks of a file are freed with its last reference, which the closing thread gets.
  result<> remove(const std::string& path) override {
    const int held =
        runtime::defers_closes() ? ::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC) : -1;
    const auto removed = from_return(::unlink(path.c_str()));
    runtime::close_file(held);
    return removed;
  }
  result<> remove_directory(const std::string& path) override {
    return from_return(::rmdir(path.c_str()));
  }
  bool exists(const std::string& path) override { return ::access(path.c_str(), F_OK) == 0; }
  result<std::string> identity_of(const std::string& path) override {
    struct stat facts {};
    if (::stat(path.c_str(), &facts) != 0)
      return fail(errc::io_failed, errno);
    return std::to_string(facts.st_dev) + ':' + std::to_string(facts.st_ino);
  }
  std::uint64_t born_ns(const std::string& path) override {
    struct statx facts {};
    if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &facts) != 0 ||
        (facts.stx_mask & STATX_BTIME) == 0)
      return 0;
    return static_cast<std::uint64_t>(facts.stx_btime.tv_sec) * s_in_ns + facts.stx_btime.tv_nsec;
  }
  result<std::uint64_t> name_count(const std::string& path) override {
    struct stat facts {};
    if (::stat(path.c_str(), &facts) != 0)
      return fail(errc::io_failed, errno);
    return facts.st_nlink;
  }

  result<std::vector<std::string>> list(const std::string& directory) override {
    auto* stream = ::opendir(directory.c_str());
    if (stream == nullptr)
      return fail(errc::io_failed, errno);
    std::vector<std::string> names;
    errno = 0;
    while (const auto* entry = ::readdir(stream))
      if (const std::string_view name = entry->d_name; name != "." && name != "..")
        names.emplace_back(name);
    const int error = errno;
    ::closedir(stream);
    if (error != 0)
      return fail(errc::io_failed, error);
    std::sort(names.begin(), names.end());
    return names;
  }

  result<> make_directories(const std::string& path) override {
    struct stat facts {};
    if (::stat(path.c_str(), &facts) == 0)
      return S_ISDIR(facts.st_mode) ? result<>{} : fail(errc::io_failed, ENOTDIR);
    const auto above = layout::parent(path);
    int error = ENOENT;
    // The last log of a deleted topic may take the directory of a new one with it.
    for (int tries = 0; tries < 3 && error == ENOENT; ++tries) {
      if (above != path)
        if (const auto made = make_directories(above); !made)
          return made;
      error = ::mkdir(path.c_str(), 0750) == 0 ? 0 : errno;
    }
    if (error != 0 && error != EEXIST)
      return fail(errc::io_failed, error);
    give_away(path);
    return sync_directory(above);
  }

  result<> sync_directory(const std::string& directory) override {
    const int descriptor = open_descriptor(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const auto synced = from_return(descriptor >= 0 ? ::fsync(descriptor) : -1);
    runtime::close_file(descriptor);
    return synced;
  }

  result<disk_space> space(const std::string& directory) override {
    struct statvfs facts {};
    if (::statvfs(directory.c_str(), &facts) != 0)
      return fail(errc::io_failed, errno);
    const auto used = facts.f_blocks - facts.f_bfree;
    return disk_space{(used + facts.f_bavail) * facts.f_frsize, facts.f_bavail * facts.f_frsize};
  }

  result<std::unique_ptr<mapping>> map(const std::string& path) override {
    // mmap would update the access time, and wait for the journal with the process's memory locked.
    int descriptor = open_descriptor(path, O_RDONLY | O_NOATIME | O_CLOEXEC);
    if (descriptor < 0 && errno == EPERM) // The file belongs to another user.
      descriptor = open_descriptor(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
      return fail(errc::io_failed, errno);
    auto mapped = runtime::mapped_file::map(descriptor);
    runtime::close_file(descriptor);
    if (!mapped)
      return tl::unexpected(mapped.error());
    return std::make_unique<posix_mapping>(std::move(*mapped));
  }

  result<std::unique_ptr<file_lock>> lock(const std::string& path) override {
    runtime::descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640)};
    if (!file)
      return fail(errc::io_failed, errno);
    give_away(path);
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0)
      return fail(errc::io_failed, errno);
    return std::make_unique<posix_lock>(std::move(file));
  }

 private:
  void give_away(const std::string& path) const {
    struct stat made {};
    struct stat above {};
    if (!options_.owner_of_directory || ::geteuid() != 0 || ::lstat(path.c_str(), &made) != 0 ||
        made.st_uid != 0 || ::stat(layout::parent(path).c_str(), &above) != 0 || above.st_uid == 0)
      return;
    [[maybe_unused]] const int given = ::lchown(path.c_str(), above.st_uid, above.st_gid);
  }

  posix_disk_options options_;
};

} // namespace

std::unique_ptr<disk> make_posix_disk(const posix_disk_options& options) {
  return std::make_unique<posix_disk>(options);
}

} // namespace lance::storage
