// The table of mirrors is a replicated state machine in `__meta`, beside that of topics. plan_*()
// returns the entries that do what is asked, and apply() changes the table.
//
// The class is pure and has one owner. A copy shares the rows, and may be read on any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "runtime/result.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::cluster::mirror {

/// A link keeps at most this number of marks, and as many saved offsets.
inline constexpr std::size_t mirror_objects_max = 1'000'000;

struct mirror_link_kept {
  wire::mirror_link row{};
  static constexpr auto kind = entry_kind::mirror_link_kept;
  static void layout(auto& self, auto& io) { io(self.row); }
};
/// Removes a link. The rows of its topics remain, because they hold the topic ids and epoch bases.
struct mirror_link_removed {
  std::string name{};
  static constexpr auto kind = entry_kind::mirror_link_removed;
  static void layout(auto& self, auto& io) { io(self.name); }
};
/// Stores a topic's row. If that ends a recopy, the offsets saved for the topic are dropped.
struct mirror_topic_kept {
  wire::mirror_topic row{};
  static constexpr auto kind = entry_kind::mirror_topic_kept;
  static void layout(auto& self, auto& io) { io(self.row); }
};
/// An entry without marks changes nothing. A leader commits it to confirm its leadership.
struct mirror_marks_changed {
  std::string link{};
  std::vector<wire::mirror_mark> marked{};
  std::vector<wire::mirror_mark> unmarked{};
  static constexpr auto kind = entry_kind::mirror_marks_changed;
  static void layout(auto& self, auto& io) { io.all(self.link, self.marked, self.unmarked); }
};
struct mirror_offsets_saved {
  std::vector<wire::mirror_offset> offsets{};
  static constexpr auto kind = entry_kind::mirror_offsets_saved;
  static void layout(auto& self, auto& io) { io(self.offsets); }
};
using mirror_entry = std::variant<mirror_link_kept, mirror_link_removed, mirror_topic_kept,
                                  mirror_marks_changed, mirror_offsets_saved>;

[[nodiscard]] std::vector<std::byte> encode(const mirror_entry& entry);
/// Errors: unsupported, bad_format.
[[nodiscard]] result<mirror_entry> decode_mirror_entry(byte_view bytes);

struct mirror_refusal {
  errc code = errc::invalid_request;
  std::string sentence{};
};
[[nodiscard]] mirror_refusal unknown_link(std::string_view name);

/// The migration state of a link's topics. Deleted topics do not count.
struct link_stage {
  bool has_following = false; ///< A topic is not forked.
  bool has_forked = false;
  bool has_failed_over = false;
  [[nodiscard]] bool is_finished() const noexcept { return has_forked && !has_following; }
};

class mirrors {
 public:
  template <class Row>
  using by_name = std::map<std::string, std::shared_ptr<const Row>, std::less<>>;

  struct planned_change {
    std::vector<mirror_entry> entries{};
    wire::mirror_changed answer{};
  };
  /// Plans an operator's command for all selected topics, or for none.
  [[nodiscard]] tl::expected<planned_change, mirror_refusal>
  plan_change(const wire::change_mirror_request& asked, const metadata& topics, std::int64_t now_ms,
              std::uint32_t formats) const;
  /// Plans the entries for an update's source cluster id, marks, saved offsets and rows. A row is
  /// added to `refused` if its revision is not the next one, or if its state transition is invalid.
  [[nodiscard]] tl::expected<std::vector<mirror_entry>, mirror_refusal>
  plan_update(const wire::mirror_update& asked, const metadata& topics,
              std::vector<wire::mirror_note>& refused, std::uint32_t formats) const;

  /// Errors leave the table unchanged: fenced (a stale revision), throttled (a limit is reached).
  result<> apply(const mirror_entry& entry);
  /// Marks the topic's row as deleted, or removes a row without a link. A row in a recopy stays as
  /// it is. Returns true if the table has changed.
  bool topic_deleted(std::string_view name);
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const;

  [[nodiscard]] const by_name<wire::mirror_link>& links() const noexcept { return links_; }
  /// The rows include those of deleted topics.
  [[nodiscard]] const by_name<wire::mirror_topic>& topics() const noexcept { return topics_; }
  [[nodiscard]] const wire::mirror_link* find_link(std::string_view name) const noexcept;
  /// Returns null for a topic without a row, and for a row of a deleted topic.
  [[nodiscard]] const wire::mirror_topic* find_topic(std::string_view name) const noexcept;
  /// Returns the link whose source may have this topic: its patterns match, and it has a topic that
  /// is not own, or no topic yet. No client creates such a topic without asking the source.
  [[nodiscard]] const wire::mirror_link* link_claiming(std::string_view topic) const noexcept;
  /// Returns the first link whose patterns match the group.
  [[nodiscard]] const wire::mirror_link* link_of_group(std::string_view group) const noexcept;
  [[nodiscard]] std::vector<wire::mirror_mark> marks_of(std::string_view link) const;
  [[nodiscard]] std::span<const wire::mirror_mark> marks_of(std::string_view link,
                                                            wire::mirror_mark_kind kind) const;
  [[nodiscard]] bool has_mark(std::string_view link, const wire::mirror_mark& mark) const;
  [[nodiscard]] link_stage stage_of(std::string_view link) const noexcept;
  /// Returns the offsets that the running recopies have saved, or null.
  [[nodiscard]] const std::vector<wire::mirror_offset>* saved_offsets() const noexcept {
    return saved_.get();
  }

  friend bool operator==(const mirrors& a, const mirrors& b) {
    return a.snapshot() == b.snapshot();
  }

 private:
  result<> change(const mirror_link_kept& entry);
  result<> change(const mirror_link_removed& entry);
  result<> change(const mirror_topic_kept& entry);
  result<> change(const mirror_marks_changed& entry);
  result<> change(const mirror_offsets_saved& entry);

  by_name<wire::mirror_link> links_;
  by_name<wire::mirror_topic> topics_;
  by_name<std::vector<wire::mirror_mark>> marks_;
  std::shared_ptr<const std::vector<wire::mirror_offset>> saved_;
};

} // namespace lance::cluster::mirror
