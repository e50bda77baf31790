#include "actors/doctor/bucket_trial.hpp"

#include <array>

#include "actors/doctor/bucket_writes.hpp"
#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/bucket_note.hpp"
#include "cluster/remote/owner_object.hpp"
#include "cluster/remote/state_object.hpp"
#include "runtime/saved_text.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/remote/segment_metadata.hpp"

namespace lance::actors::doctor {

namespace {

class bucket_trial {
 public:
  explicit bucket_trial(const config::loaded& wanted) : wanted_(wanted) {}

  std::vector<finding> run() {
    if (!wanted_.ok())
      reach_.conclude(status::skip, "not tried: the configuration has errors");
    else if (auto opened = remote::scheduler_thread::open(wanted_.values.remote); !opened)
      reach_.conclude(status::fail, opened.error(), "install it, or remove [remote]");
    else
      try_with(**opened);
    return {reach_.report(),          owner_.report(),         restore_.report(),
            writes_.objects.report(), writes_.guards.report(), writes_.segment.report()};
  }

 private:
  using store_fault = cluster::remote::store_fault;

  static constexpr std::array cluster_folders{storage::remote::logs_folder,
                                              cluster::remote::states_folder};
  static constexpr const char* foreign_remedy =
      "give this cluster a prefix of its own in remote.url. To recover the bucket's cluster, run "
      "lance new-cluster --from-bucket on an empty data directory. If this cluster was restored or "
      "copied from that one and replaces it, run lnc remote adopt";

  void try_with(remote::scheduler_thread& thread) {
    thread_ = &thread;
    // Loads have the shortest deadline of all requests.
    const auto bucket = thread.client(cluster::remote::request_class::load);
    const auto& clock = thread.scheduler().clock();
    const auto began_ns = clock.steady_ns();
    if (!reach_.passes(thread.run(bucket.list({.folders = true, .entries_max = 1}))))
      return;
    reach_.conclude(status::ok, wanted_.values.remote.url + " can be listed, in " +
                                    std::to_string((clock.steady_ns() - began_ns) / ms_in_ns) +
                                    " ms");
    const auto owner =
        thread.run(bucket.get(cluster::remote::owner_key, cluster::remote::owner_bytes_max));
    if (!fails_with(owner, store_fault::missing) && !owner_.passes(owner))
      return;
    if (!find_samples(bucket))
      return;
    if (owner)
      check_owner(lance::as_text(owner->bytes));
    else
      check_claim();
    read_samples(bucket);
    if (owner_.report().is == status::ok)
      writes_ = try_writes(thread, wanted_.values);
    else
      for (auto* check : {&writes_.objects, &writes_.guards, &writes_.segment})
        check->conclude(status::skip, "not tried: doctor writes only to a bucket of this cluster");
  }

  bool find_samples(const cluster::remote::bucket_client& bucket) {
    for (const auto folder : cluster_folders) {
      cluster::remote::bucket_listing pages{bucket,
                                            {.prefix = std::string{folder}, .entries_max = 1}};
      while (pages.has_more()) {
        const auto page = thread_->run(pages.next());
        if (!restore_.passes(page))
          return false;
        if (!page->objects.empty()) {
          samples_.push_back(page->objects.front());
          break;
        }
      }
    }
    return true;
  }

  // Existing objects may have another storage class, encryption key or policy than new ones.
  void read_samples(const cluster::remote::bucket_client& bucket) {
    restore_.conclude(status::skip, "not tried: found no segment and no state to read");
    for (const auto& each : samples_) {
      if (each.size == 0)
        continue;
      const auto tail = thread_->run(bucket.get_range(each.key, each.size - 1, 1));
      // A running cluster may have deleted the object since the listing.
      if (!fails_with(tail, store_fault::missing) && restore_.passes(tail))
        restore_.conclude(status::ok, "existing objects can be listed, and read by range");
    }
  }

  // A cluster claims only its first bucket, and only one without logs and states.
  void check_claim() {
    if (files_->exists(storage::layout::join(data_dir_, "bucket"))) {
      owner_.warn("the cluster of " + data_dir_ +
                      " has owned a bucket, but this one has no object 'owner'",
                  "correct remote.url; if it is right, run lnc remote adopt");
    } else if (!samples_.empty()) {
      const auto& key = samples_.front().key;
      owner_.warn("the bucket has no owner, but has objects below " +
                      key.substr(0, key.find('/') + 1) + ", so this node only reads it",
                  foreign_remedy);
    } else {
      owner_.conclude(status::ok, "the bucket has no owner yet");
    }
  }

  /// Returns the uuid of the data directory's cluster, or an empty text.
  [[nodiscard]] std::string own_cluster() const {
    const auto text = runtime::read_text_file(
        storage::layout::join(data_dir_, storage::layout::node_name), 64 * KiB);
    const auto identity = storage::identity_from_json(text.value_or(""));
    if (!identity)
      return {};
    // A single node stores no cluster uuid, and uses its own. A node with peers may still join a
    // cluster, unless it has already owned a bucket.
    const bool is_single = identity->cluster_uuid.empty() &&
                           (wanted_.values.replication.peers.empty() ||
                            files_->exists(storage::layout::join(data_dir_, "bucket")));
    return is_single ? identity->node_uuid : identity->cluster_uuid;
  }

  void check_owner(std::string_view text) {
    const auto own = own_cluster();
    const auto owner = cluster::remote::parse_owner(text);
    const auto belongs =
        owner ? "the bucket belongs to the cluster " + to_text(owner->cluster)
              : std::string{"the object 'owner' was not written by this version of LANCE"};
    if (owner && own.empty())
      owner_.conclude(status::skip, belongs + ", and " + data_dir_ + " names no cluster yet");
    else if (!owner || to_text(owner->cluster) != own)
      owner_.warn(belongs + ", so this node only reads it", foreign_remedy);
    else if (storage::is_copied_directory(*files_, data_dir_) ||
             cluster::remote::bucket_note{*files_, data_dir_}.is_copy())
      owner_.warn(belongs + ", of which " + data_dir_ + " is a copy",
                  "if the copy replaces that cluster, run lnc remote adopt; otherwise give it "
                  "credentials that only read");
    else
      owner_.conclude(status::ok, belongs + ", which is that of this node");
  }

  const config::loaded& wanted_;
  const std::string& data_dir_ = wanted_.values.node.data_dir;
  const std::unique_ptr<storage::disk> files_ = storage::make_posix_disk({});
  remote::scheduler_thread* thread_ = nullptr;
  std::vector<cluster::remote::listed_object> samples_; ///< First object of each cluster folder.
  bucket_check reach_{
      "bucket", "Without its bucket a node frees no disk space, and cannot serve old records."};
  bucket_check owner_{"bucket_owner",
                      "Only the cluster that owns a bucket uploads to it and deletes in it."};
  bucket_check restore_{"bucket_restore",
                        "Consumers and a restore read the objects that the bucket already has."};
  write_checks writes_;
};

} // namespace

std::vector<finding> try_bucket(const config::loaded& wanted) {
  return wanted.values.remote.enabled() ? bucket_trial{wanted}.run() : std::vector<finding>{};
}

} // namespace lance::actors::doctor
