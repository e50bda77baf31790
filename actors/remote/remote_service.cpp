#include "actors/remote/remote_service.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include "actors/messages/bucket_messages.hpp"
#include "actors/messages/messages.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

remote_service::remote_service(std::unique_ptr<remote_thread> thread, const config::config& values,
                               storage::disk& files, remote_board& board, std::size_t shards)
    : thread_(std::move(thread)), url_(values.remote.url), board_(board),
      store_(thread_->store(), board),
      // A restore needs the topic of each record that is older than segment_s.
      keeper_(thread_->loop(), store_, *this,
              std::min(values.remote.state_s, values.remote.segment_s) * s_in_ns),
      compacted_(thread_->loop(), store_, files, keeper_.watch(),
                 values.remote.segment_s * s_in_ns),
      segments_({thread_->loop(), store_,
                 [this](std::function<void()> step) { thread_->post(std::move(step)); },
                 [&watch = keeper_.watch()] {
                   return watch.may_write() ? std::optional{watch.history()} : std::nullopt;
                 },
                 files, board, values.node.data_dir, values.remote.cache_bytes, shards,
                 &compacted_}),
      lost_(thread_->loop(), store_, files) {
  board_.set_bucket(url_, values.remote.endpoint, thread_->loop().clock().steady_ns());
  keeper_.on_standing([this] { show_standing(); });
}

remote_service::~remote_service() {
  stop();
}

void remote_service::start(remote_routes routes) {
  routes_ = std::move(routes);
  thread_->start();
}

void remote_service::stop() {
  thread_->stop();
  routes_ = {};
}

void remote_service::set_facts(std::optional<cluster::bucket_facts> facts, bool has_level) {
  thread_->post([this, facts, has_level] {
    has_level_ = has_level;
    keeper_.watch().set_facts(facts);
  });
}

void remote_service::change(wire::bucket_change asked, const reply_address& to) {
  thread_->post([this, asked, to] {
    keeper_.change(asked, [this, to](cluster::bucket_change_outcome outcome) {
      if (outcome)
        outcome->url = url_;
      routes_.answer({to, std::move(outcome)});
    });
  });
}

void remote_service::restore(cluster::lost_log lost, std::uint64_t cookie) {
  lost.done = [this, log = lost.wanted.log, cookie](bool restored) {
    routes_.restored({log, cookie, restored, {}});
  };
  thread_->post([this, added = std::move(lost)]() mutable { lost_.add(std::move(added)); });
}

// -- the thread lance-remote -----------------------------------------------------------------

// The keeper's courses end only after stop(), from when on no posted step runs. So the reply may
// refer to this frame.
template <class Reply, class Message>
cluster::task<Reply> remote_service::ask_actor(const std::function<void(Message)>& route,
                                               Message message) {
  Reply answer{};
  cluster::course_event answered{thread_->loop()};
  message.reply = [this, to = &answer, event = &answered](Reply reply) {
    thread_->post([to, event, made = std::move(reply)]() mutable {
      *to = std::move(made);
      event->notify();
    });
  };
  route(std::move(message));
  co_await answered.wait();
  co_return answer;
}

cluster::task<std::optional<cluster::captured_tables>> remote_service::capture(log_id log,
                                                                               byte_offset from) {
  return ask_actor<std::optional<cluster::captured_tables>>(routes_.capture,
                                                            capture_tables{log, from, {}});
}

cluster::task<bool> remote_service::commit(term in_term, cluster::encoded_entries entries) {
  return ask_actor<bool>(routes_.commit, commit_bucket_entries{in_term, std::move(entries), {}});
}

uuid remote_service::new_store_id() {
  std::random_device source;
  std::array<std::byte, 16> chance{};
  for (auto& each : chance)
    each = static_cast<std::byte>(source());
  return make_uuid(chance);
}

void remote_service::state_stored(log_id log, std::optional<std::uint64_t> at_ns) {
  board_.set_state_stored(log, at_ns);
}

void remote_service::kept_folders_counted(std::uint64_t count) {
  board_.set_kept_folders(count);
}

void remote_service::show_standing() {
  using wire::remote_standing;
  const auto& watch = keeper_.watch();
  const auto standing = has_level_ ? watch.standing() : remote_standing::waiting;
  const auto owner = watch.found() ? to_text(watch.found()->cluster) : std::string{};
  board_.set_standing(standing, owner, watch.history(), thread_->loop().clock().steady_ns());
  if (std::exchange(logged_standing_, standing) == standing)
    return;
  const bool is_usual = standing == remote_standing::owner ||
                        standing == remote_standing::waiting ||
                        standing == remote_standing::unknown;
  runtime::log(
      is_usual ? runtime::log_level::info : runtime::log_level::warning, "bucket_standing_changed",
      {{"standing", wire::to_text(standing)},
       {"owner", owner},
       {"history", watch.history()},
       {"meaning", standing == remote_standing::owner ? "this node writes to the bucket"
                                                      : "this node only reads the bucket"}});
}

} // namespace lance::actors
