// Lets many open pages cost as much as one: equal requests wait for one computation, without a
// thread each, and then share its answer for a short time. Any thread may call the cache.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/ops/http_site.hpp"
#include "runtime/types.hpp"

namespace lance::actors::console {

class answer_cache {
 public:
  /// Beyond these bounds an answer is shared only by the requests that have waited for it.
  static constexpr std::size_t bytes_max = 8 * MiB;
  static constexpr std::size_t answers_max = 1024;
  /// Further requests for an answer that is being computed get status 503.
  static constexpr std::size_t waiting_max = 1024;

  struct entry;

  /// Returns null if the cache takes care of `reply`. Otherwise the caller computes the answer and
  /// passes it to finish().
  [[nodiscard]] std::shared_ptr<entry> join(const std::string& key, http_reply reply,
                                            std::uint64_t now_ns);
  /// Replies to all that wait. Only an answer with status 200 is kept until `until_ns`.
  void finish(entry& computed, http_answer answer, std::uint64_t until_ns);
  /// Later requests get no answer whose computation has begun before this call.
  void clear();

 private:
  std::mutex guard_;
  std::map<std::string, std::shared_ptr<entry>> entries_;
};

} // namespace lance::actors::console
