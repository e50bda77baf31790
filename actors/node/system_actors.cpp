#include "actors/node/system_actors.hpp"

#include <algorithm>
#include <array>
#include <future>
#include <utility>

#include <caf/send.hpp>

#include "actors/clients/client_provider.hpp"
#include "actors/clients/report_routes.hpp"
#include "actors/groups/group_actor.hpp"
#include "actors/health/hold_warnings.hpp"
#include "actors/health/issuer_warnings.hpp"
#include "actors/health/principal_warnings.hpp"
#include "actors/history/differences.hpp"
#include "actors/kafka/protocols.hpp"
#include "actors/kafka/topic_defaults.hpp"
#include "actors/messages/bucket_messages.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "actors/mirror/mirror_actor.hpp"
#include "actors/net/network_actor.hpp"
#include "actors/net/own_node.hpp"
#include "actors/node/build_commit.hpp"
#include "actors/ops/node_settings.hpp"
#include "actors/ops/partition_metrics.hpp"
#include "actors/ops/remote_metrics.hpp"
#include "actors/ops/upkeep_actor.hpp"
#include "actors/shard/shard_actor.hpp"
#include "actors/tees/tee_actor.hpp"
#include "config/judge.hpp"
#include "runtime/lane_scheduler.hpp"
#include "runtime/log.hpp"
#include "wire/retention_rule.hpp"

