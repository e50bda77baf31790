// The meter derives the write rates of partitions from the ends that successive requests for their
// topic have seen. A topic whose page is not open therefore costs nothing. Any thread may call it.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "runtime/types.hpp"

namespace lance::actors::console {

class partition_rates {
 public:
  static constexpr std::size_t topics_max = 64; ///< 64 topics of 1,024 partitions take 3 MiB.
  static constexpr std::uint64_t span_min_ns = s_in_ns;
  static constexpr std::uint64_t step_ns = 10 * s_in_ns;
  static constexpr std::uint64_t span_max_ns = 120 * s_in_ns;

  struct log_end {
    std::uint64_t record = 0;
    std::uint64_t byte = 0;
  };
  struct write_rate {
    double records_per_s = 0;
    double bytes_per_s = 0;
  };
  /// The list has one entry for each partition, which is absent if the end is not known.
  using log_ends = std::vector<std::optional<log_end>>;
  /// The id of a deleted topic may be used again, so the key also has the time of the creation.
  using topic_key = std::pair<std::uint32_t, std::uint64_t>;

  /// Returns one rate for each end. A rate is absent unless an earlier call, between span_min_ns
  /// and span_max_ns ago, knew the end of that partition too.
  [[nodiscard]] std::vector<std::optional<write_rate>>
  measure(const topic_key& topic, const log_ends& ends, std::uint64_t now_ns);

 private:
  struct sample {
    std::uint64_t time_ns = 0;
    log_ends ends{};
  };
  struct samples {
    sample previous{};
    sample latest{};
  };

  std::mutex guard_;
  std::map<topic_key, samples> topics_;
};

} // namespace lance::actors::console
