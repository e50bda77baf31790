// A test scripts the answers of this Kafka broker in memory. Its dialer opens no socket. The broker
// answers on the thread that sends, so a lock guards all its members.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "client/net/connector.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::client::testing {

class scripted_broker {
 public:
  using frame = std::vector<std::byte>;
  /// An empty frame ends the connection.
  using handler = std::function<frame(const wire::kafka::request_head&, byte_view body)>;

  scripted_broker() {
    on_frame(wire::kafka::api_versions_request::api.key,
             [](const auto& head, byte_view) { return wire::kafka::api_versions_frame(head); });
    on<wire::kafka::metadata_request>([this](const auto&) { return metadata; });
  }

  void on_frame(std::int16_t key, handler answer) {
    const std::scoped_lock lock{guard_};
    handlers_[key] = std::move(answer);
  }
  template <class Request, class Answer>
  void on(Answer answer) {
    on_frame(Request::api.key, [answer](const wire::kafka::request_head& head, byte_view body) {
      return wire::kafka::response_frame(
          head, answer(wire::kafka::read_message<Request>(head, body).value()));
    });
  }

  [[nodiscard]] dialer dial() {
    return [this](const endpoint& where, deadline) -> outcome<std::unique_ptr<transport>> {
      const std::scoped_lock lock{guard_};
      ++connections;
      if (where.host == "down")
        return refuse(errc::io_failed, "connecting: refused", to_text(where));
      if (where.host == "forbidden")
        return refuse(errc::not_authorized, "add it to mirror.targets", to_text(where));
      return std::make_unique<stream>(*this);
    };
  }

  /// A test changes these members only while no request is under way.
  wire::kafka::metadata_response metadata{.brokers = {{1, "one", 9092}}, .cluster_id = "old"};
  int connections = 0;

 private:
  class stream final : public transport {
   public:
    explicit stream(scripted_broker& broker) : broker_(broker) {}

    // The client sends each request whole.
    result<std::size_t> send(std::span<const byte_view> parts) override {
      const std::scoped_lock lock{broker_.guard_};
      const auto request = parts.front().subspan(wire::kafka::length_bytes);
      const auto head = wire::kafka::read_head(request).value();
      if (!closed_) {
        const auto answer = broker_.handlers_.at(head.key)(head, request.subspan(head.bytes));
        closed_ = answer.empty();
        answers_.insert(answers_.end(), answer.begin(), answer.end());
      }
      return parts.front().size();
    }
    result<std::size_t> receive(byte_span into) override {
      const auto count = std::min(into.size(), answers_.size() - taken_);
      if (count == 0 && closed_)
        return fail(errc::closed);
      std::ranges::copy(byte_view{answers_}.subspan(taken_, count), into.begin());
      taken_ += count;
      return count;
    }
    result<readiness> wait(interest, deadline until, int) override {
      if (taken_ == answers_.size() && !closed_)
        std::this_thread::sleep_for(std::min(until.left(), std::chrono::nanoseconds{1'000'000}));
      return readiness{.receive = taken_ < answers_.size() || closed_};
    }

   private:
    scripted_broker& broker_;
    frame answers_;
    std::size_t taken_ = 0;
    bool closed_ = false;
  };

  std::mutex guard_;
  std::map<std::int16_t, handler> handlers_;
};

} // namespace lance::client::testing