namespace lance::actors {

namespace {

// The start has validated the keys.
wire::topic_settings topic_defaults_of(const config::config& values) {
  if (!values.kafka.inherit_defaults)
    return {};
  return kafka::read_topic_defaults(values.kafka.retention_s, values.kafka.topic_settings).value();
}

tee_options tee_options_of(const config::config& values, const tee_reach& reach,
                           std::vector<caf::actor> networks) {
  tee_options options;
  options.means.ca = values.tee.ca;
  options.means.token_file = values.tee.token_file;
  options.means.timeout = std::chrono::milliseconds{values.tee.timeout_ms};
  options.means.reach = reach;
  options.pace.batch_bytes = static_cast<std::uint32_t>(values.tee.batch_bytes);
  options.pace.tell_ns = values.tee.cursor_ms * ms_in_ns;
  options.networks = std::move(networks);
  return options;
}

} // namespace

result<> node_actors::start(const config::config& values, journal_contents tables,
                            std::string& explanation) {
  if (const auto done = open_bucket(values, explanation); !done)
    return done;
  if (const auto done = start_lanes(values, explanation); !done)
    return done;
  const auto& plan = with_.chosen.plan;
  const auto& advertised = with_.listeners.first().advertised;
  if (const auto done = with_.cluster.start(
          {&*system_, plan.network_lanes.front(),
           static_cast<std::uint16_t>(plan.network_lanes.size()),
           advertised.empty() ? with_.addresses.lwp : advertised,
           static_cast<std::uint32_t>(values.network.max_frame_bytes), plan.shards},
          with_.metrics, explanation);
      !done)
    return done;
  with_.addresses.peer = with_.cluster.address();
  const auto reach = *tee_reach::parse(values.tee.targets, explanation); // judged at the start
  provide_clients(reports_, clients_);
  spawn_networks(values);
  spawn_shards(values);
  if (values.console.enabled)
    make_history(values);
  spawn_metadata(values, reach, std::move(tables));
  spawn_groups(values);
  spawn_upkeep(values);
  if (values.tee.enabled)
    tees_ = system_->spawn<tee_actor>(tee_options_of(values, reach, networks_),
                                      std::ref(with_.metrics.make_set()));
  spawn_mirrors(values);
  supervisor_.emplace(*system_);
  tell_routes();
  start_bucket();
  if (history_ != nullptr)
    history_->start(dial_own_node(networks_), storage_);
  return {};
}

// -- threads and actors ----------------------------------------------------------------------

result<> node_actors::start_lanes(const config::config& values, std::string& explanation) {
  auto& chosen = with_.chosen;
  config_.set("scheduler.max-threads", static_cast<std::size_t>(chosen.plan.workers));
  runtime::lane_scheduler::install(config_, with_.memory.lanes(values, chosen));
  if (!with_.cluster.alone())
    configure_middleman(config_, chosen.plan.cpus <= 2);
  system_.emplace(config_);
  system_->await_actors_before_shutdown(false);
  auto& lanes = runtime::lane_scheduler::of(*system_);
  if (const auto started = lanes.started(); !started) {
    explanation = "the lanes could not be started: " + describe_error(started.error()) +
                  "; lower io.buffer_bytes or give the process more memory";
    return started;
  }
  for (std::size_t i = 0; i < lanes.size(); ++i)
    if (!lanes.at(i).has_ring())
      chosen.backend = "pwritev";
    else if (lanes.at(i).registration_refusal() != 0 && chosen.backend != "pwritev")
      chosen.backend = "io_uring (buffers not registered)";
  with_.metrics.set_info(runtime::info::io_backend, chosen.backend);
  return {};
}

result<> node_actors::open_bucket(const config::config& values, std::string& explanation) {
  if (!values.remote.enabled())
    return {};
  auto thread = remote::scheduler_thread::open(values.remote);
  if (!thread) {
    explanation = "remote.url is set, but " + thread.error();
    return fail(errc::bad_config);
  }
  remote_ = std::make_unique<remote::service>(*std::move(thread), values, *with_.disk.files,
                                              remote_board_, with_.chosen.plan.shards.size());
  return {};
}

void node_actors::start_bucket() {
  if (remote_ == nullptr)
    return;
  const auto to_metadata = [metadata = metadata_](auto message) {
    caf::anon_send(metadata, std::move(message));
  };
  remote_->start({[metadata = metadata_, groups = groups_](capture_tables wanted) {
                    const auto& actor = wanted.log == meta_log ? metadata : groups;
                    caf::anon_send(actor, std::move(wanted));
                  },
                  to_metadata, to_metadata, to_metadata, to_metadata});
}

void node_actors::spawn_networks(const config::config& values) {
  const auto& plan = with_.chosen.plan;
  const auto speak =
      kafka::speaks_both({.auto_create = values.kafka.auto_create,
                          .num_partitions = static_cast<std::uint32_t>(values.kafka.num_partitions),
                          .retention_s = values.kafka.retention_s,
                          .count_records = values.kafka.count_records,
                          .raise_replicas = values.kafka.raise_replicas,
                          .replicas = static_cast<std::uint32_t>(values.kafka.replicas),
                          .topic_defaults = topic_defaults_of(values),
                          .delete_topics = values.kafka.delete_topics,
                          .node = node_settings_of(values),
                          .formats = &with_.disk.directory->formats(),
                          .fetch_sessions = &with_.memory.shares.fetch_sessions,
                          .group_retention_s = [this] { return shares_.read().group_retention_s; },
                          .metrics = with_.kafka_requests});
  for (std::size_t i = 0; i < plan.network_lanes.size(); ++i) {
    network_options options;
    options.number = static_cast<std::uint16_t>(i);
    options.node = with_.disk.directory->identity().id;
    options.sockets = with_.listeners.sockets_of(i);
    options.places = &with_.memory.places;
    options.requests = &with_.memory.shares.requests;
    options.lanes = static_cast<std::uint32_t>(plan.network_lanes.size());
    options.max_frame_bytes = static_cast<std::uint32_t>(values.network.max_frame_bytes);
    options.idle_timeout_ns = values.network.idle_timeout_ms * ms_in_ns;
    if (values.kafka.idle_timeout_ms >= 0)
      options.kafka_idle_ns = static_cast<std::uint64_t>(values.kafka.idle_timeout_ms) * ms_in_ns;
    else if (options.idle_timeout_ns != 0) // That timeout holds for all clients.
      options.kafka_idle_ns = 0;
    options.tcp_nodelay = values.network.tcp_nodelay;
    options.zero_copy_send = values.network.zero_copy_send;
    options.clients = &clients_;
    options.access = &with_.access;
    options.quotas = &with_.quotas;
    options.speak = speak;
    options.stalls = &stalls_.add("network lane " + std::to_string(i));
    options.kept_answers = &with_.memory.shares.relayed_answers;
    networks_.push_back(runtime::lane_scheduler::of(*system_).spawn_on<network_actor>(
        plan.network_lanes[i], options, std::ref(*with_.memory.networks[i]),
        std::ref(with_.metrics.make_set())));
  }
}

void node_actors::spawn_shards(const config::config& values) {
  auto& lanes = runtime::lane_scheduler::of(*system_);
  auto& home = *with_.disk.directory;
  with_.memory.recycled.hold(with_.disk.first_level != storage::disk_level::ok);
  compaction_.emplace(with_.metrics, values.compaction.max_bytes_per_s);
  const auto key_map_bytes =
      std::min(values.compaction.key_map_bytes, with_.chosen.memory_limit_bytes() / 16);
  const auto& shards = with_.chosen.plan.shards;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    auto& memory = *with_.memory.shards[i];
    const auto number = static_cast<std::uint16_t>(i);
    ingestion_.push_back(lanes.spawn_on<ingestion_actor>(
        shards[i].ingest_lane, ingestion_lane_host::options{},
        ingestion_options{number, home.identity().id, with_.storage, &home.formats()},
        std::ref(memory.ingestion), std::ref(with_.metrics.make_set())));
    storage_.push_back(lanes.spawn_on<storage_actor>(
        shards[i].io_lane, storage_lane_host::options{*compaction_, values.io.o_direct},
        shard_storage_options{
            .shard = number,
            .shards = static_cast<unsigned>(shards.size()),
            .groups = with_.cluster.groups(),
            .storage = with_.storage,
            .recycled = &with_.memory.recycled,
            .cache_memory = &with_.memory.read_caches,
            .pulse = &with_.disk.pulses.emplace_back(),
            .extents = with_.disk.extents.get(),
            .stalls = &stalls_.add("shard " + std::to_string(i)),
            .direct = values.io.o_direct,
            .retention_grace_ns = values.retention.grace_s * s_in_ns,
            .key_map_bytes = key_map_bytes,
            .node_metrics = &with_.metrics,
            .move_min_bytes_per_s = values.cluster.move_min_bytes_per_s,
            .holds = &holds_,
            .deleted = &deleted_logs_,
            .remote = remote_ != nullptr ? &remote_->segments() : nullptr,
            .owner_interval_ns =
                std::min<std::uint64_t>(values.remote.state_s, values.remote.segment_s) * s_in_ns},
        std::ref(memory.storage), std::ref(home), std::ref(with_.metrics.make_set())));
  }
}

