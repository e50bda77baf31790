#include "actors/mirror/kafka_source.hpp"

#include <algorithm>
#include <atomic>

#include "actors/mirror/lance_source.hpp"
#include "actors/mirror/source_calls.hpp"
#include "actors/mirror/source_fetches.hpp"
#include "actors/mirror/source_produces.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

class kafka_source final : public cluster::mirror::source_cluster {
 public:
  kafka_source(const wire::mirror_link& link, const source_means& means)
      : link_(link), means_(means), session_(link, means) {}

  call_result<cluster::mirror::source_catalog>
  catalog(std::span<const std::string> topics) override {
    return session_.catalog(topics);
  }
  call_results<wire::topic_settings> settings(std::span<const std::string> topics) override {
    return read_settings(session_, topics);
  }
  call_results<std::uint64_t> sizes(std::span<const std::string> topics) override {
    return read_sizes(session_, topics);
  }
  call_results<std::int64_t> offsets(std::span<const cluster::mirror::source_partition> partitions,
                                     cluster::mirror::source_position which,
                                     std::int64_t time_ms) override {
    return read_offsets(session_, partitions, which, time_ms);
  }
  call_results<cluster::mirror::source_epoch_end>
  epoch_ends(std::span<const cluster::mirror::source_epoch> epochs) override {
    return read_epoch_ends(session_, epochs);
  }

  void start_fetch(std::int32_t broker, std::span<const cluster::mirror::source_offset> from,
                   const cluster::mirror::source_fetch_limits& limits) override {
    fetches_.start(broker, from, limits);
  }
  std::vector<cluster::mirror::source_fetched> finish_fetches(std::uint64_t wait_ns) override {
    fetches_.release();
    wait(wait_ns, [this] { return fetches_.has_ended(); });
    return fetches_.take();
  }
  void start_produce(std::uint64_t cookie, const cluster::mirror::source_partition& to,
                     std::vector<std::byte> batch) override {
    produces_.start(cookie, to, std::move(batch));
  }
  std::vector<cluster::mirror::source_produced> finish_produces(std::uint64_t wait_ns) override {
    wait(wait_ns, [this] { return produces_.advance(); });
    return produces_.take();
  }
  void wake() noexcept override {
    woken_ = true;
    session_.pool().wake();
  }

  call_result<std::vector<wire::acl>> acls(const wire::acl_filter& filter,
                                           std::int32_t broker) override {
    return read_acls(session_, filter, broker);
  }
  call_result<std::vector<cluster::mirror::grant>> grants() override {
    const auto server = connect_to_lance(link_, means_);
    if (!server)
      return tl::unexpected{server.error()};
    auto found = read_grants(**server, true, &missing_groups_);
    if (!found)
      return failed_with(found.error().code == errc::not_authorized ? mirror_cause::not_authorized
                                                                    : mirror_cause::unreachable,
                         "the rules of the source: " + found.error().sentence);
    return *std::move(found);
  }
  std::optional<wire::missing_groups_policy> missing_groups() const override {
    return missing_groups_;
  }
  cluster::mirror::default_access access_without_acls() override {
    return read_default_access(session_);
  }
  call_result<> create_acls(std::span<const wire::acl> entries) override {
    return send_create_acls(session_, entries);
  }
  call_result<> delete_acls(std::span<const wire::acl> entries) override {
    return send_delete_acls(session_, entries);
  }

  call_results<std::vector<cluster::mirror::source_producer>>
  producers(std::span<const cluster::mirror::source_partition> partitions) override {
    return read_producers(session_, partitions);
  }
  call_result<std::vector<cluster::mirror::source_transaction>>
  transactions(const cluster::mirror::transaction_filter& filter) override {
    return coordinators_.transactions(filter);
  }
  call_result<> abort_transaction(const std::string& id) override {
    return coordinators_.abort_transaction(id);
  }

  call_result<std::vector<std::string>> groups() override { return coordinators_.groups(); }
  call_results<std::uint32_t> members(std::span<const std::string> names) override {
    return coordinators_.members(names);
  }
  call_results<std::vector<wire::mirror_offset>> group_offsets(std::span<const std::string> names,
                                                               bool stable) override {
    return coordinators_.group_offsets(names, stable);
  }
  call_results<wire::group_config> group_configs(std::span<const std::string> names) override {
    return read_group_configs(session_, names);
  }
  call_result<> commit(std::span<const wire::mirror_offset> committed) override {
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

  const wire::mirror_link link_;
  const source_means means_;
  session session_;
  coordinators coordinators_{session_};
  fetches fetches_{session_};
  produces produces_{session_};
  std::optional<wire::missing_groups_policy> missing_groups_;
  std::atomic<bool> woken_{false};
};

} // namespace

} // namespace lance::actors::mirror::from_kafka

namespace lance::actors::mirror {

std::unique_ptr<cluster::mirror::source_cluster> make_kafka_source(const wire::mirror_link& link,
                                                                   const source_means& means) {
  return std::make_unique<from_kafka::kafka_source>(link, means);
}

} // namespace lance::actors::mirror
