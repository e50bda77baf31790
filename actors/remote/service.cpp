#include "actors/remote/service.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include "actors/messages/bucket_messages.hpp"
#include "actors/messages/messages.hpp"
#include "runtime/log.hpp"

namespace lance::actors::remote {

service::service(std::unique_ptr<scheduler_thread> thread, const config::config& values,
                 storage::disk& files, remote_board& status, std::size_t shards)
    : thread_(std::move(thread)), url_(values.remote.url), status_(status),
      store_(thread_->store(), status),
      // Snapshots must keep up with segments, because a restore needs each segment's topic.
      manager_(thread_->scheduler(), store_, *this,
               std::min(values.remote.state_s, values.remote.segment_s) * s_in_ns),
      compacted_(thread_->scheduler(), store_, files, manager_.watch(),
                 values.remote.segment_s * s_in_ns),
      segments_({thread_->scheduler(), store_,
                 [this](std::function<void()> step) { thread_->post(std::move(step)); },
                 [&watch = manager_.watch()] {
                   return watch.may_write() ? std::optional{watch.epoch()} : std::nullopt;
                 },
                 files, status, values.node.data_dir, values.remote.cache_bytes, shards,
                 &compacted_}),
      lost_(thread_->scheduler(), store_, files),
      checkpoints_(
          thread_->scheduler(), store_, manager_.watch(), *this,
          [this] { return find_uploaded_logs(); },
          node_id{static_cast<std::uint16_t>(values.node.id)},
          std::min(values.remote.state_s, values.remote.segment_s) * s_in_ns) {
  status_.set_bucket(url_, values.remote.endpoint, thread_->scheduler().clock().steady_ns());
  manager_.on_standing([this] { show_standing(); });
}

service::~service() {
  stop();
}

void service::start(service_routes routes) {
  routes_ = std::move(routes);
  thread_->start();
}

void service::stop() {
  thread_->stop();
  routes_ = {};
}

void service::set_state(std::optional<cluster::remote::bucket_state> state, bool has_level) {
  thread_->post([this, state, has_level] {
    has_level_ = has_level;
    manager_.watch().set_state(state);
  });
}

void service::change(const wire::bucket_change& asked, const reply_address& to) {
  thread_->post([this, asked, to] {
    manager_.change(asked, [this, to](cluster::remote::bucket_change_outcome outcome) {
      if (outcome)
        outcome->url = url_;
      routes_.response({to, std::move(outcome)});
    });
  });
}

void service::restore(cluster::remote::lost_log lost, std::uint64_t cookie) {
  lost.done = [this, log = lost.wanted.log, cookie](bool restored) {
    routes_.restored({log, cookie, restored, {}});
  };
  thread_->post([this, added = std::move(lost)]() mutable { lost_.add(std::move(added)); });
}

// -- the thread lance-remote -----------------------------------------------------------------

// The manager's tasks are destroyed only after stop(), when posted steps no longer run. The reply
// may therefore refer to this coroutine frame.
template <class Reply, class Message>
runtime::task<Reply> service::ask_actor(const std::function<void(Message)>& route,
                                        Message message) {
  Reply response{};
  runtime::task_event responded{thread_->scheduler()};
  message.reply = [this, to = &response, event = &responded](Reply reply) {
    thread_->post([to, event, made = std::move(reply)]() mutable {
      *to = std::move(made);
      event->notify();
    });
  };
  route(std::move(message));
  co_await responded.wait();
  co_return response;
}

runtime::task<std::optional<cluster::remote::captured_tables>> service::capture(log_id log,
                                                                                byte_offset from) {
  return ask_actor<std::optional<cluster::remote::captured_tables>>(routes_.capture,
                                                                    capture_tables{log, from, {}});
}

runtime::task<bool> service::commit(term in_term, cluster::remote::encoded_entries entries) {
  return ask_actor<bool>(routes_.commit, commit_bucket_entries{in_term, std::move(entries), {}});
}

runtime::task<cluster::remote::uploaded_logs> service::find_uploaded_logs() {
  struct query {
    std::function<void(std::vector<partition_facts>)> reply;
  };
  const std::function<void(query)> route = [this](query asked) {
    routes_.describe({std::move(asked.reply)});
  };
  auto request = ask_actor<std::vector<partition_facts>>(route, query{});
  const auto replicas = co_await request;
  cluster::remote::uploaded_logs logs;
  for (const auto& each : replicas) {
    const auto& log = each.facts;
    if (!log.remote)
      continue;
    const record_number end{log.first_record.value + log.records + log.missing_records};
    const bool is_uploaded = log.records == 0 || log.remote->uploaded_end >= end;
    logs[log.log] =
        each.leads && !log.unconfirmed && is_uploaded ? std::optional{end} : std::nullopt;
  }
  co_return logs;
}

uuid service::new_store_id() {
  std::random_device source;
  std::array<std::byte, 16> chance{};
  for (auto& each : chance)
    each = static_cast<std::byte>(source());
  return make_uuid(chance);
}

void service::state_stored(log_id log, std::optional<std::uint64_t> at_ns) {
  status_.set_state_stored(log, at_ns);
}

void service::kept_folders_counted(std::uint64_t count) {
  status_.set_kept_folders(count);
}

void service::show_standing() {
  using wire::remote_standing;
  const auto& watch = manager_.watch();
  const auto standing = has_level_ ? watch.standing() : remote_standing::waiting;
  const auto owner = watch.found() ? to_text(watch.found()->cluster) : std::string{};
  status_.set_standing(standing, owner, watch.epoch(), thread_->scheduler().clock().steady_ns());
  if (std::exchange(logged_standing_, standing) == standing)
    return;
  const bool is_usual = standing == remote_standing::owner ||
                        standing == remote_standing::waiting ||
                        standing == remote_standing::unknown;
  runtime::log(
      is_usual ? runtime::log_level::info : runtime::log_level::warning, "bucket_standing_changed",
      {{"standing", wire::to_text(standing)},
       {"owner", owner},
       {"history", watch.epoch()},
       {"meaning", standing == remote_standing::owner ? "this node writes to the bucket"
                                                      : "this node only reads the bucket"}});
}

} // namespace lance::actors::remote
