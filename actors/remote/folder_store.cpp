#include "actors/remote/folder_store.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <thread>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/descriptor.hpp"
#include "runtime/types.hpp"
#include "runtime/user_file.hpp"

namespace lance::actors::remote {

namespace {

constexpr std::size_t folder_copy_bytes = 256 * KiB;
constexpr std::chrono::seconds folder_lock_time_max{10};
/// Age at which an unfinished upload is considered the leftover of a crash.
constexpr std::chrono::hours abandoned_upload_age{1};

/// Executes one request.
class folder_request {
 public:
  folder_request(const std::string& root, const cluster::remote::store_request& request,
                 cluster::remote::store_response& response, const runtime::stop_flag& stop)
      : root_(root), path_(root + '/' + request.key), request_(request), response_(response),
        stop_(stop) {}
  folder_request(const folder_request&) = delete;
  ~folder_request() {
    if (!unfinished_.empty())
      ::unlink(unfinished_.c_str());
  }

  store_result run() {
    folder_ = runtime::descriptor{::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!folder_)
      return failed();
    switch (request_.verb) {
    case cluster::remote::store_verb::put:
      return put();
    case cluster::remote::store_verb::remove:
      return remove();
    case cluster::remote::store_verb::list:
      return list();
    default:
      return read();
    }
  }

 private:
  [[nodiscard]] store_result failed(int number = errno) const {
    return store_fails(cluster::remote::store_fault::refused, root_ + ": " + std::strerror(number),
                       "check that the folder of remote.url exists, has space, and that the node's "
                       "user may write to it");
  }
  static bool names_no_file(int number) { return number == ENOENT || number == ENOTDIR; }

  static std::string etag_of(const struct stat& info) {
    return std::to_string(info.st_ino) + '-' + std::to_string(info.st_mtim.tv_sec) + '.' +
           std::to_string(info.st_mtim.tv_nsec);
  }

