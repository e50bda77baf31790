// The loader tells a log's owner what has become of a wish. The owner keeps the failures, and
// decides by them whether a read that lacks its piece waits or is refused.
//
// The types are plain, for one thread at a time. Times are steady ones.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "storage/remote/remote_row.hpp"

namespace lance::cluster {

enum class piece_state : std::uint8_t {
  loaded,      ///< The cache has the piece or the trailer, so lookups are repeated.
  unavailable, ///< The store, or the disk of the cache, has failed for 30 s.
  missing,
  corrupted,
};

struct piece_news {
  storage::segment_key object{};
  piece_state state = piece_state::loaded;
  record_number first{}; ///< The piece, or else the whole object, has the records [first, end).
  record_number end{};
  bool was_read = false; ///< The store has just sent the bytes, and the cache did not have them.
};

class piece_failures {
 public:
  void note(const piece_news& news, std::uint64_t now_ns) {
    if (news.state == piece_state::loaded)
      failed_.erase(news.object);
    else
      failed_[news.object] = {news.state, now_ns + kept_ns};
  }
  void forget_old(std::uint64_t now_ns) {
    std::erase_if(failed_, [&](const auto& each) { return each.second.until_ns <= now_ns; });
  }

  /// Returns the error for a read that lacks a piece of the object, or nothing while it may come.
  /// The error is never offset_out_of_range, at which a consumer would give up its position.
  [[nodiscard]] std::optional<errc> refusal(const storage::segment_key& object) const;

 private:
  /// The loader answers each repeated wish for such a piece, so a failure that lasts is renewed.
  static constexpr std::uint64_t kept_ns = 5 * s_in_ns;

  struct failure {
    piece_state state = piece_state::unavailable;
    std::uint64_t until_ns = 0;
  };
  std::map<storage::segment_key, failure> failed_;
};

} // namespace lance::cluster
