#include "cluster/metadata/cluster_notes.hpp"

#include <catch2/catch.hpp>

namespace lance::cluster {

TEST_CASE("a node that noted itself as a newcomer is a founder only if the uuid proves it") {
  cluster_notes notes;
  std::vector<uuid> identities;
  for (std::uint8_t number = 1; number <= 3; ++number) {
    auto& row = notes.nodes.emplace_back();
    row.id = node_id{number};
    row.uuid.fill(std::byte{number});
    identities.push_back(row.uuid);
  }
  const auto real_founders = GENERATE(2U, 3U);
  notes.cluster = combine(std::span{identities}.first(real_founders));
  notes.founders = {node_id{1}, node_id{2}};
  correct_founders(notes);
  CHECK(notes.founders.size() == real_founders);
}

} // namespace lance::cluster
