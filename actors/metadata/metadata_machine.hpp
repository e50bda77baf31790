// The state machine of `__meta` applies entries to the cluster's tables, and tells its
// owner what they have changed. The class is plain, and has one owner.
#pragma once

#include <functional>
#include <vector>

#include "actors/journal/state_machine.hpp"
#include "actors/metadata/journal.hpp"

namespace lance::actors {

class metadata_machine final : public state_machine {
 public:
  struct listeners {
    std::function<void(const applied_entry&)> changed; ///< The call precedes the continuation.
    std::function<void(bool leads)> leadership_changed;
  };

  /// The tables outlive the state machine.
  metadata_machine(journal_contents& tables, listeners owner);

  [[nodiscard]] bool owns(std::uint8_t /*kind*/) const noexcept override { return true; }
  [[nodiscard]] result<errc> apply(byte_view entry, std::uint64_t now_ns) override;
  void clear() override { tables_ = empty_; }
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const override {
    return table_entries_of(tables_);
  }
  void became_leader(std::uint64_t /*now_ns*/) override { owner_.leadership_changed(true); }
  void lost_leadership() override { owner_.leadership_changed(false); }

  /// The continuation of a topic's entry finds here what the entry did.
  [[nodiscard]] const applied_entry& last_topic_change() const noexcept { return topic_change_; }

 private:
  journal_contents& tables_;
  const journal_contents empty_;
  const listeners owner_;
  applied_entry topic_change_;
};

} // namespace lance::actors
