#include "actors/node/bucket_restore.hpp"

#include <algorithm>
#include <ostream>
#include <random>

#include "actors/messages/group_logs.hpp"
#include "actors/metadata/journal.hpp"
#include "actors/node/new_cluster_report.hpp"
#include "actors/node/system_disk.hpp"
#include "actors/ops/clock_watch.hpp"
#include "actors/remote/scheduler_thread.hpp"
#include "cluster/remote/restore_cluster.hpp"
#include "runtime/formats.hpp"
#include "runtime/metrics.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"

namespace lance::actors {

namespace {

class bucket_restore {
 public:
  bucket_restore(const config::config& values, const new_cluster_options& options,
                 remote::scheduler_thread& thread, std::ostream& errors)
      : self_{static_cast<std::uint16_t>(values.node.id)}, path_(values.node.data_dir),
        copies_all_(values.remote.copy_all), options_(options), thread_(thread), errors_(errors) {}

  // Each function returns false after a failure, and problem() is a sentence then.
  [[nodiscard]] bool is_empty();
  [[nodiscard]] bool look();
  /// The directory is durable on return.
  [[nodiscard]] bool fill();

  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  [[nodiscard]] const cluster::remote::restored_cluster& found() const noexcept { return found_; }

 private:
  bool run_task(bool writes);
  bool mark();
  bool open_directory();
  bool write_internal_logs();
  bool written(const result<>& done);
  [[nodiscard]] std::string mark_path() const {
    return storage::layout::join(path_, storage::layout::restoring_name);
  }

