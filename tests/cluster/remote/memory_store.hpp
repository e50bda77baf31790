// The store keeps segment objects in memory, and its workers run at once. A test can let it hang or
// fail, and counts its requests.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/remote/object_store.hpp"

namespace lance::cluster::testing {

struct memory_store final : course_workers, object_store {
  void submit(work_class /*kind*/, runtime::blocking_job& job) override {
    job.run();
    job.finish();
  }
  void withdraw(runtime::blocking_job& /*job*/) override {}
  void start(store_request request, std::function<void(store_outcome)> done) override {
    requests.push_back(request.verb);
    if (hangs)
      held.emplace_back(std::move(request), std::move(done));
    else
      done(is_away ? failure(store_fault::unreachable) : perform(request));
  }

  /// The store answers the requests that it has held, and all further ones.
  void release() {
    hangs = false;
    for (const auto& [request, done] : std::exchange(held, {}))
      done(perform(request));
  }
  [[nodiscard]] std::ptrdiff_t count(store_verb verb) const {
    return std::ranges::count(requests, verb);
  }

  std::map<std::string, std::vector<std::byte>> objects;
  std::vector<store_verb> requests;
  std::vector<std::pair<store_request, std::function<void(store_outcome)>>> held;
  std::vector<std::uint64_t> put_limits; ///< Each PUT adds its limit in bytes per second.
  bool hangs = false;
  bool is_away = false;
  bool refuses_puts = false;

 private:
  static store_outcome failure(store_fault fault) { return tl::unexpected{store_failure{fault}}; }

  store_outcome perform(const store_request& request) {
    store_answer answer;
    if (request.verb == store_verb::list) {
      for (const auto& [key, bytes] : objects)
        if (key.starts_with(request.query.prefix) && key > request.query.after)
          answer.objects.push_back({key, bytes.size()});
      return answer;
    }
    if (request.verb == store_verb::put) {
      put_limits.push_back(request.content.bytes_per_s_max);
      std::vector<std::byte> bytes(request.content.size());
      if (refuses_puts || !request.content.read(0, bytes) ||
          runtime::md5::of(bytes) != request.content.md5)
        return failure(store_fault::refused);
      objects[request.key] = std::move(bytes);
      return answer;
    }
    const auto found = objects.find(request.key);
    if (found == objects.end())
      return failure(store_fault::missing);
    answer.size = found->second.size();
    if (request.offset && *request.offset + request.length > answer.size)
      return failure(store_fault::wrong_answer);
    if (request.offset)
      answer.bytes =
          content_of(byte_view{found->second}.subspan(*request.offset, request.length)).bytes;
    return answer;
  }
};

} // namespace lance::cluster::testing
