#include "actors/node/system.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <mutex>
#include <optional>
#include <utility>

#include <unistd.h>

#include "actors/auth/access_watch.hpp"
#include "actors/auth/certificate_watch.hpp"
#include "actors/auth/issuer_watch.hpp"
#include "actors/auth/quota_book.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/console/site.hpp"
#include "actors/node/build_commit.hpp"
#include "actors/node/choice.hpp"
#include "actors/node/system_actors.hpp"
#include "actors/node/system_cluster.hpp"
#include "actors/node/system_disk.hpp"
#include "actors/node/system_memory.hpp"
#include "actors/node/system_tables.hpp"
#include "actors/ops/http.hpp"
#include "actors/ops/live_settings.hpp"
#include "actors/ops/traffic.hpp"
#include "config/judge.hpp"
#include "config/print.hpp"
#include "runtime/log.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

using runtime::log_level;

namespace {

constexpr const char* version = LANCE_VERSION;
/// Recovery of a large data directory may take its time; an operator sees its progress meanwhile.
constexpr auto opening_limit = std::chrono::minutes{24 * 60};

std::int64_t seconds_now(const runtime::clock& clock) {
  return static_cast<std::int64_t>(clock.wall_ns() / s_in_ns);
}

storage::options storage_options(const config::config& values, const choice& chosen) {
  storage::options options;
  options.segment_bytes = values.io.segment_bytes;
  if (values.io.preallocate >= 0) {
    options.preallocate_bytes = static_cast<std::uint64_t>(values.io.preallocate);
    options.zeroed_group_bytes = storage::max_segment_bytes;
  }
  options.read_depth = static_cast<std::uint32_t>(values.io.read_depth);
  options.scrub_bytes_per_s = values.io.scrub_bytes_per_s;
  options.scrub_interval_ns = values.io.scrub_interval_s * s_in_ns;
  options.producer_bytes_max = runtime::memory_shares::of_producers(chosen.memory_limit_bytes());
  // The cache lives in the append pool and leaves half of it for what is being written.
  // The largest batch must always find room beside it.
  const auto total = chosen.plan.memory.append.total();
  const auto room = storage::max_payload_bytes + options.group_bytes;
  const auto most = std::min(total / 2, total > room ? total - room : 0);
  const auto wanted = values.io.tail_cache_bytes;
  options.tail_cache_bytes = wanted == 0 ? most : std::min<std::uint64_t>(wanted, most);
  return options;
}

/// Why the node has to end although no operator asked for it. Any thread.
class end_reason {
 public:
  /// The main thread waits for signals.
  void set(std::string why) {
    const std::lock_guard lock{mutex_};
    why_ = std::move(why);
    ::kill(::getpid(), SIGTERM);
  }
  [[nodiscard]] std::string why() const {
    const std::lock_guard lock{mutex_};
    return why_;
  }

 private:
  mutable std::mutex mutex_;
  std::string why_;
};

} // namespace

/// Members in the order of their making; destroyed in the opposite one.
struct server::parts {
  bound_addresses addresses;
  health state;
  runtime::real_clock clock;
  runtime::metrics_registry metrics;
  std::shared_ptr<kafka::request_metrics> kafka_requests =
      std::make_shared<kafka::request_metrics>();
  runtime::metric_set* own_metrics = nullptr; ///< the main thread's
  traffic passed;
  end_reason ended;
  std::atomic<bool> directory_lost{false}; ///< that is the reason
  choice chosen;
  storage::options storage;
  node_disk disk;
  node_listeners listeners;
  std::unique_ptr<access_watch> access;
  std::unique_ptr<issuer_watch> issuers; ///< The pointer is null if the node has no issuers.
  quota_book quotas;
  std::unique_ptr<live_settings> settings;
  std::unique_ptr<cluster_parts> cluster;
  std::optional<node_memory> memory;
  std::optional<node_actors> actors;
  std::unique_ptr<http_site> site; ///< The pointer is null if the console is switched off.
  std::unique_ptr<http_server> http;

  // The steps of a start, in this order.
  result<> choose_resources(const config::loaded& from, std::string& explanation);
  result<> read_security(const config::loaded& from, std::string& explanation);
  result<> open_disk(const config::loaded& from, std::string& explanation);
  result<> open_ports(const config::loaded& from, std::string& explanation);
  result<> start_actors(const config::loaded& from, std::string& explanation);
  result<> wait_for_logs(const config::loaded& from, std::string& explanation);
  void begin_serving(const config::config& values);

  [[nodiscard]] http_providers http_pages();
  [[nodiscard]] http_extras open_console(const config::config& values);
  void look_at_files(bool forced);
  void show_load();
};

// -- start -----------------------------------------------------------------------------------