void node_actors::make_history(const config::config& values) {
  history_ = std::make_unique<history::recorder>(
      history::sources{*with_.disk.files, *with_.disk.directory, with_.metrics, lags_,
                       values.disk.stop_writes, LANCE_VERSION, std::string{build_commit()},
                       with_.settings_text, clients_},
      reports_);
}

void node_actors::spawn_metadata(const config::config& values, const tee_reach& reach,
                                 journal_contents tables) {
  metadata_options options;
  options.node = with_.disk.directory->identity().id;
  options.version = LANCE_VERSION;
  options.commit = build_commit();
  options.unready = [&state = with_.state] { return state.why_unready(); };
  options.held_transaction = [this] { return transactions_.held(); };
  options.stall = [this] { return stalls_.cause(); };
  options.lacks_cpu = [this] { return stalls_.lacks_cpu(); };
  options.reads_bucket = [this] {
    return remote_board_.access(runtime::real_clock{}.steady_ns()).reads;
  };
  options.max_frame_bytes = values.network.max_frame_bytes;
  options.linger_ns = values.io.linger_us * us_in_ns;
  options.direct = values.io.o_direct;
  options.backend = with_.chosen.backend;
  options.advertised = with_.listeners.first().advertised;
  options.listeners = with_.listeners.named_addresses();
  options.http = with_.addresses.http;
  options.flush_ns = [&metrics = with_.metrics] {
    return metrics.snapshot(runtime::histogram::io_flush_latency).percentile_ns(0.5);
  };
  options.retention = {values.retention.max_age_s, values.retention.max_bytes};
  if (const auto rule = values.retention.rule; rule != config::retention_rule::automatic)
    options.retention_rule =
        rule == config::retention_rule::at_least ? wire::at_least_rule : wire::at_most_rule;
  options.retention_grace_s = values.retention.grace_s;
  options.topic_defaults = topic_defaults_of(values);
  options.default_partitions = static_cast<std::uint32_t>(values.kafka.num_partitions);
  options.default_replicas = static_cast<std::uint32_t>(values.kafka.replicas);
  options.raises_replicas = values.kafka.raise_replicas;
  options.remote = node_settings_of(values).remote;
  options.bucket = remote_.get();
  options.extents = with_.disk.extents.get();
  options.access = &with_.access;
  options.quotas = &with_.quotas;
  options.group_logs = static_cast<std::uint32_t>(values.groups.partitions);
  options.partitions_max =
      values.node.max_partitions != 0
          ? values.node.max_partitions
          : runtime::memory_shares::partitions_within(with_.chosen.memory_limit_bytes());
  options.tell_tables = [this, most = options.partitions_max](std::size_t replicas, bool is_new,
                                                              bool any_tiered) {
    remote_board_.set_tiered_topics(any_tiered);
    shares_.change([&](node_shares& to) {
      to.partitions = static_cast<double>(replicas) / static_cast<double>(most);
      to.new_cluster = is_new;
    });
  };
  options.journal_writable = [&state = with_.state](bool writable) {
    state.journal_writable = writable;
  };
  options.report_position = [&state = with_.state](byte_offset committed, byte_offset applied) {
    state.metadata_committed =
        std::max({state.metadata_committed.load(), committed.value, applied.value});
    state.metadata_applied = applied.value;
  };
  options.tees.reach = reach;
  options.tees.token_file = values.tee.token_file;
  options.tees.clients_are_here =
      !values.auth.enabled &&
      std::ranges::all_of(config::listeners_of(values), [](const auto& each) {
        return each.shorthand == "kafka.bind" || config::on_loopback(each.bind);
      });
  options.observers = {
      &retentions_.emplace(wire::retention{values.retention.max_age_s, values.retention.max_bytes},
                           values.retention.grace_s, clock_)};
  if (history_ != nullptr)
    options.observers.push_back(&history_->observer());
  options.member = with_.cluster.member();
  if (!options.member.read_to)
    with_.access.keep(std::nullopt); // until the journal has been read
  metadata_ =
      system_->spawn<metadata_actor>(options, std::move(tables), std::ref(*with_.disk.directory));
}

