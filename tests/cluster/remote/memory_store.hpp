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

struct memory_store final : runtime::task_workers, remote::object_store {
  void submit(runtime::work_class /*kind*/, runtime::blocking_job& job) override {
    job.run();
    job.finish();
  }
  void withdraw(runtime::blocking_job& /*job*/) override {}
  void start(remote::store_request request,
             std::function<void(remote::store_outcome)> done) override {
    requests.push_back(request.verb);
    if (hangs)
      held.emplace_back(std::move(request), std::move(done));
    else
      done(is_away ? failure(remote::store_fault::unreachable) : perform(request));
  }

  /// The store answers the requests that it has held, and all further ones.
  void release() {
    hangs = false;
    for (const auto& [request, done] : std::exchange(held, {}))
      done(perform(request));
  }
  [[nodiscard]] std::ptrdiff_t count(remote::store_verb verb) const {
    return std::ranges::count(requests, verb);
  }

  std::map<std::string, std::vector<std::byte>> objects;
  std::vector<remote::store_verb> requests;
  std::vector<std::pair<remote::store_request, std::function<void(remote::store_outcome)>>> held;
  std::vector<std::uint64_t> put_limits; ///< Each PUT adds its limit in bytes per second.
  std::size_t page_entries = remote::page_entries_max;
  bool hangs = false;
  bool is_away = false;
  bool refuses_puts = false;

 private:
  static remote::store_outcome failure(remote::store_fault fault) {
    return tl::unexpected{remote::store_failure{fault}};
  }

  remote::store_outcome perform(const remote::store_request& request) {
    remote::store_response response;
    if (request.verb == remote::store_verb::list) {
      for (const auto& [key, bytes] : objects)
        if (key.starts_with(request.query.prefix) &&
            key > std::max(request.query.after, request.query.page) &&
            response.objects.size() < page_entries)
          response.objects.push_back({key, bytes.size()});
      if (response.objects.size() == page_entries)
        response.next_page = response.objects.back().key;
      return response;
    }
    if (request.verb == remote::store_verb::put) {
      put_limits.push_back(request.content.bytes_per_s_max);
      std::vector<std::byte> bytes(request.content.size());
      if (refuses_puts || !request.content.read(0, bytes) ||
          runtime::md5::of(bytes) != request.content.md5)
        return failure(remote::store_fault::refused);
      objects[request.key] = std::move(bytes);
      return response;
    }
    const auto found = objects.find(request.key);
    if (found == objects.end())
      return failure(remote::store_fault::missing);
    response.size = found->second.size();
    if (request.offset && *request.offset + request.length > response.size)
      return failure(remote::store_fault::invalid_response);
    if (request.offset)
      response.bytes =
          remote::content_of(byte_view{found->second}.subspan(*request.offset, request.length))
              .bytes;
    return response;
  }
};

} // namespace lance::cluster::testing
