// Streams the runs of one fetch response: the one that is being sent, and three that are read
// ahead. Only the first is sure to get a buffer. One that the shard has declined, or that a stalled
// consumer has given back, is requested again when its turn has come.
//
// A connection's thread owns the object.
#pragma once

#include <array>
#include <optional>
#include <span>

#include "actors/messages/run_messages.hpp"

namespace lance::actors {

/// A run's place in a response.
struct placed_run {
  std::size_t after = 0; ///< So many of the response's other views leave before it.
  run_request request{};
};

class run_window {
 public:
  static constexpr std::size_t runs_max = 4;

  /// The list stays while the window does.
  explicit run_window(std::span<const placed_run> runs) noexcept : runs_(runs) {}

  [[nodiscard]] bool has_ended() const noexcept { return front_ == runs_.size(); }
  [[nodiscard]] std::size_t views_before_front() const noexcept { return runs_[front_].after; }

  /// Returns the next request that is due. The caller sets its address.
  [[nodiscard]] std::optional<run_request> next_request();
  /// Returns false if the response cannot be completed.
  [[nodiscard]] bool take(run_response response);
  /// Returns null until the first run is loaded.
  [[nodiscard]] const run_response* front() const noexcept;
  /// The socket has taken the first run.
  void pop();
  /// Returns the buffers of all runs but the first.
  void shrink();

 private:
  enum class stage : std::uint8_t { unrequested, requested, postponed, loaded };
  struct slot {
    stage now = stage::unrequested;
    run_response loaded{};
  };

  std::span<const placed_run> runs_;
  std::size_t front_ = 0;
  std::array<slot, runs_max> slots_{};
};

} // namespace lance::actors