void node_actors::provide_health(const config::config& values) {
  symptoms_->add_source([this](const report_call& call, std::vector<wire::warning>& to) {
    add_issuer_warnings(*with_.access.current(), with_.disk.directory->identity().id,
                        call.rights.has(cluster::rights::describe_access),
                        runtime::real_clock{}.steady_ns(), to);
  });
  symptoms_->add_source([this](const report_call& call, std::vector<wire::warning>& to) {
    if (call.rights.has(cluster::rights::describe_cluster))
      add_principal_warnings(with_.access, to);
  });
  if (history_ != nullptr) {
    // With kafka.alone or named listeners, Kafka's clients may be given one of several addresses.
    history_judge_.emplace(history_->kept(), history_->tables(), clients_,
                           values.kafka.alone.empty() && values.listeners.empty()
                               ? values.network.advertised
                               : std::string{});
    symptoms_->add_source([this](const report_call&, std::vector<wire::warning>& to) {
      history_judge_->add_warnings(to);
    });
  }
  acknowledgements_.emplace(*with_.disk.files, *with_.disk.directory,
                            history_ != nullptr ? &history_->kept() : nullptr);
  reports_.provide(std::string{wire::acknowledge_report}, [this](const report_call& call) {
    return acknowledgements_->acknowledge(call);
  });
  reports_.provide(std::string{wire::acknowledgements_report},
                   [this](const report_call& call) { return acknowledgements_->list(call); });
}