result<std::unique_ptr<server>> server::start(const config::loaded& loaded,
                                              std::string& explanation) {
  auto made = std::make_unique<parts>();
  for (const auto step : {&parts::choose_resources, &parts::read_security, &parts::open_disk,
                          &parts::open_ports, &parts::start_actors, &parts::wait_for_logs})
    if (const auto done = ((*made).*step)(loaded, explanation); !done)
      return tl::unexpected{done.error()};
  made->look_at_files(false);
  made->show_load();
  if (made->actors->opened())
    made->begin_serving(loaded.values);
  return std::unique_ptr<server>{new server(std::move(made))};
}

server::server(std::unique_ptr<parts> made) : parts_(std::move(made)) {}

result<> server::parts::choose_resources(const config::loaded& from, std::string& explanation) {
  const auto& values = from.values;
  chosen = choose(values);
  if (const auto& can = chosen.capabilities;
      !can.available && values.io.backend != config::io_backend::pwritev) {
    const auto why = why_no_ring(can.refusal);
    if (values.io.backend == config::io_backend::uring) {
      explanation = "io.backend = \"uring\", but " + why +
                    (can.refusal == EOPNOTSUPP
                         ? "; use a newer kernel"
                         : "; allow io_uring_setup, io_uring_enter and io_uring_register") +
                    " or set io.backend = \"auto\"";
      return fail(errc::bad_config);
    }
    runtime::log(log_level::info, "io_uring_not_used",
                 {{"reason", why}, {"backend", chosen.backend}});
  }
  if (!chosen.refusal.empty()) {
    explanation = chosen.refusal;
    return fail(errc::bad_config);
  }
  if (!tee_reach::parse(values.tee.targets, explanation) ||
      !tee_reach::parse(values.mirror.targets, explanation, "mirror"))
    return fail(errc::bad_config);
  storage = storage_options(values, chosen);
  if (const auto wrong = storage::validate(storage); !wrong.empty()) {
    explanation = std::string{wrong};
    return fail(errc::bad_config);
  }
  for (const auto& notice : config::absent_hardware(values, chosen.machine))
    runtime::log(log_level::warning, "absent_hardware", {{"notice", notice}});
  metrics.time_stages(values.metrics.stages);
  own_metrics = &metrics.make_set();
  metrics.set_info(runtime::info::build_version, version, std::string{build_commit()});
  own_metrics->set(runtime::gauge::exposed_ports,
                   static_cast<double>(config::exposed_ports(values).size()));
  return {};
}

result<> server::parts::read_security(const config::loaded& from, std::string& explanation) {
  const auto& values = from.values;
  if (const auto done = listeners.read(values, seconds_now(clock), explanation); !done)
    return done;
  auto rules = access_watch::make(*disk.files, values, explanation);
  if (!rules)
    return tl::unexpected{rules.error()};
  access = std::move(*rules);
  quotas.set(quota_limits_of(values.quota), clock.steady_ns());
  return {};
}

result<> server::parts::open_disk(const config::loaded& from, std::string& explanation) {
  if (const auto done = disk.open(from.values, storage, metrics, explanation); !done)
    return done;
  auto known = cluster_parts::make(from.values, *disk.files, *disk.directory, seconds_now(clock),
                                   explanation);
  if (!known)
    return tl::unexpected{known.error()};
  cluster = std::move(*known);
  state.coordinator_ready = cluster->alone(); // there is no other node to coordinate with
  return {};
}

// HTTP first: the startup probe shows recovery while it runs.
result<> server::parts::open_ports(const config::loaded& from, std::string& explanation) {
  const auto& values = from.values;
  if (const auto trusted = access->source().current()->issuers) {
    auto watch = issuer_watch::start(
        {*trusted, *disk.files, values.node.data_dir, disk.directory->formats(), metrics});
    if (!watch) {
      explanation = watch.error();
      return fail(errc::bad_config);
    }
    issuers = std::move(*watch);
  }
  memory.emplace(values, chosen);
  actors.emplace(actor_surroundings{addresses, listeners, state, metrics, kafka_requests, chosen,
                                    storage, disk, *memory, *cluster, access->source(), quotas,
                                    [this](std::string why) { ended.set(std::move(why)); },
                                    [this](std::string why) {
                                      directory_lost = true;
                                      ended.set(std::move(why));
                                    },
                                    [this] { return settings->text(); }});
  settings =
      std::make_unique<live_settings>(from, access->source(), quotas, clock, metrics.make_set());
  auto opened = http_server::start({values.http.bind, values.metrics.bind}, state, http_pages(),
                                   explanation, open_console(values));
  if (!opened)
    return tl::unexpected{opened.error()};
  http = std::move(*opened);
  addresses.http = http->health_address();
  if (site != nullptr)
    addresses.console = "http://" + addresses.http + '/';
  addresses.metrics = http->metrics_address();
  return listeners.open(values, chosen.plan.network_lanes.size(), addresses, explanation);
}

