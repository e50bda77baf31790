// Finds the most frequent key among the newest stored records of a partition. The sampler reads
// only when a report on a lagging group asks for it, so producers pay nothing.
//
// Any thread may call it. A call blocks until its deadline at the latest.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/consumer/record_scan.hpp"
#include "wire/group_causes.hpp"

namespace lance::actors {

/// The tally counts the keys of records. It is pure, and has one owner.
class key_tally {
 public:
  /// `whole_bytes` is the size of a key of which `key` has only the beginning.
  void add(const std::optional<std::vector<std::byte>>& key, std::size_t whole_bytes);
  /// Returns nothing if the records are too few to judge.
  [[nodiscard]] std::optional<wire::key_sample> sample() const;

 private:
  std::uint32_t records_ = 0;
  std::map<std::pair<std::string, std::size_t>, std::uint32_t> counts_;
};

class key_sampler {
 public:
  explicit key_sampler(client::dialer own_node) : own_node_(std::move(own_node)) {}

  /// Returns the sample with its key, or nothing if the partition could not be read in time.
  [[nodiscard]] std::optional<wire::key_sample>
  sample(const std::string& topic, std::uint32_t partition, client::deadline until);

 private:
  struct kept_sample {
    std::uint64_t taken_ns = 0;
    std::optional<wire::key_sample> keys{};
  };

  [[nodiscard]] std::optional<wire::key_sample>
  read(const std::string& topic, std::uint32_t partition, client::deadline until) const;

  const client::dialer own_node_;
  std::mutex mutex_;
  std::map<std::pair<std::string, std::uint32_t>, kept_sample> kept_;
};

} // namespace lance::actors
