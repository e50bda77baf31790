#include "actors/mirror/kafka_source.hpp"

#include <algorithm>
#include <atomic>

#include "actors/mirror/source_calls.hpp"
#include "actors/mirror/source_fetches.hpp"
#include "actors/mirror/source_produces.hpp"

namespace lance::actors::from_kafka {

namespace {

class kafka_source final : public cluster::mirror_source {
 public:
  kafka_source(const wire::mirror_link& link, const source_means& means) : session_(link, means) {}

  mirror_result<cluster::source_catalog> catalog(std::span<const std::string> topics) override {
    return session_.catalog(topics);
  }
  mirror_results<wire::topic_settings> settings(std::span<const std::string> topics) override {
    return read_settings(session_, topics);
  }
  mirror_results<std::uint64_t> sizes(std::span<const std::string> topics) override {
    return read_sizes(session_, topics);
  }
  mirror_results<std::int64_t> offsets(std::span<const cluster::source_partition> partitions,
                                       cluster::source_position which,
                                       std::int64_t time_ms) override {
    return read_offsets(session_, partitions, which, time_ms);
  }
  mirror_results<cluster::source_epoch_end>
  epoch_ends(std::span<const cluster::source_epoch> epochs) override {
    return read_epoch_ends(session_, epochs);
  }

  void start_fetch(std::int32_t broker, std::span<const cluster::source_offset> from,
                   const cluster::source_fetch_limits& limits) override {
    fetches_.start(broker, from, limits);
  }
  std::vector<cluster::source_fetched> finish_fetches(std::uint64_t wait_ns) override {
    fetches_.release();
    wait(wait_ns, [this] { return fetches_.has_ended(); });
    return fetches_.take();
  }
  void start_produce(std::uint64_t cookie, const cluster::source_partition& to,
                     std::vector<std::byte> batch) override {
    produces_.start(cookie, to, std::move(batch));
  }
  std::vector<cluster::source_produced> finish_produces(std::uint64_t wait_ns) override {
    wait(wait_ns, [this] { return produces_.advance(); });
    return produces_.take();
  }
  void wake() noexcept override {
    woken_ = true;
    session_.pool().wake();
  }

  mirror_result<std::vector<wire::acl>> acls(const wire::acl_filter& filter,
                                             std::int32_t broker) override {
    return read_acls(session_, filter, broker);
  }
  mirror_result<> create_acls(std::span<const wire::acl> entries) override {
    return send_create_acls(session_, entries);
  }
  mirror_result<> delete_acls(std::span<const wire::acl> entries) override {
    return send_delete_acls(session_, entries);
  }

  mirror_results<std::vector<cluster::source_producer>>
  producers(std::span<const cluster::source_partition> partitions) override {
    return read_producers(session_, partitions);
  }
  mirror_result<std::vector<cluster::source_transaction>> transactions() override {
    return coordinators_.transactions();
  }
  mirror_result<> abort_transaction(const std::string& id) override {
    return coordinators_.abort_transaction(id);
  }

  mirror_result<std::vector<std::string>> groups() override { return coordinators_.groups(); }
  mirror_results<std::uint32_t> members(std::span<const std::string> names) override {
    return coordinators_.members(names);
  }
  mirror_results<std::vector<wire::mirror_offset>>
  group_offsets(std::span<const std::string> names) override {
    return coordinators_.group_offsets(names);
  }
  mirror_result<> commit(std::span<const wire::mirror_offset> committed) override {
    return coordinators_.commit(committed);
  }

 private:
  template <class Ended>
  void wait(std::uint64_t wait_ns, Ended has_ended) {
    const std::chrono::nanoseconds span{
        static_cast<std::int64_t>(std::min<std::uint64_t>(wait_ns, 3600 * s_in_ns))};
    session_.pool().wait_until([&] { return has_ended() || woken_.exchange(false); },
                               client::deadline::after(span));
  }

  session session_;
  coordinators coordinators_{session_};
  fetches fetches_{session_};
  produces produces_{session_};
  std::atomic<bool> woken_{false};
};

} // namespace

} // namespace lance::actors::from_kafka

namespace lance::actors {

std::unique_ptr<cluster::mirror_source> make_kafka_source(const wire::mirror_link& link,
                                                          const source_means& means) {
  return std::make_unique<from_kafka::kafka_source>(link, means);
}

} // namespace lance::actors