  store_result read() {
    const runtime::descriptor file{::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    struct stat info {};
    if (file ? ::fstat(file.get(), &info) != 0 : !names_no_file(errno))
      return failed();
    if (!S_ISREG(info.st_mode))
      return store_fails(cluster::remote::store_fault::missing, root_ + " has no such file", {},
                         "NoSuchKey");
    response_.size = static_cast<std::uint64_t>(info.st_size);
    response_.etag = etag_of(info);
    if (request_.verb == cluster::remote::store_verb::head)
      return {};
    const auto offset = request_.offset.value_or(0);
    const auto length = request_.offset ? request_.length : response_.size;
    if (length > request_.length || offset > response_.size || length > response_.size - offset)
      return store_fails(cluster::remote::store_fault::invalid_response,
                         "the object has " + std::to_string(response_.size) + " bytes, which is " +
                             (request_.offset ? "too few for the range" : "too many"));
    response_.bytes.resize(length);
    for (std::uint64_t done = 0; done < length;) {
      const auto got = ::pread(file.get(), response_.bytes.data() + done, length - done,
                               static_cast<off_t>(offset + done));
      if (got <= 0)
        return failed(got == 0 ? EIO : errno);
      done += static_cast<std::uint64_t>(got);
    }
    return {};
  }

  // Serializes precondition checks, renames and directory removals across processes. The lock is
  // polled, so that a suspended holder cannot block this process's shutdown.
  store_result lock_folder() {
    const auto until = std::chrono::steady_clock::now() + folder_lock_time_max;
    while (::flock(folder_.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno != EWOULDBLOCK)
        return failed();
      if (stop_ || std::chrono::steady_clock::now() > until)
        return store_fails(cluster::remote::store_fault::unreachable,
                           "another process locks " + root_);
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    }
    return {};
  }

  runtime::descriptor begin_upload() {
    const auto uploads = root_ + "/.uploads";
    std::error_code ignored;
    std::filesystem::create_directory(uploads, ignored);
    const auto too_old = std::filesystem::file_time_type::clock::now() - abandoned_upload_age;
    for (std::filesystem::directory_iterator each{uploads, ignored}, end; each != end;
         each.increment(ignored))
      if (each->last_write_time(ignored) < too_old)
        ::unlink(each->path().c_str());
    auto name = uploads + "/XXXXXX";
    runtime::descriptor file{::mkostemp(name.data(), O_CLOEXEC)};
    if (file)
      unfinished_ = std::move(name);
    return file;
  }

  store_result write_upload() {
    const auto file = begin_upload();
    if (!file)
      return failed();
    const auto& content = request_.content;
    runtime::md5 sum;
    std::vector<std::byte> part;
    for (std::uint64_t done = 0; done < content.size(); done += part.size()) {
      if (stop_)
        return failed(ECANCELED);
      part.resize(std::min<std::uint64_t>(folder_copy_bytes, content.size() - done));
      if (const auto got = content.read(done, part); !got)
        return store_fails(cluster::remote::store_fault::local,
                           "the local file cannot be read: " + describe_error(got.error()));
      sum.add(part);
      if (const auto written = runtime::write_all(file.get(), part); !written)
        return failed(written.error().system);
    }
    if (content.md5 && *content.md5 != sum.finish())
      return store_fails(cluster::remote::store_fault::refused, "the content has another MD5", {},
                         "BadDigest");
    // The kernel's own stamp is too coarse to tell two versions with the same inode apart.
    std::array<timespec, 2> times{};
    std::timespec_get(times.data(), TIME_UTC);
    times[1] = times[0];
    struct stat info {};
    if (::futimens(file.get(), times.data()) != 0 || ::fsync(file.get()) != 0 ||
        ::fstat(file.get(), &info) != 0)
      return failed();
    response_.etag = etag_of(info);
    return {};
  }

  store_result put() {
    if (auto ready = write_upload().and_then([this] { return lock_folder(); }); !ready)
      return ready;
    struct stat info {};
    const bool exists = ::stat(path_.c_str(), &info) == 0;
    if (!exists && !names_no_file(errno))
      return failed();
    const auto& wanted = request_.condition;
    if ((wanted.absent && exists) ||
        (!wanted.etag.empty() && (!exists || wanted.etag != etag_of(info))))
      return store_fails(cluster::remote::store_fault::precondition, "the condition does not hold",
                         {}, "PreconditionFailed");
    std::error_code flaw;
    std::filesystem::create_directories(path_.substr(0, path_.rfind('/')), flaw);
    if (flaw)
      return failed(flaw.value());
    if (::rename(unfinished_.c_str(), path_.c_str()) != 0)
      return failed();
    unfinished_.clear();
    folder_ = {};
    for (auto name = path_; name.size() > root_.size(); name.resize(name.rfind('/')))
      if (const auto synced = runtime::sync_folder_of(name);
          !synced && synced.error().system != ENOENT)
        return failed(synced.error().system);
    return {};
  }

  store_result remove() {
    if (auto locked = lock_folder(); !locked)
      return locked;
    if (::unlink(path_.c_str()) != 0 && !names_no_file(errno) && errno != EISDIR)
      return failed();
    auto name = path_;
    do
      name.resize(name.rfind('/'));
    while (name.size() > root_.size() && ::rmdir(name.c_str()) == 0);
    return {};
  }

  store_result list() {
    const auto& prefix = request_.query.prefix;
    auto listed = list_below(prefix.substr(0, prefix.rfind('/') + 1));
    if (!more_)
      response_.next_page.clear();
    return listed;
  }

  /// Adds the entries of a directory, whose key is empty or ends with a slash, in the order of
  /// keys.
  store_result list_below(const std::string& directory) {
    const auto& query = request_.query;
    const auto& after = std::max(query.after, query.page);
    std::vector<std::string> keys;
    std::error_code flaw;
    for (std::filesystem::directory_iterator each{root_ + '/' + directory, flaw}, end; each != end;
         each.increment(flaw)) {
      const auto name = each->path().filename().string();
      std::error_code vanished;
      const bool is_folder = !each->is_symlink(vanished) && each->is_directory(vanished);
      auto key = directory + name + (is_folder ? "/" : "");
      if (!name.starts_with('.') && key.starts_with(query.prefix) &&
          (key > after || (is_folder && !query.folders && after.starts_with(key))))
        keys.push_back(std::move(key));
    }
    if (flaw && !names_no_file(flaw.value()))
      return failed(flaw.value());
    std::ranges::sort(keys);
    for (const auto& key : keys) {
      more_ = response_.objects.size() + response_.folders.size() == query.entries_max;
      if (more_)
        break;
      if (auto added = key.ends_with('/') && !query.folders ? list_below(key) : add(key); !added)
        return added;
    }
    return {};
  }

  store_result add(const std::string& key) {
    struct stat info {};
    if (key.ends_with('/'))
      response_.folders.push_back(key);
    else if (::fstatat(folder_.get(), key.c_str(), &info, 0) == 0)
      response_.objects.push_back({key, static_cast<std::uint64_t>(info.st_size),
                                   static_cast<std::uint64_t>(info.st_mtim.tv_sec) * 1000});
    else if (!names_no_file(errno))
      return failed();
    response_.next_page = key;
    return {};
  }

  const std::string& root_;
  const std::string path_;
  const cluster::remote::store_request& request_;
  cluster::remote::store_response& response_;
  const runtime::stop_flag& stop_;
  runtime::descriptor folder_;
  std::string unfinished_;
  bool more_ = false;
};

class folder_store final : public blocking_store {
 public:
  explicit folder_store(std::string root) : root_(std::move(root)) {}

  store_result perform(const cluster::remote::store_request& request,
                       cluster::remote::store_response& response,
                       const runtime::stop_flag& stop) override {
    return folder_request{root_, request, response, stop}.run();
  }

 private:
  const std::string root_;
};

} // namespace

std::unique_ptr<blocking_store> make_folder_store(std::string folder) {
  return std::make_unique<folder_store>(std::move(folder));
}

} // namespace lance::actors::remote
