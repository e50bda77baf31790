// Paginated listings of the bucket, with one page in memory at a time.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/state_object.hpp"

namespace lance::cluster::remote {

template <class T = void>
using store_result = tl::expected<T, store_failure>;

class bucket_listing {
 public:
  /// Only the first page is limited by the query's `entries_max`.
  bucket_listing(bucket_client bucket, list_query query)
      : bucket_(bucket), query_(std::move(query)) {}

  [[nodiscard]] bool has_more() const noexcept { return has_more_; }
  /// Returns the next page, which may be empty. The caller may delete the keys of earlier pages. A
  /// store that repeats keys, or lists foreign ones, gives the fault invalid_response.
  task<store_outcome> next();

 private:
  bucket_client bucket_;
  list_query query_;
  std::string last_; ///< Greatest key or folder seen so far.
  unsigned empty_pages_ = 0;
  bool has_more_ = true;
};

/// Returns the logs that have a folder, in ascending order.
task<store_result<std::vector<log_id>>> list_log_folders(bucket_client bucket);
/// Lists the state objects below the folder recursively, sorted by key.
task<store_result<std::vector<state_key>>> list_states(bucket_client bucket, std::string folder);

} // namespace lance::cluster::remote
