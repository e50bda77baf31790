#include "actors/doctor/bucket_writes.hpp"

#include <algorithm>
#include <set>

#include "runtime/secret.hpp"
#include "storage/disk/posix_disk.hpp"

namespace lance::actors::doctor {

namespace {

class write_trial {
 public:
  write_trial(remote::scheduler_thread& thread, const config::config& values)
      : thread_(thread), values_(values),
        folder_("doctor/" +
                runtime::make_secret().value_or(std::to_string(now_ns())).substr(0, 12) + '/') {}

  write_checks run() && {
    if (try_reads() && try_listings()) {
      try_conditions();
      if (!is_unreachable_)
        try_checksum();
      if (!is_unreachable_)
        try_segment();
    }
    remove_objects();
    return std::move(checks_);
  }

 private:
  using store_outcome = cluster::remote::store_outcome;
  using store_fault = cluster::remote::store_fault;

  /// The first large upload measures the bandwidth.
  static constexpr std::uint64_t sample_bytes = 8 * MiB;
  /// `lnc support` waits 30 s for all checks.
  static constexpr std::uint64_t upload_s_max = 15;
  /// A listing of four keys may have empty pages, but not this many.
  static constexpr int pages_max = 20;
  static constexpr std::string_view text = "lance doctor wrote this object. It may be deleted.\n";
  static constexpr const char* consistent_store =
      "use a store whose reads and listings are consistent, without a cache before it";
  static constexpr const char* without_conditions =
      "uploads, restores and adoptions also work without conditional writes: give each cluster a "
      "prefix of its own, and stop the previous owner before lnc remote adopt";

  [[nodiscard]] std::uint64_t now_ns() const { return thread_.scheduler().clock().steady_ns(); }

  store_outcome send(runtime::task<store_outcome> request) {
    auto outcome = thread_.run(std::move(request));
    is_unreachable_ = fails_with(outcome, store_fault::unreachable);
    return outcome;
  }

  /// Notes the key for deletion if the PUT may have taken effect.
  store_outcome send_put(const std::string& key, runtime::task<store_outcome> request) {
    auto outcome = send(std::move(request));
    if (outcome || is_unreachable_ || fails_with(outcome, store_fault::invalid_response))
      written_.insert(key);
    return outcome;
  }

  store_outcome put(const std::string& key, cluster::remote::put_condition condition = {},
                    std::string_view body = text) {
    return send_put(key, bucket_.put_if(key, cluster::remote::content_of(as_bytes(body)),
                                        std::move(condition)));
  }

  bool try_reads() {
    auto& check = checks_.objects;
    const auto stored = put(first_key_);
    if (!check.passes(stored))
      return false;
    if (const auto& wanted = values_.remote.server_side_encryption;
        !wanted.empty() && stored->encryption != wanted)
      check.warn("the store does not confirm the encryption with " + wanted +
                     ", so objects may be unencrypted",
                 "configure encryption in the store, or change remote.server_side_encryption");
    const auto head = send(bucket_.head(first_key_));
    if (!check.passes(head))
      return false;
    const auto range = send(bucket_.get_range(first_key_, 5, 10));
    if (!check.passes(range))
      return false;
    const auto whole = send(bucket_.get(first_key_, text.size()));
    if (!check.passes(whole))
      return false;
    first_etag_ = whole->etag; // An adoption also takes the ETag from a GET.
    const bool is_intact = head->size == text.size() && lance::as_text(whole->bytes) == text &&
                           lance::as_text(range->bytes) == text.substr(5, 10);
    if (!is_intact)
      check.warn("an object that was just written has another size or other bytes",
                 consistent_store);
    return is_intact;
  }

  bool try_listings() {
    for (const auto* name : {"c/1", "a/2", "b/1"})
      if (!checks_.objects.passes(put(folder_ + name)))
        return false;
    return lists("continuation tokens", {}, {"a/1", "a/2", "b/1", "c/1"}) &&
           lists("a delimiter", {.folders = true}, {"a/", "b/", "c/"}) &&
           lists("start-after", {.after = folder_ + "a/10"}, {"a/2", "b/1", "c/1"});
  }

  // The client sorts each page, so only pages of one entry show the store's own order.
  bool lists(const std::string& feature, cluster::remote::list_query query,
             const std::vector<std::string>& expected) {
    query.prefix = folder_;
    query.entries_max = 1;
    std::vector<std::string> names;
    for (int pages = 0; pages == 0 || (pages < pages_max && !query.page.empty()); ++pages) {
      const auto page = send(bucket_.list(query));
      if (!checks_.objects.passes(page))
        return false;
      for (const auto& each : page->objects)
        names.push_back(each.key.substr(folder_.size()));
      for (const auto& each : page->folders) // Nodes accept a folder that the next page repeats.
        if (names.empty() || folder_ + names.back() != each)
          names.push_back(each.substr(folder_.size()));
      query.page = page->next_page;
    }
    if (names == expected && query.page.empty())
      return true;
    if (query.page.empty() && std::ranges::is_permutation(names, expected))
      checks_.objects.warn("a listing with " + feature + " is not sorted by key",
                           "use a bucket with sorted listings; directory buckets of S3 Express "
                           "are not supported");
    else
      checks_.objects.warn("a listing with " + feature +
                               " does not show exactly the objects that were just written",
                           consistent_store);
    return false;
  }