http_extras server::parts::open_console(const config::config& values) {
  if (values.console.enabled && !values.http.bind.empty())
    site = console::make_site({values, state, access->source(), clock, metrics.make_set(),
                               actors->clients(), actors->reports(),
                               [this](auto who) { return actors->dial_as(std::move(who)); },
                               addresses.lwp});
  // A browser keeps up to six connections, but logs and clients need most of the descriptors.
  return {site.get(), listeners.common_tls(),
          std::clamp<std::size_t>(chosen.machine.open_files / 8, 16, 768)};
}

http_providers server::parts::http_pages() {
  http_providers pages;
  pages.metrics_text = [this] {
    return metrics.text() + kafka_requests->text() + actors->mirror_metrics_text() +
           actors->remote_metrics_text();
  };
  pages.group_metrics_text = [this] { return lag_metrics(*actors->lags().last()); };
  pages.groups_text = [this] { return lag_json(*actors->lags().last()); };
  pages.histograms_text = [this] { return metrics.histograms_text(); };
  pages.partitions_text = [this] { return actors->describe_partitions(); };
  pages.config_text = [this] { return settings->text(); };
  pages.admit = [this](const http_request& request, http_deed what, std::string& who,
                       std::string& why) { return settings->admit(request, what, who, why); };
  pages.change = [this](const auto& wanted, const std::string& who) {
    for (const auto& [key, value] : wanted)
      actors->clients().authors().note(requested_change::configuration, key, who,
                                       clock.steady_ns() / ms_in_ns);
    return settings->change(wanted, who);
  };
  pages.uptime_secs = [this, began = clock.steady_ns()] {
    return (clock.steady_ns() - began) / s_in_ns;
  };
  pages.version = version;
  pages.commit = build_commit();
  pages.build = chosen.backend;
  return pages;
}

result<> server::parts::start_actors(const config::loaded& from, std::string& explanation) {
  const auto& values = from.values;
  auto tables = read_first_tables(disk, values, storage, *cluster, explanation);
  if (!tables)
    return tl::unexpected{tables.error()};
  state.logs_to_recover = tables->places.logs().size();
  if (cluster->alone()) // a cluster's tokens are known once its journal is
    if (const auto open = access->lets_somebody_in(tables->rights, explanation); !open)
      return open;
  if (const auto done =
          memory->reserve(values, chosen, listeners.has_tls(), cluster->alone(), explanation);
      !done)
    return done;
  for (const auto* pool : memory->pools())
    if (pool->misplaced())
      own_metrics->add(runtime::counter::numa_misaligned);
  // The client port may be public where the HTTP port is not, so this report always needs a login.
  actors->reports().provide("configuration",
                            [this](const report_call& call) -> result<std::string> {
                              if (!access->source().current()->enabled || call.who.node ||
                                  call.who.name() == cluster::anonymous_identity)
                                return fail(errc::not_authenticated);
                              if (!call.rights.has(cluster::rights::describe_cluster_configs))
                                return fail(errc::not_authorized);
                              return settings->text();
                            });
  return actors->start(values, std::move(*tables), explanation);
}

// A node that is not alone has its logs when it has found enough of the others: see serves().
result<> server::parts::wait_for_logs(const config::loaded&, std::string& explanation) {
  while (cluster->alone() && !actors->opened())
    if (!actors->hear(opening_limit)) {
      explanation = "the logs could not be opened in time";
      return fail(errc::timed_out);
    }
  return {};
}

void server::parts::begin_serving(const config::config& values) {
  if (const auto failed = actors->opened()->failed; failed > 0)
    runtime::log(log_level::error, "logs_not_open",
                 {{"count", failed}, {"remedy", "see the log_open_failed lines above"}});
  else if (disk.directory->copied())
    disk.directory->settled();
  state.startup_complete = true;
  state.data_plane_ready = true;
  if (!values.listeners.empty())
    for (const auto& each : addresses.listeners)
      runtime::log(log_level::info, "listener_opened",
                   {{"name", each.name},
                    {"protocol", each.protocol},
                    {"address", each.address},
                    {"advertised", each.advertised}});
  std::string cpus;
  for (const auto& lane : chosen.plan.lanes)
    cpus += (cpus.empty() ? "" : ",") + std::to_string(lane.cpu);
  runtime::log(log_level::info, "serving",
               {{"lwp", addresses.lwp},
                {"kafka", addresses.kafka},
                {"peer", addresses.peer},
                {"http", addresses.http},
                {"metrics", addresses.metrics},
                {"data_dir", values.node.data_dir},
                {"node", values.node.id},
                {"backend", chosen.backend},
                {"lanes", chosen.plan.lanes.size()},
                {"cpus", cpus},
                {"shards", chosen.plan.shards.size()},
                {"fused", chosen.plan.fused},
                {"tls", listeners.has_tls()},
                {"auth", values.auth.enabled},
                {"buffers_mib", chosen.plan.memory.total / MiB},
                {"wal_mib", chosen.wal_bytes / MiB},
                {"memory_mib", chosen.memory_limit_bytes() / MiB},
                {"max_connections", chosen.max_connections}});
}

