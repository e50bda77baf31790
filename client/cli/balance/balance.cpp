#include "client/cli/balance/balance.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <thread>

#include <CLI/CLI.hpp>

#include "client/cli/balance/balance_survey.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/progress.hpp"
#include "runtime/clock.hpp"
#include "runtime/released_formats.hpp"

namespace lance::client::cli {

namespace {

struct balance_options {
  std::vector<std::uint16_t> drain;
  std::string interval = "1s";
  bool allow_fewer = false;
  bool dry_run = false;
  bool yes = false;
};

// Counts the partitions whose number of replicas the cluster is still changing, as after a single
// node got others. A plan cannot move them yet.
std::size_t partitions_being_resized(const wire::cluster_description& cluster) {
  const auto active = static_cast<std::size_t>(
      std::ranges::count(cluster.nodes, wire::node_state::active, &wire::cluster_node::state));
  return static_cast<std::size_t>(std::ranges::count_if(cluster.logs, [&](const auto& log) {
    return log.replicas.size() < std::min<std::size_t>(log.replicas_wanted, active) ||
           (log.replicas_wanted != 0 && log.replicas.size() > log.replicas_wanted);
  }));
}

// A copy ends when its learner becomes a voter. The rest of the move needs its own time after that.
bool has_finished_copy(const wire::cluster_description& before,
                       const wire::cluster_description& after) {
  std::set<std::pair<log_id, node_id>> learners;
  for (const auto& log : before.logs)
    for (const auto node : log.learners)
      learners.emplace(log.log, node);
  for (const auto& log : after.logs)
    for (const auto node : log.voters)
      if (learners.contains({log.log, node}))
        return true;
  return false;
}

class balance_run {
 public:
  balance_run(context& shared, const balance_options& options)
      : shared_(shared), options_(options), server_(shared.connection()) {
    for (const auto id : options.drain)
      drain_.emplace(id);
  }

  exit_code run() {
    const auto status = server_.cluster_status();
    if (!status)
      return shared_.give_up(status.error());
    if (status->standalone && drain_.contains(status->node))
      return shared_.give_up(trouble{exit_code::failed, "no node would remain for the replicas"});
    if (status->standalone) {
      shared_.notice("a single node has nothing to balance");
      return exit_code::done;
    }
    // A further plan is needed only if the cluster or an operator has placed partitions meanwhile.
    constexpr int plans_max = 5;
    for (int plans = 0; plans < plans_max; ++plans) {
      const auto proposal = propose();
      if (!proposal)
        return shared_.give_up(proposal.error());
      show_proposal(shared_, *proposal);
      shared_.io.out.flush();
      if (options_.dry_run)
        return exit_code::done;
      if (plans == 0 && !is_confirmed(*proposal))
        return exit_code::failed;
      watch_for_interrupts();
      const auto complete = carry_out(*proposal);
      if (!complete)
        return shared_.give_up(complete.error());
      if (*complete) {
        shared_.notice("the cluster is balanced");
        return exit_code::done;
      }
    }
    return shared_.give_up(
        trouble{exit_code::unavailable, "the placements keep changing: does another balance run?"});
  }

 private:
  static tl::unexpected<trouble> stops(const failure& why) {
    return gives_up(exit_code_of(why), to_text(why));
  }

  tried<balance_proposal> propose() {
    const auto ready = wait_for("waiting for the cluster", [&] {
      return partitions_being_resized(cluster_) + (obstacle_to_moves(cluster_).empty() ? 0 : 1);
    });
    if (!ready)
      return tl::unexpected{ready.error()};
    std::erase_if(drain_, [&](node_id node) {
      const bool unknown = !std::ranges::contains(cluster_.nodes, node, &wire::cluster_node::id);
      if (unknown)
        shared_.complain("the cluster has no node " + std::to_string(node.value) + " to drain");
      return unknown;
    });
    auto sizes = measure_cluster(shared_, server_, cluster_);
    if (!sizes)
      return stops(sizes.error());
    sizes_ = std::move(*sizes);
    return propose_balance(cluster_, sizes_, drain_, options_.allow_fewer);
  }

