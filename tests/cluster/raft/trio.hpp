// Three members of one Raft group whose clock the test moves.
#pragma once

#include <array>
#include <catch2/catch.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "cluster/raft/raft.hpp"

namespace lance::cluster {

inline constexpr std::uint16_t trio_size = 3;

// Three members whose messages arrive at once; a node that is cut off hears and says nothing.
struct trio {
  explicit trio(bool may_idle = true, const raft_options& options = {}, bool has_links = false)
      : chosen(options) {
    for (std::uint16_t i = 1; i <= trio_size; ++i) {
      for (std::uint16_t other = 1; other <= trio_size; ++other)
        if (other != i)
          links[i - 1U].connect(node_id{other}, true, 1);
      chosen.links = has_links ? &links[i - 1U] : nullptr;
      raft_start start;
      start.log = log_id{7};
      start.self = node_id{i};
      start.first_members = {{}, {{node_id{1}, node_id{2}, node_id{3}}, {}}};
      start.eager = i == 1;
      members[i - 1] = std::make_unique<raft>(chosen, start, moment{now_ns, i});
      members[i - 1]->set_may_idle(may_idle);
    }
    pass(chosen.heartbeat_ns);
    REQUIRE(leader().settled());
  }
  raft& member(std::uint16_t node) { return *members[node - 1U]; }
  raft& leader() { return member(1); }
  [[nodiscard]] moment at(std::uint16_t node) const { return {now_ns, node * 7U}; }

  void pass(std::uint64_t ns) {
    for (const auto until = now_ns + ns; now_ns < until; now_ns += chosen.heartbeat_ns / 10)
      for (std::uint16_t i = 1; i <= trio_size; ++i)
        if (now_ns >= member(i).due_ns()) {
          ++ticks;
          member(i).tick(at(i), out);
          perform(i);
        }
  }
  void append() {
    const auto from = leader().log().terms.end();
    leader().appended(at(1), {from, batch_number{from.value + 1}, leader().current_term(), 10, {}},
                      out);
    perform(1);
    sync(1);
  }
  void sync(std::uint16_t node) {
    auto& one = member(node);
    one.durable(at(node), {one.log().terms.end(), one.generation(), 1}, out);
    perform(node);
  }
  // What the member wants done, and all that follows.
  void perform(std::uint16_t node) {
    const auto wanted = out.append;
    const auto fetches = out.fetch;
    const bool wrote = out.write.has_value();
    out.send.insert(out.send.begin(), out.resignations.begin(), out.resignations.end());
    for (auto& each : out.send) {
      campaigns += std::holds_alternative<vote_request>(each.body) ? 1 : 0;
      beats += std::holds_alternative<beat>(each.body) ? 1 : 0;
      if (each.from != cut_off && each.to != cut_off && !(loses && loses(each)))
        post.push_back(std::move(each));
    }
    if (wrote)
      sync(node);
    if (wanted) {
      auto& one = member(node);
      const auto from = one.log().terms.end();
      one.appended(at(node), {from, batch_number{from.value + 1}, one.current_term(), 10, wanted},
                   out);
      perform(node);
      sync(node);
    }
    for (const auto& each : fetches) {
      auto& one = member(node);
      if (defers_fetches) {
        one.fetch_deferred(each.to);
        continue;
      }
      one.fetched(at(node), {each.to, each.from, one.log().durable_end, 10, false}, out);
      perform(node);
    }
    while (!post.empty()) {
      const auto next = std::move(post.front());
      post.pop_front();
      member(next.to.value).receive(at(next.to.value), next, out);
      perform(next.to.value);
    }
  }

  raft_options chosen;
  std::uint64_t now_ns = s_in_ns;
  std::array<node_links, trio_size> links;
  std::array<std::unique_ptr<raft>, trio_size> members;
  raft_output out;
  std::deque<message> post;
  std::optional<node_id> cut_off;
  std::function<bool(const message&)> loses; ///< The network loses these messages.
  bool defers_fetches = false;
  std::size_t ticks = 0;
  std::size_t campaigns = 0;
  std::size_t beats = 0;
};

} // namespace lance::cluster
