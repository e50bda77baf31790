#include "actors/groups/consumer_protocol.hpp"

#include <optional>

#include "wire/kafka/codec.hpp"

namespace lance::actors {

namespace {

// What versions 0 to 3 have in common (ConsumerProtocolSubscription, ConsumerProtocolAssignment in
// Kafka's definitions).
struct consumer_subscription {
  std::int16_t version = 0;
  std::vector<std::string_view> topics{};
  std::optional<byte_view> user_data{};
  static void layout(auto& self, auto& io) {
    io(self.version);
    io(self.topics);
    io(self.user_data);
  }
};
struct consumer_assignment {
  struct topic {
    std::string_view name{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
    }
  };
  std::int16_t version = 0;
  std::vector<topic> topics{};
  std::optional<byte_view> user_data{};
  static void layout(auto& self, auto& io) {
    io(self.version);
    io(self.topics);
    io(self.user_data);
  }
};

template <class Message>
Message read_consumer(std::string_view bytes) {
  wire::kafka::reader io{as_bytes(bytes), 0, false};
  Message message;
  Message::layout(message, io);
  return io.failed() ? Message{} : message;
}

template <class Message>
std::string consumer_bytes(const Message& message) {
  std::vector<std::byte> bytes;
  wire::kafka::writer io{bytes, 0, false};
  Message::layout(message, io);
  return std::string{as_text(bytes)};
}

named_partitions partitions_by_name(const std::vector<consumer_assignment::topic>& topics) {
  named_partitions all;
  for (const auto& topic : topics)
    for (const auto partition : topic.partitions)
      if (partition >= 0)
        all[std::string{topic.name}].push_back(static_cast<std::uint32_t>(partition));
  return all;
}

} // namespace

std::vector<std::string> subscribed_topics(std::string_view metadata) {
  const auto told = read_consumer<consumer_subscription>(metadata);
  return {told.topics.begin(), told.topics.end()};
}

named_partitions assigned_partitions(std::string_view bytes) {
  return partitions_by_name(read_consumer<consumer_assignment>(bytes).topics);
}

std::optional<named_partitions> owned_partitions(std::string_view metadata) {
  wire::kafka::reader io{as_bytes(metadata), 0, false};
  consumer_subscription subscription;
  consumer_subscription::layout(subscription, io);
  std::vector<consumer_assignment::topic> owned;
  // kafka-go writes version 1 without the list.
  if (!io.failed() && subscription.version >= 1 && !io.rest().empty())
    io(owned);
  return io.failed() ? std::nullopt : std::optional{partitions_by_name(owned)};
}

bool has_assignor_data(std::string_view bytes) {
  wire::kafka::reader io{as_bytes(bytes), 0, false};
  consumer_assignment assignment;
  consumer_assignment::layout(assignment, io);
  return !bytes.empty() && (io.failed() || !assignment.user_data.value_or(byte_view{}).empty());
}

std::string subscription_of(const std::vector<std::string>& topics) {
  return consumer_bytes(consumer_subscription{.topics = {topics.begin(), topics.end()}});
}

std::string assignment_of(const named_partitions& partitions) {
  consumer_assignment made;
  for (const auto& [topic, numbers] : partitions)
    made.topics.push_back({topic, {numbers.begin(), numbers.end()}});
  return consumer_bytes(made);
}

} // namespace lance::actors