  [[nodiscard]] bool is_confirmed(const balance_proposal& proposal) const {
    if (options_.yes || (proposal.moves.empty() && drain_.empty()))
      return true;
    if (shared_.io.input_is_terminal())
      return shared_.asks("Carry out this plan");
    shared_.complain("nothing was moved: the plan needs --yes when the input is not a terminal");
    return false;
  }

  // Returns whether all moves were made as planned. Nodes begin to drain only after their
  // partitions have moved, because the cluster would otherwise move them without the plan.
  tried<bool> carry_out(const balance_proposal& proposal) {
    auto moves = proposal.moves;
    // Only a drain may take replicas from a partition. A drain also replaces the replicas of a
    // disconnected node, which is a repair and must not wait for the schedule.
    const bool repairs = std::ranges::any_of(cluster_.nodes, [&](const auto& node) {
      return !node.connected && proposal.before.at(node.id).replicas > 0;
    });
    const auto left_to_drain = std::erase_if(moves, [&](const partition_move& each) {
      return repairs || each.request.replicas.size() < each.from.size();
    });
    schedule_.emplace(moves, *parse_duration_ns(options_.interval));
    const auto moved =
        wait_for("moving partitions", [&] { return repairs ? 0 : moves_to_await(); });
    const bool as_planned = schedule_->outdated() == 0;
    schedule_.reset();
    if (!moved)
      return tl::unexpected{moved.error()};
    if (!as_planned)
      return false;
    for (const auto node : drain_)
      if (const auto begun = server_.drain_node({node}); !begun)
        return stops(begun.error());
    const auto drained = wait_for("draining", [&] {
      std::size_t replicas = 0; // A vote in an internal log counts as a replica, too.
      for (const auto& node : cluster_.nodes)
        if (node.state == wire::node_state::draining || drain_.contains(node.id))
          replicas += node.replicas;
      return replicas;
    });
    return drained.map([&] { return left_to_drain == 0; });
  }

  // Describes the cluster again and again, and begins the moves that are due, until nothing
  // remains.
  tried<> wait_for(const std::string& label, const std::function<std::size_t()>& remaining) {
    constexpr std::uint64_t notice_interval_ns = 10 * s_in_ns;
    progress bar{shared_, label, progress_of::things};
    std::size_t least = SIZE_MAX;
    std::size_t total = 0;
    auto noticed_ns = progress_ns_ = healthy_ns_ = clock_.steady_ns();
    while (!interrupted()) {
      const auto asked_ns = clock_.steady_ns();
      const auto described = describe();
      const auto now_ns = clock_.steady_ns();
      if (!described && exit_code_of(described.error()) != exit_code::unavailable)
        return stops(described.error());
      if (described) {
        const auto left = remaining();
        if (left == 0)
          return {};
        if (left < least)
          progress_ns_ = now_ns;
        least = std::min(least, left);
        total = std::max(total, left);
        bar.show(total - left, total);
        if (!bar.on() && now_ns > noticed_ns + notice_interval_ns) {
          shared_.notice(label + ": " + std::to_string(left) + " left");
          noticed_ns = now_ns;
        }
      }
      const auto obstacle = described ? obstacle_to_moves(cluster_) : to_text(described.error());
      if (const auto why = why_stalled(obstacle, now_ns); !why.empty())
        return gives_up(exit_code::unavailable,
                        why + ": see lnc cluster status, then run the command again");
      if (auto begun = begin_moves(now_ns + pause_ns(now_ns - asked_ns), described.has_value());
          !begun)
        return begun;
    }
    return gives_up(exit_code::failed, "interrupted: the moves that have begun continue; run the "
                                       "command again for the rest");
  }

  // A leader keeps its partition while the preferred one is a slow follower, which can last for as
  // long as the load does. The cluster completes such a handover without the command.
  [[nodiscard]] std::size_t moves_to_await() const {
    constexpr std::uint64_t leaders_awaited_ns = 15 * s_in_ns;
    const auto left = schedule_->remaining();
    if (left == 0 || !schedule_->only_leaders_remain() || !obstacle_to_moves(cluster_).empty() ||
        clock_.steady_ns() < progress_ns_ + leaders_awaited_ns)
      return left;
    shared_.complain("the preferred leaders of " + show_count(left, "partition") +
                     " take over in the background, when they keep up with the producers");
    return 0;
  }

