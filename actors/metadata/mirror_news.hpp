// The metadata actor tells the other actors of its node about mirrors. This class says when a
// message is due, and makes it.
//
// The class is plain, and has one owner.
#pragma once

#include <memory>
#include <optional>

#include "actors/messages/mirror_messages.hpp"
#include "actors/messages/mirror_view.hpp"
#include "actors/metadata/journal.hpp"

namespace lance::actors {

class mirror_news {
 public:
  /// A view with fewer logs is built again for each change. A larger view is built again after this
  /// number of new logs, since thousands of new topics would otherwise each copy all the others.
  static constexpr std::size_t added_logs_max = 128;

  /// `tables` outlives this object.
  explicit mirror_news(const journal_contents& tables, bool has_bucket = false)
      : tables_(tables), has_bucket_(has_bucket) {}

  /// Notes an entry. Returns true if the next view has to be sent at once, because it has a new
  /// topic or log. Other changes wait, so that one view serves many entries.
  [[nodiscard]] bool applied(const applied_entry& what);
  void tables_replaced() noexcept { is_outdated_ = true; }
  void set_formats(std::uint32_t level) noexcept {
    is_outdated_ = is_outdated_ || level != formats_;
    formats_ = level;
  }
  /// Lets the tables of the next view have the new topics, logs and settings. The owner calls this
  /// function each second.
  void catch_up() noexcept { is_outdated_ = is_outdated_ || lags_; }

  /// Returns nothing if the previous message still holds, or if the node never had a mirror.
  [[nodiscard]] std::optional<mirrors_seen> next_view(bool tables_current);
  /// Returns nothing if the previous message had the same members.
  [[nodiscard]] std::optional<mirror_duties> unless_told(mirror_duties duties);

  /// Returns the newest view, or null.
  [[nodiscard]] const mirror_view* view() const noexcept { return view_.get(); }
  [[nodiscard]] mirror_board& board() const noexcept { return *board_; }

 private:
  void add_log(const cluster::topic& topic, log_id log, std::uint32_t partition);

  const journal_contents& tables_;
  const bool has_bucket_;
  std::uint32_t formats_ = 0;
  const std::shared_ptr<mirror_board> board_ = std::make_shared<mirror_board>();
  std::shared_ptr<const mirror_view> view_;
  std::optional<mirror_duties> told_;
  bool is_outdated_ = false;
  bool lags_ = false;      ///< The view's tables lack topics, logs or settings.
  bool is_untold_ = false; ///< The view has not been sent.
  bool was_current_ = false;
};

} // namespace lance::actors
