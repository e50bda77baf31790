#include "bench/load_kafka.hpp"

#include <array>
#include <chrono>
#include <random>
#include <string>

#include "wire/kafka/error_code.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::bench {

namespace {

namespace kafka = wire::kafka;

constexpr std::int16_t produce_version = kafka::produce_request::api.flexible - 1;
constexpr std::size_t correlation_at = 8;
constexpr std::int16_t all_replicas = -1;
constexpr std::int32_t replicas_wait_ms = 30'000;

std::vector<std::byte> batch_of(const std::vector<std::vector<std::byte>>& values, bool keyed) {
  const std::array<std::byte, 16> key{};
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  std::vector<std::byte> batch;
  kafka::batch_builder builder(batch, {.first_timestamp = now_ms, .max_timestamp = now_ms});
  for (const auto& value : values)
    builder.add(now_ms, keyed ? std::optional<byte_view>{key} : std::nullopt, value);
  if (!builder.finish())
    give_up("no record batch can be made of the records");
  return batch;
}

std::vector<std::byte> request_of(std::string_view topic, byte_view batch) {
  kafka::produce_request request;
  request.acks = all_replicas;
  request.timeout_ms = replicas_wait_ms;
  request.topic_data.push_back({topic, {{0, batch}}});
  std::vector<std::byte> frame(kafka::length_bytes);
  kafka::writer io{frame, produce_version, false};
  io(kafka::produce_request::api.key);
  io(produce_version);
  io(std::int32_t{0});
  io(std::string_view{"lance_load"});
  kafka::produce_request::layout(request, io);
  kafka::store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - kafka::length_bytes));
  return frame;
}

class kafka_speech final : public ingest_speech {
 public:
  kafka_speech(std::string_view topic, const ingest_plan& plan)
      : ingest_speech(plan), keys_(plan.keys) {
    for (std::uint32_t slot = 0; slot < plan.window_frames; ++slot) {
      const auto batch = batch_of(random_values(plan, slot), keys_ > 0);
      batch_bytes_ = batch.size();
      add_frame(request_of(topic, batch));
    }
  }

  void number(std::byte* request, std::uint64_t id) const override {
    kafka::store_be(request + correlation_at, static_cast<std::uint32_t>(id));
    if (keys_ > 0)
      draw_keys(byte_span{request, frame_bytes()}.last(batch_bytes_), id);
  }

  std::optional<ingest_answer> next(byte_view received) override {
    if (received.size() < kafka::length_bytes)
      return std::nullopt;
    const auto bytes = kafka::load_be<std::uint32_t>(received.data());
    if (received.size() - kafka::length_bytes < bytes)
      return std::nullopt;
    kafka::reader io{received.subspan(kafka::length_bytes, bytes), produce_version, false};
    std::uint32_t id = 0;
    io(id);
    kafka::produce_response response;
    kafka::produce_response::layout(response, io);
    if (io.failed() || response.responses.size() != 1 ||
        response.responses.front().partition_responses.size() != 1)
      give_up("the broker sent bytes that are no answer");
    const auto& answer = response.responses.front().partition_responses.front();
    if (answer.error_code != 0)
      give_up("ingest refused with code " + std::to_string(answer.error_code) + ": " +
              std::string{answer.error_message.value_or("")});
    return ingest_answer{kafka::length_bytes + bytes, id, true};
  }

 private:
  void draw_keys(byte_span batch, std::uint64_t seed) const {
    std::mt19937_64 random{seed};
    auto head = kafka::read_batch_head(batch.data());
    kafka::record_reader walk{head, batch.subspan(kafka::batch_head_bytes)};
    while (const auto each = walk.next())
      store_le(batch.data() + (each->key->data() - batch.data()), random() % keys_);
    kafka::seal_batch(batch, head);
  }

  std::uint64_t keys_;
  std::size_t batch_bytes_ = 0; // Each request ends with a batch of this size.
};

} // namespace

std::unique_ptr<ingest_speech> speak_kafka(std::string_view topic, const ingest_plan& plan) {
  return std::make_unique<kafka_speech>(topic, plan);
}

} // namespace lance::bench