  outcome<> describe() {
    return server_.describe_cluster().map([&](wire::cluster_description cluster) {
      if (has_finished_copy(cluster_, cluster))
        progress_ns_ = clock_.steady_ns();
      cluster_ = std::move(cluster);
      for (auto& node : cluster_.nodes) // A node that is to leave need not be connected.
        if (!node.connected && drain_.contains(node.id))
          node.state = wire::node_state::draining;
      // Version 0.3.0 moves the default topic only in a drain.
      if (std::ranges::any_of(cluster_.nodes, [](const auto& node) {
            return node.connected && node.formats <= runtime::kafka_level;
          }))
        std::erase_if(cluster_.logs, [](const auto& log) { return log.topic == default_topic; });
      if (schedule_)
        schedule_->observe(cluster_, clock_.steady_ns());
    });
  }

  // A description of thousands of partitions takes CPU time from producers, too.
  [[nodiscard]] std::uint64_t pause_ns(std::uint64_t description_ns) const {
    const bool busy = schedule_ && schedule_->sees_producers(clock_.steady_ns());
    return std::clamp(description_ns * (busy ? 200 : 4), 250 * ms_in_ns, 5 * s_in_ns);
  }

  tried<> begin_moves(std::uint64_t until_ns, bool reachable) {
    while (!interrupted() && clock_.steady_ns() < until_ns) {
      const auto move = schedule_ && reachable ? schedule_->take(clock_.steady_ns()) : std::nullopt;
      if (!move) {
        std::this_thread::sleep_for(std::chrono::milliseconds{20});
        continue;
      }
      const auto begun = server_.move_replicas(move->request);
      if (!begun && begun.error().code != errc::topic_not_found)
        return stops(begun.error());
      progress_ns_ = clock_.steady_ns();
    }
    return {};
  }

  // Returns why the command stops waiting, or an empty text.
  std::string why_stalled(const std::string& obstacle, std::uint64_t now_ns) {
    auto allowed_ns = static_cast<std::uint64_t>(shared_.patience().count());
    if (!obstacle.empty())
      return now_ns > healthy_ns_ + allowed_ns ? obstacle : "";
    healthy_ns_ = now_ns;
    // A new leader keeps its partition for 10 s, and with its pauses a copy is slower than 1 MiB/s.
    allowed_ns += 15 * s_in_ns + (schedule_ ? schedule_->handover_interval_ns() : 0);
    std::vector<std::string> names;
    for (const auto& log : cluster_.logs) {
      allowed_ns += 2 * log.learners.size() * sizes_.bytes[log.log] / MiB * s_in_ns;
      if (!has_placed_replicas(log) || log.leader != log.replicas.front())
        names.push_back(log.topic + "/" + std::to_string(log.partition));
    }
    if (now_ns <= progress_ns_ + allowed_ns)
      return {};
    return "no progress for " + show_seconds((now_ns - progress_ns_) / s_in_ns) +
           (names.empty() ? "" : " with " + some_of(names));
  }

  context& shared_;
  const balance_options& options_;
  admin server_;
  runtime::real_clock clock_;
  std::set<node_id> drain_;
  wire::cluster_description cluster_;
  cluster_sizes sizes_;
  std::optional<move_schedule> schedule_;
  std::uint64_t progress_ns_ = 0; // A move began or ended at this time.
  std::uint64_t healthy_ns_ = 0;  // The cluster had no obstacle at this time.
};

} // namespace

void add_cluster_balance(CLI::App& cluster, context& shared) {
  const auto options = std::make_shared<balance_options>();
  auto* command = cluster.add_subcommand(
      "balance", "move partitions until each node has its share of replicas, bytes and leaders");
  command->add_flag("--dry-run", options->dry_run, "show the plan, and move nothing");
  command->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
  command->add_option("--drain", options->drain, "empty these nodes, before you remove them")
      ->delimiter(',')
      ->type_name("N1,N2");
  command->add_flag("--allow-fewer-replicas", options->allow_fewer,
                    "drain even if fewer nodes remain than a topic has replicas");
  command
      ->add_option("--interval", options->interval,
                   "time between the beginnings of two moves while producers write")
      ->type_name("TIME")
      ->check(is_duration_or_zero())
      ->capture_default_str();
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return balance_run{shared, *options}.run(); };
  });
}

} // namespace lance::client::cli
