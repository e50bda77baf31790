#include "actors/doctor/bucket_trial.hpp"

#include <array>

#include "actors/remote/remote_thread.hpp"
#include "cluster/remote/bucket_note.hpp"
#include "cluster/remote/owner_object.hpp"
#include "cluster/remote/state_object.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/secret.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/remote/remote_row.hpp"

namespace lance::actors::doctor {

namespace {

/// Returns the uuid of the data directory's cluster, or an empty text.
std::string cluster_of_directory(const std::string& data_dir) {
  const auto text = runtime::read_text_file(
      storage::layout::join(data_dir, storage::layout::node_name), 64 * KiB);
  const auto identity = storage::identity_from_json(text.value_or(""));
  return identity ? identity->cluster_uuid : std::string{};
}

// A store that fails gives warnings, because the node starts and takes records without it.
class bucket_trial {
 public:
  explicit bucket_trial(const config::loaded& wanted) : wanted_(wanted) {}

  std::vector<finding> run() {
    if (!wanted_.ok())
      reach_.what = "not tried: the configuration has errors";
    else if (auto opened = remote_thread::open(wanted_.values.remote); !opened)
      tell(reach_, status::fail, opened.error(), "install it, or remove [remote]");
    else
      try_with(**opened);
    return {reach_, owner_, objects_, guards_};
  }

 private:
  static void tell(finding& about, status is, std::string what, std::string fix = {}) {
    about.is = is;
    about.what = std::move(what);
    about.fix = std::move(fix);
  }
  /// Returns whether the request has succeeded. A finding keeps its first failure.
  static bool passes(finding& about, const cluster::store_outcome& outcome) {
    if (!outcome && about.is != status::warn)
      tell(about, status::warn, outcome.error().sentence,
           outcome.error().remedy.empty() ? "look at the log of the store, and of a proxy before it"
                                          : outcome.error().remedy);
    return outcome.has_value();
  }
  static bool fails_with(const cluster::store_outcome& outcome, cluster::store_fault fault) {
    return !outcome && outcome.error().fault == fault;
  }

  cluster::store_outcome ask(runtime::task<cluster::store_outcome> request) {
    auto outcome = thread_->run(std::move(request));
    unanswered_ = unanswered_ || fails_with(outcome, cluster::store_fault::unreachable);
    return outcome;
  }

  void try_with(remote_thread& thread) {
    thread_ = &thread;
    // Loads have the shortest deadline of all requests.
    const auto bucket = thread.client(cluster::request_class::load);
    const auto began_ns = thread.loop().clock().steady_ns();
    if (!passes(reach_, ask(bucket.list({.folders = true, .entries_max = 1}))))
      return;
    tell(reach_, status::ok,
         wanted_.values.remote.url + " can be listed, in " +
             std::to_string((thread.loop().clock().steady_ns() - began_ns) / ms_in_ns) + " ms");
    if (!may_write(bucket)) {
      objects_.what = guards_.what = "not tried: doctor writes only to a bucket of this cluster";
      return;
    }
    const auto name = runtime::make_secret();
    const auto key = "doctor/" + name.value_or(std::to_string(began_ns)).substr(0, 12);
    if (!passes(objects_, ask(bucket.put(key, cluster::content_of(as_bytes(text))))))
      return;
    if (reads_back(bucket, key))
      try_guards(bucket, key);
    if (unanswered_)
      (guards_.is == status::warn ? guards_ : objects_).what += "; the object " + key + " stays";
    else
      try_removal(bucket, key);
  }

  // A cluster claims only its first bucket, and only one without logs and states.
  bool may_claim(const cluster::bucket_client& bucket) {
    const auto& data_dir = wanted_.values.node.data_dir;
    if (files_->exists(storage::layout::join(data_dir, "bucket"))) {
      tell(owner_, status::warn,
           "the cluster of " + data_dir + " has owned a bucket, but this one has no object 'owner'",
           "correct remote.url; if it is right, run lnc remote adopt");
      return false;
    }
    for (const auto folder : std::array{storage::logs_folder, cluster::states_folder}) {
      const auto page = ask(bucket.list({.prefix = std::string{folder}, .entries_max = 1}));
      if (!passes(owner_, page))
        return false;
      if (!page->objects.empty()) {
        tell(owner_, status::warn,
             "the bucket has no owner, but has objects below " + std::string{folder} +
                 ", so this node only reads it",
             adopt);
        return false;
      }
    }
    tell(owner_, status::ok, "the bucket has no owner yet");
    return true;
  }