  void try_conditions() {
    const auto new_key = folder_ + "new";
    if (accepts("If-None-Match", put(new_key, {.absent = true})))
      expect_refusal("If-None-Match", put(new_key, {.absent = true}));
    // The new content changes the ETag, so the second request has a stale one.
    if (!is_unreachable_ &&
        accepts("If-Match", put(first_key_, {.etag = first_etag_}, text.substr(6))))
      expect_refusal("If-Match", put(first_key_, {.etag = first_etag_}));
  }

  bool accepts(const std::string& header, const store_outcome& outcome) {
    if (outcome)
      return true;
    if (is_unreachable_)
      return checks_.guards.passes(outcome);
    // The same PUT has succeeded without the header, so endpoint and credentials are right.
    checks_.guards.warn("the store refuses a valid " + header + " (" + outcome.error().sentence +
                            ')',
                        fails_with(outcome, store_fault::precondition)
                            ? without_conditions
                            : "a claim or an adoption of the bucket would fail: allow conditional "
                              "writes in the store, its policy and any proxy");
    return false;
  }

  void expect_refusal(const std::string& header, const store_outcome& outcome) {
    if (outcome)
      checks_.guards.warn("the store overwrites an object despite " + header, without_conditions);
    else if (!fails_with(outcome, store_fault::precondition))
      checks_.guards.passes(outcome);
  }

  void try_checksum() {
    auto content = cluster::remote::content_of(as_bytes(text));
    content.md5 = runtime::md5::of(as_bytes("other bytes"));
    const auto outcome = send(bucket_.put(first_key_, std::move(content)));
    if (fails_with(outcome, store_fault::refused))
      checks_.guards.conclude(status::ok,
                              "the store enforces If-None-Match, If-Match and Content-MD5");
    else if (checks_.guards.passes(outcome))
      checks_.guards.warn("the store accepts an upload with a wrong Content-MD5",
                          "use a store, or a version of it, that verifies Content-MD5");
  }

  void try_segment() {
    const auto bytes = (values_.io.segment_bytes / MiB + 1) * MiB; // An object also has a trailer.
    const auto object = "an object of " + std::to_string(bytes / MiB) + " MiB";
    const auto key = folder_ + "segment";
    const auto began_ns = now_ns();
    if (!put_zeros(key, sample_bytes))
      return;
    const auto estimate_s = (now_ns() - began_ns) * (bytes / sample_bytes) / s_in_ns;
    if (estimate_s > upload_s_max)
      return checks_.segment.conclude(status::skip, "not tried: " + object + " would take about " +
                                                        std::to_string(estimate_s) + " s; one of " +
                                                        std::to_string(sample_bytes / MiB) +
                                                        " MiB was written");
    if (!put_zeros(key, bytes))
      return;
    const std::vector<std::byte> zeros(4 * MiB);
    const auto tail = send(bucket_.get_range(key, bytes - zeros.size(), zeros.size()));
    if (checks_.segment.passes(tail) && (tail->size != bytes || tail->bytes != zeros))
      checks_.segment.warn(object + " has another size or other bytes", consistent_store);
    checks_.segment.conclude(status::ok, object + " was written, and its end was read by range");
  }

  // The content is not held in memory, because doctor may share a memory limit with a running node.
  bool put_zeros(const std::string& key, std::uint64_t bytes) {
    auto file = files_->open("/dev/zero", {.read_only = true});
    if (!file) {
      checks_.segment.conclude(status::skip,
                               "not tried: /dev/zero: " + describe_error(file.error()));
      return false;
    }
    runtime::md5 sum;
    const std::vector<std::byte> block(MiB);
    for (std::uint64_t at = 0; at < bytes; at += block.size())
      sum.add(block);
    const auto uploads = thread_.client(cluster::remote::request_class::upload);
    const auto outcome = send_put(
        key,
        uploads.put(key, {.file = *std::move(file), .file_bytes = bytes, .md5 = sum.finish()}));
    if (!outcome)
      checks_.segment.warn("an upload of " + std::to_string(bytes / MiB) + " MiB fails (" +
                               outcome.error().sentence + ')',
                           "let the store and any proxy accept requests larger than "
                           "io.segment_bytes, and check their timeouts and the bucket's quota");
    return outcome.has_value();
  }

  void remove_objects() {
    auto& check = checks_.objects;
    if (written_.empty())
      return;
    for (const auto& key : written_)
      if (!check.passes(send(bucket_.remove(key))))
        return check.warn("the folder " + folder_ + " stays", "delete that folder");
    const auto deleted = send(bucket_.get(first_key_, text.size()));
    if (fails_with(deleted, store_fault::missing))
      check.conclude(status::ok,
                     "objects were written, read whole and by range, listed in pages and deleted");
    else if (check.passes(deleted))
      check.warn("a deleted object can still be read", consistent_store);
  }

  remote::scheduler_thread& thread_;
  const config::config& values_;
  const std::string folder_;
  const std::string first_key_ = folder_ + "a/1";
  /// Loads have the shortest deadline of all requests.
  const cluster::remote::bucket_client bucket_ =
      thread_.client(cluster::remote::request_class::load);
  const std::unique_ptr<storage::disk> files_ = storage::make_posix_disk({});
  std::string first_etag_;
  std::set<std::string> written_;
  bool is_unreachable_ = false; ///< Outcome of the last request.
  write_checks checks_;
};

} // namespace

write_checks try_writes(remote::scheduler_thread& thread, const config::config& values) {
  return write_trial{thread, values}.run();
}

} // namespace lance::actors::doctor