  const node_id self_;
  const std::string path_;
  const bool copies_all_;
  const new_cluster_options& options_;
  remote::scheduler_thread& thread_;
  std::ostream& errors_;
  const std::unique_ptr<storage::disk> files_ = storage::make_posix_disk({});
  const runtime::real_clock clock_{};
  std::unique_ptr<storage::data_dir> home_;
  runtime::metrics_registry metrics_;
  std::optional<clock_watch> times_; // New batches carry its times.
  cluster::remote::restored_cluster found_;
  std::string problem_;
};

bool bucket_restore::written(const result<>& done) {
  if (!done && problem_.empty())
    problem_ = path_ + " cannot be written: " + describe_error(done.error());
  return done.has_value();
}

// The mark's temporary file begins with its name, and a file system has lost+found from its start.
bool bucket_restore::is_empty() {
  if (!files_->exists(path_) || files_->exists(mark_path()))
    return true;
  const auto names = files_->list(path_);
  if (!names) {
    problem_ = path_ + " cannot be read: " + describe_error(names.error());
    return false;
  }
  const auto other = std::ranges::find_if(*names, [](const std::string& name) {
    return name != "lost+found" && name != storage::layout::lock_name &&
           !name.starts_with(storage::layout::restoring_name);
  });
  if (other != names->end())
    problem_ = path_ + " is not empty: it has " + cluster::remote::shown_store_text(*other) +
               ". Nothing was changed. Name an empty directory with --data-dir";
  return other == names->end();
}

bool bucket_restore::run_task(bool writes) {
  constexpr std::uint64_t progress_interval_ns = 10 * s_in_ns;
  std::random_device source;
  cluster::remote::restore_request request{
      .self = self_, .seed = std::uint64_t{source()} << 32U | source(), .copies_all = copies_all_};
  if (const auto chosen = uuid_of(options_.cluster))
    request.cluster = *chosen;
  request.skips_unreadable = options_.skip_unreadable;
  request.rewound_groups = {options_.rewind.begin(), options_.rewind.end()};
  if (options_.rewind_all || options_.keep_offsets)
    request.other_groups = options_.rewind_all ? cluster::remote::rewind_choice::rewind
                                               : cluster::remote::rewind_choice::keep;
  if (writes) {
    request.data_dir = path_;
    request.prepare = [this]() -> cluster::remote::store_result<> {
      if (mark() && open_directory())
        return {};
      return tl::unexpected{
          cluster::remote::store_failure{cluster::remote::store_fault::local, problem_}};
    };
  }
  request.progress = [this, told_ns = clock_.steady_ns()](std::size_t done,
                                                          std::size_t all) mutable {
    if (clock_.steady_ns() - told_ns < progress_interval_ns)
      return;
    told_ns = clock_.steady_ns();
    errors_ << "lance: new-cluster: " << done << " of " << all << " partitions are read\n";
  };
  auto outcome = thread_.run(cluster::remote::restore_cluster(thread_.scheduler(), thread_.store(),
                                                              *files_, std::move(request)));
  if (!outcome) {
    const auto& why = outcome.error();
    problem_ = why.sentence + (why.remedy.empty() ? "" : "; " + why.remedy);
    return false;
  }
  found_ = std::move(*outcome);
  return true;
}

bool bucket_restore::look() {
  return run_task(false);
}

// The lock keeps a node from starting between the look at the directory and the mark.
bool bucket_restore::mark() {
  if (!written(files_->make_directories(path_)))
    return false;
  const auto lock = files_->lock(storage::layout::join(path_, storage::layout::lock_name));
  if (!lock) {
    problem_ = lock.error().system == EWOULDBLOCK
                   ? "another process uses " + path_ + ": stop it first"
                   : "cannot lock " + path_ + ": " + describe_error(lock.error());
    return false;
  }
  return is_empty() && written(storage::write_file_atomically(*files_, mark_path(), {}));
}

bool bucket_restore::write_internal_logs() {
  for (std::uint32_t number = 0; number < found_.groups.size(); ++number)
    if (!found_.groups[number].empty() &&
        !written(append_to_journal(*files_, *home_, clock_, found_.groups[number], problem_,
                                   group_log_at(number))))
      return false;
  return written(append_to_journal(*files_, *home_, clock_, found_.meta, problem_));
}

bool bucket_restore::open_directory() {
  const storage::node_identity fresh{
      self_, {}, to_text(new_directory_uuid(runtime::newest_formats)), 0, runtime::newest_formats};
  auto opened = storage::data_dir::open(*files_, path_, fresh, problem_);
  if (!opened)
    return false;
  home_ = std::move(*opened);
  if (!files_->exists(mark_path())) {
    problem_ = "another process has restored " + path_ + " meanwhile";
    return false;
  }
  times_.emplace(*files_, path_, metrics_.make_set());
  return written(
      home_->remove_directory(storage::layout::join(path_, storage::layout::segments_name)));
}

bool bucket_restore::fill() {
  if (!run_task(true) || !write_internal_logs())
    return false;
  // The uuid's version decides whether subjects are users, so a new uuid keeps the cluster's age.
  const auto age = runtime::level_of_directory(version_of(found_.report.cluster));
  return written(home_->set_identity(to_text(new_directory_uuid(age)))) &&
         written(files_->remove(mark_path())) && written(files_->sync_directory(path_));
}

} // namespace

tl::expected<cluster::remote::restored_cluster, std::string>
preview_bucket_restore(const config::config& values, const std::string& cluster,
                       std::ostream& errors) {
  if (!values.remote.enabled())
    return tl::unexpected<std::string>{
        "this command has no remote.url; name the node's configuration with --config"};
  if (!uuid_of(cluster))
    return tl::unexpected<std::string>{"the data directory does not name its cluster"};
  const auto thread = remote::scheduler_thread::open(values.remote);
  if (!thread)
    return tl::unexpected{thread.error()};
  const new_cluster_options options{.cluster = cluster, .skip_unreadable = true};
  bucket_restore restore{values, options, **thread, errors};
  if (!restore.look())
    return tl::unexpected{restore.problem()};
  return restore.found();
}

int run_bucket_restore(const config::config& values, const new_cluster_options& options,
                       std::ostream& out, std::ostream& errors) {
  constexpr int failed = 1;
  constexpr int cannot_work = 2;
  const auto give_up = [&errors](const std::string& why, int code) {
    errors << "lance: new-cluster: " << why << '\n';
    return code;
  };
  if (!values.remote.enabled())
    return give_up("--from-bucket needs remote.url: name the configuration of the lost cluster "
                   "with --config",
                   cannot_work);
  if (!options.cluster.empty() && !uuid_of(options.cluster))
    return give_up("--cluster needs the uuid of a cluster, as the report prints it", cannot_work);
  const auto thread = remote::scheduler_thread::open(values.remote);
  if (!thread)
    return give_up(thread.error(), cannot_work);
  bucket_restore restore{values, options, **thread, errors};
  if (!restore.is_empty())
    return give_up(restore.problem(), cannot_work);
  if (!(options.yes ? restore.fill() : restore.look()))
    return give_up(restore.problem(), failed);
  const bucket_restore_report report{restore.found().report,
                                     values.node.data_dir,
                                     values.remote.url,
                                     node_id{static_cast<std::uint16_t>(values.node.id)},
                                     options.yes,
                                     config::listeners_of(values).front().advertised};
  out << (options.json ? json_of(report) : text_of(report)) << std::flush;
  if (options.json && !report.advertised.empty()) // The text report has this warning too.
    errors << "lance: new-cluster: warning: this configuration sends all clients to "
           << report.advertised << ". For a drill, remove network.advertised\n";
  return 0;
}

} // namespace lance::actors
