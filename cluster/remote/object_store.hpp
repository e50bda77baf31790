// The interface to the store has one function, which S3, a folder and the simulator implement.
// Courses use it through bucket_client. All keys are relative to the configured prefix.
//
// No request is retried here. A PUT or DELETE that has failed may still take effect, also much
// later, and a request may arrive twice: a conditional PUT can fail against its own first copy.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/remote/course_loop.hpp"
#include "runtime/md5.hpp"
#include "storage/disk/file.hpp"

namespace lance::cluster {

/// Each class has open requests of its own, so uploads and sweeps never delay a reader.
enum class request_class : std::uint8_t { load, upload, control };

/// Further requests of the class wait in order, without a bound and without a deadline. A caller
/// therefore keeps about this number open.
[[nodiscard]] constexpr std::size_t requests_at_once(request_class kind) noexcept {
  return kind == request_class::load ? 16 : kind == request_class::upload ? 4 : 8;
}

enum class store_verb : std::uint8_t { head, get, put, remove, list };

/// The content of a PUT is the first `file_bytes` of a file, and then `bytes`.
struct object_content {
  /// The file is buffered, and the store reads it on another thread until the request ends.
  std::shared_ptr<storage::file> file{};
  std::uint64_t file_bytes = 0;
  std::vector<std::byte> bytes{};
  /// The store refuses content with another sum. Content without a file may leave the sum out.
  std::optional<runtime::md5_digest> md5{};
  /// The S3 client sends the content evenly, and at most at this rate. 0 means no limit.
  std::uint64_t bytes_per_s_max = 0;

  [[nodiscard]] std::uint64_t size() const noexcept { return file_bytes + bytes.size(); }
  /// Fills `into`, and blocks. Errors: io_failed; incomplete if the file has become shorter.
  [[nodiscard]] result<> read(std::uint64_t position, byte_span into) const;
};

struct put_condition {
  bool absent = false; ///< The key must have no object (If-None-Match).
  /// Unless this is empty, the object must have it (If-Match). MinIO also accepts a missing object.
  std::string etag{};
};

inline constexpr std::size_t page_entries_max = 1000;

struct list_query {
  std::string prefix{};
  /// Keys with a slash behind the prefix are then summed up as folders, which end with that slash.
  bool folders = false;
  std::string after{}; ///< Only greater keys are listed.
  std::string page{};  ///< The value is empty, or `next_page` of the same query's previous answer.
  std::size_t entries_max = page_entries_max;
};

struct store_request {
  store_verb verb = store_verb::head;
  request_class kind = request_class::control;
  std::string key{};
  /// A GET with an offset reads exactly `length` bytes, at least one. A GET without an offset reads
  /// a whole object of at most `length` bytes.
  std::optional<std::uint64_t> offset{};
  std::uint64_t length = 0;
  object_content content{};
  put_condition condition{};
  list_query query{};
};

struct listed_object {
  std::string key{}; ///< The key is any text of the store, also one that no node has written.
  std::uint64_t size = 0;
  std::uint64_t modified_ms = 0; ///< The time is that of the store's clock, or 0.
};

struct store_answer {
  std::uint64_t size = 0; ///< HEAD and GET tell the size of the whole object.
  std::string etag{};     ///< HEAD, GET and PUT tell this opaque name of the object's version.
  std::vector<std::byte> bytes{};
  /// Both lists are sorted. A page that is not the last may be empty, and so may a listed folder.
  std::vector<listed_object> objects{};
  std::vector<std::string> folders{};
  std::string next_page{}; ///< The text is empty on the last page.
};

enum class store_fault : std::uint8_t {
  /// A GET has got NoSuchKey, or a HEAD has got 404. The latter proves nothing: it has no body, and
  /// is also the answer to a wrong bucket or access key. A DELETE of a missing object succeeds.
  missing,
  refused,      ///< The store rejects the credentials, the bucket, the region or the MD5.
  precondition, ///< The condition of a PUT does not hold.
  unreachable,  ///< The connection has failed, the time has passed, or the store is overloaded.
  wrong_answer, ///< The answer is too long, too short, of another range, or not that of S3.
  local,        ///< This node has no credentials, cannot read the file, or has no valid key.
};

/// The texts are short printable ASCII without secrets.
struct store_failure {
  store_fault fault = store_fault::unreachable;
  std::string sentence{}; ///< The sentence names the request and the store's answer.
  std::string remedy{};   ///< The text says what an operator can do, and may be empty.
  std::string code{};     ///< The word is the store's own, such as AccessDenied, if it sent one.
};

using store_outcome = tl::expected<store_answer, store_failure>;

class object_store {
 public:
  /// Calls `done` once on the loop's thread, perhaps before it returns, or never if the node stops.
  virtual void start(store_request request, std::function<void(store_outcome)> done) = 0;

 protected:
  ~object_store() = default;
};

/// A client sends the requests of one class, and may be copied and destroyed at any time. The
/// request of a course that is destroyed continues, and its answer is dropped.
class bucket_client {
 public:
  bucket_client(course_loop& loop, object_store& store, request_class kind) noexcept
      : loop_(&loop), store_(&store), kind_(kind) {}

  task<store_outcome> head(std::string key) const;
  task<store_outcome> get(std::string key, std::uint64_t bytes_max) const;
  task<store_outcome> get_range(std::string key, std::uint64_t offset, std::uint64_t length) const;
  task<store_outcome> put(std::string key, object_content content) const;
  task<store_outcome> put_if(std::string key, object_content content,
                             put_condition condition) const;
  task<store_outcome> remove(std::string key) const;
  task<store_outcome> list(list_query query) const;

 private:
  task<store_outcome> send(store_request request) const;

  course_loop* loop_;
  object_store* store_;
  request_class kind_;
};

/// Returns the content of an object that is in memory.
[[nodiscard]] object_content content_of(byte_view bytes);

/// Returns text of the store for a message: printable ASCII, and at most `bytes_max` of it.
[[nodiscard]] std::string shown_store_text(std::string_view text, std::size_t bytes_max = 200);

} // namespace lance::cluster
