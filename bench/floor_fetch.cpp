#include "bench/floor_fetch.hpp"

#include <arpa/inet.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <chrono>
#include <cstdio>
#include <functional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "bench/floor_fetch_index.hpp"
#include "bench/floor_fetch_stream.hpp"
#include "bench/floor_loopback.hpp"
#include "bench/measured.hpp"

namespace lance::bench::fetch_floor {

namespace {

enum api_key : unsigned {
  fetch_key = 1,
  list_offsets_key = 2,
  metadata_key = 3,
  versions_key = 18
};
constexpr unsigned unsupported_version = 35;
constexpr unsigned only_node = 1;
constexpr std::size_t request_bytes_max = std::size_t{1} << 20;
constexpr std::chrono::milliseconds empty_fetch_wait{100};

struct served_topic {
  std::string name;
  std::uint16_t port = 0;
  std::vector<partition_index> partitions;

  [[nodiscard]] const partition_index& partition(std::size_t number) const {
    if (number >= partitions.size())
      give_up("a request names an unknown partition");
    return partitions[number];
  }
};

struct field_reader {
  std::string_view rest;

  std::string_view take(std::size_t bytes) {
    if (bytes > rest.size())
      give_up("a request is truncated");
    return std::exchange(rest, rest.substr(bytes)).substr(0, bytes);
  }
  std::uint64_t number(std::size_t bytes) {
    std::uint64_t value = 0;
    for (const char each : take(bytes))
      value = value << 8U | static_cast<unsigned char>(each);
    return value;
  }
  void skip_text() {
    if (const auto length = number(2); length != UINT16_MAX)
      take(length);
  }
};

struct field_writer {
  std::string bytes;

  field_writer& number(unsigned width, std::uint64_t value) {
    while (width-- > 0)
      bytes.push_back(static_cast<char>(value >> (8 * width)));
    return *this;
  }
  field_writer& text(std::string_view value) {
    number(2, value.size()).bytes.append(value);
    return *this;
  }
};

void write_versions(std::uint64_t version, field_writer& response) {
  const auto offers = {
      std::pair{fetch_key, 4U}, {list_offsets_key, 1U}, {metadata_key, 1U}, {versions_key, 0U}};
  response.number(2, version > 0 ? unsupported_version : 0).number(4, offers.size());
  for (const auto& [key, only] : offers)
    response.number(2, key).number(2, only).number(2, only);
}

void write_metadata(const served_topic& topic, field_writer& response) {
  response.number(4, 1).number(4, only_node).text("127.0.0.1").number(4, topic.port).text("");
  response.number(4, only_node); // controller
  response.number(4, 1).number(2, 0).text(topic.name).number(1, 0);
  response.number(4, topic.partitions.size());
  for (std::size_t each = 0; each < topic.partitions.size(); ++each)
    response.number(2, 0).number(4, each).number(4, only_node).number(4, 0).number(4, 0);
}

void write_offsets(const served_topic& topic, field_reader request, field_writer& response) {
  request.take(8); // replica, number of topics
  request.skip_text();
  auto left = request.number(4);
  response.number(4, 1).text(topic.name).number(4, left);
  for (; left > 0; --left) {
    const auto number = request.number(4);
    const bool latest = request.number(8) == UINT64_MAX;
    response.number(4, number).number(2, 0).number(8, 0);
    response.number(8, latest ? topic.partition(number).end_record() : 0);
  }
}

std::vector<planned_partition> plan_fetch(const served_topic& topic, field_reader request,
                                          field_writer& response) {
  request.take(12); // replica, longest wait, least bytes
  const auto bytes_max = request.number(4);
  request.take(5); // isolation level, number of topics
  request.skip_text();
  std::vector<planned_partition> plan;
  std::uint64_t bytes = 0;
  for (auto left = request.number(4); left > 0 && bytes < bytes_max; --left) {
    const auto number = request.number(4);
    const auto record = request.number(8);
    const auto& index = topic.partition(number);
    if (const auto run = index.run_from(record, request.number(4))) {
      field_writer fields;
      fields.number(4, number).number(2, 0);
      fields.number(8, index.end_record()).number(8, index.end_record());
      fields.number(4, 0).number(4, run->wire_bytes());
      plan.push_back({std::move(fields.bytes), *run});
      bytes += run->wire_bytes();
    }
  }
  response.number(4, 0).number(4, 1).text(topic.name).number(4, plan.size());
  return plan;
}

/// Returns false when the connection has ended.
bool receive_request(int socket, std::string& request) {
  std::uint32_t length = 0;
  if (::recv(socket, &length, sizeof length, MSG_WAITALL) != sizeof length)
    return false;
  if (ntohl(length) > request_bytes_max)
    give_up("a request is longer than 1 MiB");
  request.resize(ntohl(length));
  return ::recv(socket, request.data(), request.size(), MSG_WAITALL) == std::ssize(request);
}

void serve_consumer(const served_topic& topic, int socket) {
  const runtime::descriptor owned{socket};
  response_stream stream{socket};
  for (std::string received; receive_request(socket, received);) {
    field_reader request{received};
    const auto key = request.number(2);
    const auto version = request.number(2);
    field_writer response;
    response.number(4, request.number(4)); // correlation id
    request.skip_text();
    std::vector<planned_partition> plan;
    if (key == fetch_key)
      plan = plan_fetch(topic, request, response);
    else if (key == list_offsets_key)
      write_offsets(topic, request, response);
    else if (key == metadata_key)
      write_metadata(topic, response);
    else if (key == versions_key)
      write_versions(version, response);
    else
      give_up("the bare server does not offer the API " + std::to_string(key));
    if (key == fetch_key && plan.empty())
      std::this_thread::sleep_for(empty_fetch_wait);
    auto length = response.bytes.size();
    for (const auto& each : plan)
      length += each.fields.size() + each.run.wire_bytes();
    const auto front = field_writer{}.number(4, length).bytes + response.bytes;
    ::send(socket, front.data(), front.size(), MSG_NOSIGNAL);
    stream.send(plan);
  }
}

} // namespace

} // namespace lance::bench::fetch_floor

namespace lance::bench {

void serve_fetches(const std::string& data_directory, const std::string& topic) {
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) { // Each segment stays open.
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
  }
  const auto listener = listen_on_loopback();
  fetch_floor::served_topic served{topic, listener.port, {}};
  const auto directory = std::filesystem::path{data_directory} / "segments" / topic;
  for (unsigned number = 0; exists(directory / std::to_string(number)); ++number)
    served.partitions.emplace_back(directory / std::to_string(number));
  if (served.partitions.empty())
    give_up(directory.string() + " has no partition");
  std::printf("{\"address\": \"127.0.0.1:%u\"}\n", unsigned{listener.port});
  std::fflush(stdout);
  for (;;)
    std::thread{fetch_floor::serve_consumer, std::cref(served), accept_on(listener.socket.get())}
        .detach();
}

} // namespace lance::bench