void node_actors::spawn_groups(const config::config& values) {
  remote_reporter_.emplace(remote_board_, with_.metrics, values.disk.stop_writes,
                           values.remote.state_s, [this] { return ask_for_replicas(); });
  reports_.provide(std::string{wire::remote_report_kind},
                   [this](const report_call& call) { return remote_reporter_->report(call); });
  symptoms_ = std::make_unique<symptom_reporter>(
      dial_own_node(networks_), lags_, with_.metrics, shares_, clients_, *remote_reporter_, holds_,
      transactions_, [this] { return ask_for_replicas(); });
  symptoms_->add_source([this](const report_call&, std::vector<wire::warning>& to) {
    add_hold_warnings(holds_, runtime::real_clock{}.steady_ns(), to);
  });
  symptoms_->add_source([this](const report_call& call, std::vector<wire::warning>& to) {
    remote_reporter_->add_warnings(call, with_.disk.directory->identity().id, to);
  });
  hold_watch_ = std::make_unique<hold_watch>(dial_own_node(networks_), holds_,
                                             with_.disk.directory->formats());
  provide_health(values);
  reports_.provide(std::string{wire::symptoms_report}, [this](const report_call& call) {
    return symptoms_->report(call, with_.access.current()->enabled);
  });
  lag_watch_ = std::make_unique<lag_watch>(
      dial_own_node(networks_), lags_, with_.metrics.make_set(), with_.memory.shares.groups.limit(),
      wire::retention{values.retention.max_age_s, values.retention.max_bytes}, *retentions_,
      [this] {
        symptoms_->sample();
        remote_reporter_->sample();
      });
  reports_.provide(std::string{deletions_report}, [this](const report_call& call) {
    return report_deletions(call, deleted_logs_, clients_.authors(), clock_.steady_ns() / ms_in_ns);
  });
  group_actor_options options;
  options.settings = {with_.disk.directory->identity().id,
                      static_cast<std::uint32_t>(values.groups.session_timeout_ms),
                      static_cast<std::uint32_t>(values.groups.heartbeat_ms)};
  options.settings.initial_rebalance_delay_ms =
      static_cast<std::uint32_t>(values.groups.initial_rebalance_delay_ms);
  options.linger_ns = values.io.linger_us * us_in_ns;
  options.direct = values.io.o_direct;
  options.access = &with_.access;
  options.settings.memory = &with_.memory.shares.groups;
  options.settings.election_ns = with_.cluster.alone() ? 0 : values.cluster.election_ms * ms_in_ns;
  options.transactions = {
      .timeout_max_ms = static_cast<std::int32_t>(values.kafka.transaction_timeout_max_s * 1000),
      .memory_bytes = with_.memory.shares.of_transactions(),
      .access = &with_.access,
      .set_back_ms = with_.disk.set_back_ms,
      .watch = &transactions_};
  if (history_ != nullptr)
    options.note_event = [this](const std::string& group, const wire::group_event& event) {
      history_->kept().note(history::event_change(group, event));
    };
  options.watch = &transactions_;
  options.shares = &shares_;
  if (values.groups.retention_s >= 0)
    options.retention_s = static_cast<std::uint64_t>(values.groups.retention_s);
  options.reads = &group_reads_;
  options.lags = lag_watch_.get();
  options.metrics = &with_.metrics.make_set();
  groups_ = system_->spawn<group_actor>(options, std::ref(*with_.disk.directory));
}

void node_actors::spawn_upkeep(const config::config& values) {
  upkeep_options options;
  options.retention_interval_ns = values.retention.interval_s * s_in_ns;
  options.recycled = &with_.memory.recycled;
  options.cache_memory = &with_.memory.read_caches;
  options.memory_limit_bytes = with_.chosen.machine.memory_limit_bytes;
  options.extents = with_.disk.extents.get();
  options.give_up = with_.give_up;
  options.directory_lost = [&home = *with_.disk.directory] { return home.lost(); };
  options.end_now = with_.directory_lost;
  upkeep_ = system_->spawn<upkeep_actor>(std::move(options), std::move(with_.disk.watch));
}

void node_actors::spawn_mirrors(const config::config& values) {
  std::string unused; // The start has validated the list.
  mirror::mirror_options options;
  options.node = with_.disk.directory->identity().id;
  const auto reach = *tee_reach::parse(values.mirror.targets, unused, "mirror");
  options.source.dial = judged_dialer(reach, &client::dial);
  options.source.has_targets = reach.listed();
  options.source.credentials_dir = values.mirror.credentials_dir;
  options.source.timeout = std::chrono::milliseconds{values.mirror.timeout_ms};
  options.fetch_bytes = static_cast<std::uint32_t>(values.mirror.fetch_bytes);
  options.networks = networks_;
  options.answered = answered();
  mirrors_ = system_->spawn<mirror::mirror_actor>(std::move(options), std::ref(mirror_metrics_));
}