  bool may_write(const cluster::bucket_client& bucket) {
    const auto stored = ask(bucket.get(cluster::owner_key, cluster::owner_bytes_max));
    if (fails_with(stored, cluster::store_fault::missing))
      return may_claim(bucket);
    if (!passes(owner_, stored))
      return false;
    const auto& data_dir = wanted_.values.node.data_dir;
    const auto own = cluster_of_directory(data_dir);
    const auto owner = cluster::parse_owner(lance::as_text(stored->bytes));
    const auto belongs =
        owner ? "the bucket belongs to the cluster " + to_text(owner->cluster)
              : std::string{"the object 'owner' was not written by this version of LANCE"};
    if (owner && own.empty())
      tell(owner_, status::skip, belongs + ", and " + data_dir + " names no cluster yet");
    else if (!owner || to_text(owner->cluster) != own)
      tell(owner_, status::warn, belongs + ", so this node only reads it", adopt);
    else if (storage::is_copied_directory(*files_, data_dir) ||
             cluster::bucket_note{*files_, data_dir}.is_copy())
      tell(owner_, status::warn, belongs + ", of which " + data_dir + " is a copy", adopt);
    else
      tell(owner_, status::ok, belongs + ", which is that of this node");
    return owner_.is == status::ok;
  }

  bool reads_back(const cluster::bucket_client& bucket, const std::string& key) {
    const auto head = ask(bucket.head(key));
    if (!passes(objects_, head))
      return false;
    const auto range = ask(bucket.get_range(key, 5, 10));
    if (!passes(objects_, range))
      return false;
    const auto page = ask(bucket.list({.prefix = key}));
    if (!passes(objects_, page))
      return false;
    const auto* const wrong = head->size != text.size() ? "has another size"
                              : lance::as_text(range->bytes) != text.substr(5, 10)
                                  ? "has other bytes"
                              : page->objects.size() != 1 ? "is not listed"
                                                          : nullptr;
    if (wrong != nullptr)
      tell(objects_, status::warn, std::string{"an object that was just written "} + wrong,
           consistent_store);
    return wrong == nullptr;
  }

  void try_guards(const cluster::bucket_client& bucket, const std::string& key) {
    auto content = cluster::content_of(as_bytes(text));
    const auto second = ask(bucket.put_if(key, content, {.absent = true}));
    if (second)
      return tell(guards_, status::warn, "the store overwrites an object despite If-None-Match",
                  "use a store, or a version of it, that has conditional writes");
    if (!fails_with(second, cluster::store_fault::precondition)) {
      passes(guards_, second);
      return;
    }
    content.md5 = runtime::md5::of(as_bytes("other bytes"));
    const auto corrupted = ask(bucket.put(key, content));
    if (corrupted)
      return tell(guards_, status::warn, "the store accepts an upload with a wrong Content-MD5",
                  "use a store, or a version of it, that verifies Content-MD5");
    if (fails_with(corrupted, cluster::store_fault::refused))
      tell(guards_, status::ok, "the store refuses a second If-None-Match PUT, and a wrong MD5");
    else
      passes(guards_, corrupted);
  }

  void try_removal(const cluster::bucket_client& bucket, const std::string& key) {
    if (!passes(objects_, ask(bucket.remove(key)))) {
      objects_.what += "; the object " + key + " stays";
      return;
    }
    if (objects_.is == status::warn)
      return;
    const auto gone = ask(bucket.get(key, text.size()));
    if (gone)
      tell(objects_, status::warn, "a deleted object can still be read", consistent_store);
    else if (fails_with(gone, cluster::store_fault::missing))
      tell(objects_, status::ok, "an object was written, read by range, listed and deleted");
    else
      passes(objects_, gone);
  }

  static constexpr std::string_view text = "lance doctor wrote this object. It may be deleted.\n";
  static constexpr const char* consistent_store =
      "use a store whose reads and listings are consistent, without a cache before it";
  static constexpr const char* adopt = "give this cluster a prefix of its own in remote.url; if it "
                                       "replaces that cluster, run lnc remote adopt";
  static constexpr const char* not_tried = "not tried: an earlier request has failed";

  const config::loaded& wanted_;
  const std::unique_ptr<storage::disk> files_ = storage::make_posix_disk({});
  remote_thread* thread_ = nullptr;
  bool unanswered_ = false;
  finding reach_{"bucket", status::skip, not_tried,
                 "Without its bucket a node frees no disk space, and cannot serve old records.",
                 ""};
  finding owner_{"bucket_owner", status::skip, not_tried,
                 "Only the cluster that owns a bucket uploads to it and deletes in it.", ""};
  finding objects_{"bucket_objects", status::skip, not_tried,
                   "A node writes, reads, lists and deletes objects.", ""};
  finding guards_{"bucket_guards", status::skip, not_tried,
                  "The store must keep two clusters from both taking the bucket, and must refuse "
                  "an upload that was corrupted on its way.",
                  ""};
};

} // namespace

std::vector<finding> try_bucket(const config::loaded& wanted) {
  return wanted.values.remote.enabled() ? bucket_trial{wanted}.run() : std::vector<finding>{};
}

} // namespace lance::actors::doctor
