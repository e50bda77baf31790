#include "actors/net/own_node.hpp"

#include <memory>
#include <utility>

#include <caf/send.hpp>

namespace lance::actors {

using client::deadline;
using client::outcome;

namespace {

/// A connection that ends when its thread is stopped.
class ending_line final : public client::transport {
 public:
  ending_line(std::unique_ptr<client::transport> line, const client::wakeup& end)
      : line_(std::move(line)), end_(end) {}
  result<std::size_t> send(std::span<const byte_view> parts) override { return line_->send(parts); }
  result<std::size_t> receive(byte_span into) override { return line_->receive(into); }
  result<client::readiness> wait(client::interest in, deadline until, int wake) override {
    if (wake >= 0) // A producer's thread is woken, and stopped, by its owner.
      return line_->wait(in, until, wake);
    auto ready = line_->wait(in, until, end_.descriptor());
    if (ready && ready->woken)
      return fail(errc::closed);
    return ready;
  }
  // A wait for several connections would otherwise ask this one each millisecond.
  client::waiting_point point() const noexcept override { return line_->point(); }

 private:
  std::unique_ptr<client::transport> line_;
  const client::wakeup& end_;
};

} // namespace

client::dialer dial_own_node(std::vector<caf::actor> networks,
                             std::shared_ptr<const delegated_caller> on_behalf_of) {
  return [networks = std::move(networks), on_behalf_of = std::move(on_behalf_of)](
             const client::endpoint&,
             client::deadline) -> client::outcome<std::unique_ptr<client::transport>> {
    static std::atomic<std::size_t> next; // The console makes a dialer for each request.
    const auto line = make_inner_line();
    if (!line)
      return tl::unexpected{client::network_failure(line.error(), "connecting", "this node")};
    caf::anon_send(networks[next.fetch_add(1) % networks.size()],
                   inner_connection{line->served, on_behalf_of});
    return client::adopt_socket(line->asking->release());
  };
}

client::connection_options to_own_node(client::dialer dial, std::chrono::milliseconds patience) {
  client::connection_options options;
  options.servers = {{"this node", 0}};
  options.connect_timeout = options.request_timeout = patience;
  options.dial = std::move(dial);
  return options;
}

client::dialer ending(client::dialer dial, const client::wakeup& end,
                      const std::atomic<bool>& stopped) {
  return [dial = std::move(dial), &end,
          &stopped](const client::endpoint& where,
                    deadline until) -> outcome<std::unique_ptr<client::transport>> {
    if (stopped.load())
      return client::refuse(errc::closed, "the connection is being closed");
    auto line = dial(where, until);
    if (!line)
      return line;
    return std::make_unique<ending_line>(std::move(*line), end);
  };
}

} // namespace lance::actors