bool server::serves(const config::config& values) {
  auto& the = *parts_;
  if (the.state.startup_complete)
    return true;
  while (!the.actors->opened() && the.actors->hear(std::chrono::milliseconds{0})) {
  }
  if (!the.actors->opened())
    return false;
  the.look_at_files(false);
  the.begin_serving(values);
  return true;
}

std::string check_files(const config::config& values, std::string& notice) {
  std::string why;
  if (!tee_reach::parse(values.tee.targets, why) ||
      !tee_reach::parse(values.mirror.targets, why, "mirror"))
    return why;
  if (values.remote.enabled())
    if (const auto opened = remote::scheduler_thread::open(values.remote); !opened)
      return "remote.url is set, but " + opened.error();
  for (const auto& each : values.auth.issuers)
    if (auto wrong = check_issuer_files(each); !wrong.empty())
      return wrong;
  const auto report = check_certificates(values, seconds_now(runtime::real_clock{}));
  if (!report.refusal.empty())
    return report.refusal;
  notice = report.notice;
  const auto door = storage::make_posix_disk({});
  (void)access_watch::make(*door, values, why);
  return why;
}

// -- while it runs ---------------------------------------------------------------------------

void server::refresh(bool forced) {
  parts_->state.disk_answers = parts_->disk.answers(parts_->clock.steady_ns());
  parts_->actors->stalls().look(parts_->clock.steady_ns(), *parts_->own_metrics);
  parts_->look_at_files(forced);
  parts_->show_load();
}

void server::parts::look_at_files(bool forced) {
  listeners.look(seconds_now(clock), forced, *own_metrics);
  access->look(forced, *own_metrics);
  cluster->refresh(seconds_now(clock), forced, *own_metrics);
  state.ready_without_coordinator = cluster->current();
  state.coordinator_ready = cluster->coordinated();
}

void server::parts::show_load() {
  using runtime::counter;
  using runtime::gauge;
  const auto rates =
      passed.look({metrics.total(counter::batches_written), metrics.total(counter::bytes_ingested),
                   metrics.total(counter::reads), metrics.total(counter::read_bytes)},
                  clock.steady_ns());
  own_metrics->set(gauge::ingest_ops_per_second, rates.ingest_ops);
  own_metrics->set(gauge::ingest_bytes_per_second, rates.ingest_bytes);
  own_metrics->set(gauge::read_ops_per_second, rates.read_ops);
  own_metrics->set(gauge::read_bytes_per_second, rates.read_bytes);
  own_metrics->set(gauge::memory_saturation, memory->saturation());
  const auto show = [this](gauge which, std::uint64_t used, std::uint64_t limit) {
    own_metrics->set(which, static_cast<double>(used) / static_cast<double>(std::max(limit, 1UL)));
  };
  const auto& shares = memory->shares;
  for (const auto& [which, share] :
       {std::pair{gauge::share_of_fetch_sessions, &shares.fetch_sessions},
        {gauge::share_of_relayed_answers, &shares.relayed_answers},
        {gauge::share_of_requests, &shares.requests},
        {gauge::connection_saturation, &memory->places}})
    show(which, share->used(), share->limit());
  const auto noted = actors->shares().read();
  own_metrics->set(gauge::share_of_groups, std::max(noted.groups, shares.groups.fill()));
  own_metrics->set(gauge::share_of_transactional_ids, noted.transactional_ids);
  own_metrics->set(gauge::share_of_partitions, noted.partitions);
  show(gauge::share_of_producers, storage::producer_table::bytes_of_all(),
       storage.producer_bytes_max);
  own_metrics->set(gauge::read_cache_bytes, static_cast<double>(memory->read_caches.held()));
  own_metrics->set(gauge::reread_bytes, static_cast<double>(memory->read_caches.held()));
}

const bound_addresses& server::addresses() const noexcept {
  return parts_->addresses;
}

bool server::lost_its_directory() const noexcept {
  return parts_->directory_lost;
}

std::string server::gave_up() const {
  return parts_->ended.why();
}

// -- stop (system_stop.cpp) ------------------------------------------------------------------

bool server::drain(std::uint64_t limit_ms) {
  parts_->state.draining = true;
  return parts_->actors->close(limit_ms);
}

void server::flush(std::uint64_t limit_ms) {
  (void)parts_->actors->close(limit_ms);
}

server::~server() {
  parts_->http.reset(); // its threads ask the actors
  parts_->site.reset();
  parts_->actors->end();
}

} // namespace lance::actors