std::string node_actors::mirror_metrics_text() const {
  return mirror_metrics_.text(runtime::real_clock{}.steady_ns());
}

std::string node_actors::remote_metrics_text() const {
  return actors::remote_metrics_text(remote_board_, runtime::real_clock{}.steady_ns());
}

// -- who knows whom --------------------------------------------------------------------------

// Where answers to clients go: the forwarder stands behind the network actors.
std::vector<caf::actor> node_actors::answered() const {
  auto all = networks_;
  all.push_back(with_.cluster.forwarder());
  return all;
}

void node_actors::tell_routes() {
  auto& self = *supervisor_;
  const auto to_answer = answered();
  const disk_changed disk{with_.disk.first_level, with_.disk.groups_have_room};
  with_.cluster.tell_routes(ingestion_, storage_, networks_, metadata_, groups_);
  for (std::size_t i = 0; i < storage_.size(); ++i) {
    const shard_routes routes{ingestion_[i], storage_[i], to_answer, metadata_, upkeep_, groups_};
    for (const auto& each : {ingestion_[i], storage_[i]}) {
      self->send(each, routes);
      self->send(each, disk);
    }
  }
  self->send(with_.cluster.forwarder(), report_routes{&reports_});
  self->send(metadata_, disk);
  self->send(upkeep_, upkeep_routes{ingestion_, storage_, metadata_});
  self->send(groups_, coordinator_routes{ingestion_, storage_, to_answer, metadata_});
  self->send(metadata_, metadata_routes{ingestion_, storage_, to_answer, upkeep_, self,
                                        with_.cluster.directory(), tees_, groups_, mirrors_});
  describable_ = true;
}

// Clients are let in as soon as each log has an actor that knows that it is being recovered: a log
// that is open serves, however long another one takes.
bool node_actors::hear(std::chrono::milliseconds limit) {
  auto& self = *supervisor_;
  bool heard_any = true;
  self->receive(
      [&](const opening_begun&) {
        for (const auto& network : networks_)
          self->send(network, network_routes{ingestion_, storage_, metadata_,
                                             with_.cluster.alone() ? caf::actor{}
                                                                   : with_.cluster.forwarder(),
                                             groups_, with_.cluster.forwarder()});
        networks_serve_ = true;
        runtime::log(runtime::log_level::info, "listening",
                     {{"lwp", with_.addresses.lwp},
                      {"kafka", with_.addresses.kafka},
                      {"peer", with_.addresses.peer},
                      {"http", with_.addresses.http},
                      {"metrics", with_.addresses.metrics},
                      {"logs_to_recover", with_.state.logs_to_recover.load()}});
      },
      [&](const opening_progress& heard) { with_.state.logs_recovered = heard.logs; },
      [&](const node_ready& heard) { opened_ = heard; },
      caf::after(limit) >> [&] { heard_any = false; });
  return heard_any;
}

client::dialer node_actors::dial_as(std::shared_ptr<const delegated_caller> who) const {
  return networks_serve_ ? dial_own_node(networks_, std::move(who)) : nullptr;
}

std::future<std::vector<partition_facts>> node_actors::ask_for_replicas() const {
  if (!describable_)
    return {};
  auto told = std::make_shared<std::promise<std::vector<partition_facts>>>();
  auto answer = told->get_future();
  caf::anon_send(metadata_, actors::describe_partitions{[told = std::move(told)](auto partitions) {
                   told->set_value(std::move(partitions));
                 }});
  return answer;
}

std::optional<std::string> node_actors::describe_partitions() const {
  constexpr std::chrono::seconds patience{5}; // half of what a scrape waits for
  auto answer = ask_for_replicas();
  if (!answer.valid() || answer.wait_for(patience) != std::future_status::ready)
    return std::nullopt;
  return partition_text(answer.get());
}

} // namespace lance::actors
