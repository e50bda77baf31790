// The object store interface, implemented by S3, a local folder and the simulator. Tasks use it
// through bucket_client. All keys are relative to the configured prefix.
//
// This layer does not retry. A failed PUT or DELETE may still take effect, even much later. A
// request may also arrive twice, so a conditional PUT can conflict with its own duplicate.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/md5.hpp"
#include "runtime/task_scheduler.hpp"
#include "storage/disk/file.hpp"

namespace lance::cluster::remote {

using runtime::task;

/// Each class has its own concurrency limit, so uploads and sweeps never delay a reader.
enum class request_class : std::uint8_t { load, upload, control };

/// Returns the limit of in-flight requests. Further ones wait in an unbounded queue without a
/// timeout, so callers must limit themselves to about this number.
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
  /// Content-MD5, which the store verifies. Optional if there is no file.
  std::optional<runtime::md5_digest> md5{};
  /// Rate limit for the S3 client; 0 means unlimited.
  std::uint64_t bytes_per_s_max = 0;

  [[nodiscard]] std::uint64_t size() const noexcept { return file_bytes + bytes.size(); }
  /// Fills `into`, and blocks. Errors: io_failed; incomplete if the file has become shorter.
  [[nodiscard]] result<> read(std::uint64_t position, byte_span into) const;
};

struct put_condition {
  bool absent = false; ///< The key must have no object (If-None-Match).
  /// Required ETag (If-Match), or empty. MinIO also accepts a missing object.
  std::string etag{};
};

inline constexpr std::size_t page_entries_max = 1000;

struct list_query {
  std::string prefix{};
  /// Uses the delimiter "/", and returns the common prefixes as folders, with their trailing slash.
  bool folders = false;
  std::string after{}; ///< Only greater keys are listed.
  std::string page{};  ///< Continuation token: the previous `next_page`, or empty.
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
  std::vector<std::byte> buffer{}; ///< Memory that a GET with an offset may use for its response.
};

struct listed_object {
  std::string key{}; ///< Untrusted; not necessarily written by a node.
  std::uint64_t size = 0;
  std::uint64_t modified_ms = 0; ///< By the store's clock; 0 if unknown.
};

struct store_response {
  std::uint64_t size = 0; ///< Size of the whole object (HEAD, GET).
  std::string etag{};     ///< Opaque version of the object (HEAD, GET, PUT).
  std::vector<std::byte> bytes{};
  /// Both lists are sorted. A page that is not the last may be empty, and so may a listed folder.
  std::vector<listed_object> objects{};
  std::vector<std::string> folders{};
  std::string next_page{};  ///< Continuation token; empty on the last page.
  std::string encryption{}; ///< Server-side encryption that the store reports (HEAD, GET, PUT).
};

enum class store_fault : std::uint8_t {
  /// NoSuchKey for a GET, or 404 for a HEAD. The latter is ambiguous: it has no body, and may also
  /// mean a wrong bucket or access key. A DELETE of a missing object succeeds.
  missing,
  refused,          ///< The store rejects the credentials, the bucket, the region or the MD5.
  precondition,     ///< The condition of a PUT does not hold, or the store does not support it.
  unreachable,      ///< Connection failure, timeout or overloaded store.
  invalid_response, ///< Wrong length, wrong range, or not an S3 response.
  local,            ///< Missing credentials, unreadable file or invalid key.
};

/// The texts are short printable ASCII without secrets.
struct store_failure {
  store_fault fault = store_fault::unreachable;
  std::string sentence{}; ///< Error message with the request and the response.
  std::string remedy{};   ///< Advice for the operator; may be empty.
  std::string code{};     ///< S3 error code such as AccessDenied, if any.
};

using store_outcome = tl::expected<store_response, store_failure>;

class object_store {
 public:
  /// Calls `done` once on the scheduler's thread, perhaps before it returns, or never if the node
  /// stops.
  virtual void start(store_request request, std::function<void(store_outcome)> done) = 0;

 protected:
  ~object_store() = default;
};

/// A client sends the requests of one class, and may be copied and destroyed at any time. The
/// request of a task that is destroyed continues, and its response is dropped.
class bucket_client {
 public:
  bucket_client(runtime::task_scheduler& scheduler, object_store& store,
                request_class kind) noexcept
      : scheduler_(&scheduler), store_(&store), kind_(kind) {}

  task<store_outcome> head(std::string key) const;
  task<store_outcome> get(std::string key, std::uint64_t bytes_max) const;
  task<store_outcome> get_range(std::string key, std::uint64_t offset, std::uint64_t length,
                                std::vector<std::byte> buffer = {}) const;
  task<store_outcome> put(std::string key, object_content content) const;
  task<store_outcome> put_if(std::string key, object_content content,
                             put_condition condition) const;
  task<store_outcome> remove(std::string key) const;
  task<store_outcome> list(list_query query) const;

 private:
  task<store_outcome> send(store_request request) const;

  runtime::task_scheduler* scheduler_;
  object_store* store_;
  request_class kind_;
};

/// Returns the content of an object that is in memory.
[[nodiscard]] object_content content_of(byte_view bytes);

/// Sanitizes untrusted text for a message: printable ASCII, truncated to `bytes_max`.
[[nodiscard]] std::string shown_store_text(std::string_view text, std::size_t bytes_max = 200);

} // namespace lance::cluster::remote
