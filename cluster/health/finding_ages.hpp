// Remembers when a node first made each of its findings. The class is pure, and has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "wire/finding.hpp"

namespace lance::cluster {

class finding_ages {
 public:
  /// Takes all current findings, with their names, and forgets those that have ended.
  void note(const std::vector<wire::finding>& findings, std::uint64_t now_secs);
  /// Gives each finding the age of its oldest concern, or of its kind if its names are hidden.
  void fill(std::vector<wire::finding>& findings, std::uint64_t now_secs) const;

 private:
  /// A key is a kind with a concern. An empty concern stands for the kind itself.
  std::map<std::pair<std::string, std::string>, std::uint64_t> since_secs_;
};

} // namespace lance::cluster
