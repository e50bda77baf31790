// The cluster of one history of compaction, with its clients, its operator and its faults.
#pragma once

#include <map>
#include <optional>

#include "tests/sim/compaction/producer.hpp"
#include "tests/sim/compaction/readers.hpp"
#include "tests/sim/node/sim_cluster.hpp"

namespace lance::sim::compaction {

class compacted_cluster final : private sim_cluster {
 public:
  explicit compacted_cluster(environment& world);
  ~compacted_cluster() override { end(); }

  void run();

 private:
  /// What the checks know of the replica of a running node.
  struct replica_state {
    std::optional<std::uint64_t> checked_digest{};
    std::vector<std::uint64_t> kept{}; // Records in the files of the checked list.
    record_number removed_tombstones_end{};
    bool was_copying = false;
  };

  void starting(sim_broker& node, actors::shard_storage_options& options) override;
  void stopping(sim_broker& node) override;
  void receiving(actors::peer_message& message) override;
  void placed(const storage::batch_header& header, keyed_batch batch) override;
  void inspect(sim_broker& node, actors::shard_log& log) override;
  void tables_changed() override;

  [[nodiscard]] wire::topic_policy first_policy();
  void run_for(std::uint64_t time_ns);
  void run_until_clean();
  [[nodiscard]] bool is_clean(sim_broker& node);
  void produce();
  template <class Reader>
  void read(Reader& reader, sim_broker* from);
  void harm();
  void operate();

  environment& world_;
  ledger ledger_{world_};
  producer producer_{world_};
  consumer consumer_{world_, ledger_};
  backup backup_{world_, ledger_};
  std::map<node_id, replica_state> replicas_;
  bool has_io_errors_;
};

} // namespace lance::sim::compaction
