// `lnc restore`: a state of a backup into a broker or cluster, with the same offsets and record
// numbers; a partition with the gaps of compaction keeps only the numbers. Everything is looked at
// before the first change: the files, the topics that are there, and whether the servers have the
// nodes for the policies.
#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/groups.hpp"
#include "client/cli/backup/backup_look.hpp"
#include "client/cli/backup/format_need.hpp"
#include "client/cli/backup/group_configs.hpp"
#include "client/cli/backup/log_ends.hpp"
#include "client/cli/backup/parallel.hpp"
#include "client/cli/backup/partition_restorer.hpp"
#include "client/cli/backup/state_times.hpp"
#include "client/cli/backup/troubles.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/acl_warning.hpp"
#include "client/cli/output/progress.hpp"
#include "client/cli/servers/bucket_fit.hpp"
#include "client/cli/servers/fitting_policy.hpp"
#include "client/cli/servers/payload_limit.hpp"
#include "client/cli/servers/policy_difference.hpp"
#include "cluster/security/acl_table.hpp"
#include "cluster/security/acl_words.hpp"
#include "runtime/clock.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/shell_word.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;

/// Long beside a flush: so long may a server that stores batches add nothing to a log.
constexpr std::chrono::milliseconds quiet_time{2'000};

struct restore_options {
  std::string directory;
  std::vector<std::string> topics;
  std::vector<std::string> except;
  std::string at;
  std::optional<std::uint32_t> replicas;
  std::optional<std::string> mode;
  bool resume = false;
  bool dry_run = false;
  bool no_verify = false;
  bool strict = false;
  bool keep_settings = false;
};

CLI::Validator is_time() {
  return {[](std::string& text) {
            return parse_time_ns(text, runtime::real_clock{}.wall_ns())
                       ? std::string{}
                       : "'" + text + "' is not a time, such as 2026-01-31T12:00:00Z or -1d";
          },
          ""};
}

template <class T>
bool has(const std::vector<T>& all, const T& one) {
  return std::ranges::find(all, one) != all.end();
}

std::string joined(const std::vector<std::string>& words, const char* between) {
  std::string text;
  for (const auto& word : words)
    text += (text.empty() ? "" : between) + word;
  return text;
}

// Lists where a topic that exists stores its records in another way than a new one would.
std::string compare_guarantees(const wire::topic_policy& wanted,
                               const wire::topic_policy& present) {
  std::vector<std::string> found;
  if (wanted.replicas && present.replicas && wanted.replicas != present.replicas)
    found.push_back("replicas is " + std::to_string(*present.replicas) + " instead of " +
                    std::to_string(*wanted.replicas));
  const auto compare = [&found](const std::string& name, const auto& of_saved,
                                const auto& of_topic) {
    if (of_saved && of_topic && of_saved != of_topic)
      found.push_back(name + " is " + std::string{wire::to_text(*of_topic)} + " instead of " +
                      std::string{wire::to_text(*of_saved)});
  };
  compare("mode", wanted.mode, present.mode);
  compare("durability", wanted.durability, present.durability);
  return joined(found, "; ");
}

// Makes each inherited setting the topic's own, so that a later default cannot delete restored
// records.
void end_inheritance(const wire::topic_info& present, policy_difference& to) {
  const auto& policy = present.policy;
  auto& change = to.change;
  for (const auto& name : present.inherited) {
    if (wire::names_setting(change, name))
      continue;
    wire::set(change.settings, name, wire::value_of(policy.settings, name));
    if (name == wire::retention_ms_setting) {
      change.max_age_secs = policy.max_age_secs.value_or(0);
    } else if (name == wire::retention_bytes_setting) {
      change.max_bytes = policy.max_bytes.value_or(0);
      if (wire::keeps_at_least(policy.settings) && !wire::names_retention_rule(change.settings))
        wire::set(change.settings, wire::retention_rule_setting, wire::at_least_rule);
    } else if (name == "cleanup.policy") {
      change.compact = policy.compact;
    }
  }
  if (!present.inherited.empty())
    to.changed += std::string{to.changed.empty() ? "" : ", "} + "it inherits the brokers' defaults";
}

class restore_command {
 public:
  restore_command(context& shared, const restore_options& options)
      : shared_(shared), options_(options), admin_(shared.connection()) {}

  exit_code run() {
    watch_for_interrupts();
    using stage = tried<> (restore_command::*)();
    constexpr std::array<stage, 8> looks{
        &restore_command::find_state,     &restore_command::choose_topics,
        &restore_command::look_at_bucket, &restore_command::check_files,
        &restore_command::look_at_topics, &restore_command::look_at_limits,
        &restore_command::look_at_nodes,  &restore_command::look_at_formats};
    constexpr std::array<stage, 9> deeds{
        &restore_command::shut_out_clients, &restore_command::adopt_settings,
        &restore_command::create_topics,    &restore_command::find_logs,
        &restore_command::send_records,     &restore_command::translate_positions,
        &restore_command::delete_records,   &restore_command::set_groups,
        &restore_command::add_rules};
    for (const auto look : looks)
      if (const auto done = (this->*look)(); !done)
        return end_with(done.error());
    if (!options_.dry_run)
      for (const auto deed : deeds)
        if (const auto done = (this->*deed)(); !done) {
          const auto end = end_with(done.error());
          if (done.error().resumable)
            shared_.complain("the restore is incomplete: run it again with --resume");
          if (own_rule_)
            shared_.complain("only you have access until the restore has set the permissions");
          return end;
        }
    return tell();
  }

 private:
  exit_code end_with(const trouble& why) const {
    if (!why.what.empty())
      shared_.complain(why.what);
    return why.end;
  }
  tl::unexpected<trouble> told(const troubles& found) const {
    return tl::unexpected{trouble{found.tell(shared_), {}, found.resumable()}};
  }

  // --- what is in the backup -------------------------------------------------------------------

  tried<> find_state() {
    auto opened = backup_directory::open(options_.directory, backup_directory::use::read);
    if (!opened)
      return tl::unexpected{opened.error()};
    directory_ = std::move(*opened);
    auto times = directory_.states();
    if (!times)
      return tl::unexpected{times.error()};
    auto chosen = times->empty() ? std::nullopt : std::optional{times->size() - 1};
    if (!options_.at.empty()) {
      const auto now_ns = runtime::real_clock{}.wall_ns();
      chosen = state_at(*times, *parse_time_ns(options_.at, now_ns) / s_in_ns, now_ns / s_in_ns);
      tell_of_wrong_times(shared_, *times);
    }
    if (!chosen)
      return gives_up(exit_code::not_found,
                      directory_.path() + " has no state" +
                          (options_.at.empty() ? "" : " of that time or before") +
                          ": see 'lnc backup " + directory_.path() + " --list'");
    auto state = directory_.read_state((*times)[*chosen]);
    if (!state)
      return tl::unexpected{state.error()};
    state_ = std::move(*state);
    return {};
  }

  tried<> choose_topics() {
    for (const auto* names : {&options_.topics, &options_.except})
      for (const auto& name : *names)
        if (std::ranges::find(state_.topics, name, &saved_topic::name) == state_.topics.end())
          return gives_up(exit_code::not_found, "the backup has no topic '" + name + "'");
    std::erase_if(state_.topics, [this](const saved_topic& topic) {
      return (!options_.topics.empty() && !has(options_.topics, topic.name)) ||
             has(options_.except, topic.name);
    });
    for (auto& group : state_.groups)
      std::erase_if(group.positions, [this](const saved_position& each) {
        return std::ranges::find(state_.topics, each.topic, &saved_topic::name) ==
               state_.topics.end();
      });
    std::erase_if(state_.groups, [this](const saved_group& group) {
      return group.positions.empty() &&
             (!options_.topics.empty() || group.config == wire::group_config{});
    });
    if (!options_.topics.empty())
      state_.access = {};
    return choose_tees();
  }

  // A tee from a topic that is not restored still runs, but its restored target lacks what it has
  // copied since the backup.
  tried<> choose_tees() {
    const auto is_restored = [this](const std::string& name) {
      return std::ranges::find(state_.topics, name, &saved_topic::name) != state_.topics.end();
    };
    for (const auto& tee : state_.tees)
      if (const auto target = wire::parse_tee_target(tee.to);
          target && target->kind == wire::tee_kind::topic && is_restored(target->topic) &&
          !is_restored(tee.topic))
        tees_to_rewind_.push_back(tee);
    std::erase_if(state_.tees, [&](const wire::tee_info& tee) { return !is_restored(tee.topic); });
    if (tees_to_rewind_.empty())
      return {};
    const auto running = admin_.list_tees();
    if (!running)
      return broker_trouble(running.error());
    std::erase_if(tees_to_rewind_, [&](const wire::tee_info& saved) {
      return std::ranges::none_of(running->tees, [&](const wire::tee_info& each) {
        return each.id == saved.id && each.created_at == saved.created_at && each.to == saved.to;
      });
    });
    return {};
  }

  tried<> check_files() {
    struct wanted_file {
      std::string path;
      saved_slice* slice;
    };
    std::vector<wanted_file> files;
    std::uint64_t total = 0;
    troubles found;
    for (auto& topic : state_.topics)
      for (std::uint32_t at = 0; at < topic.partitions.size(); ++at)
        for (auto& slice : topic.partitions[at].slices) {
          files.push_back({directory_.path_of(topic, at, slice), &slice});
          total += bytes_of(slice);
          if (!directory_.has(topic, at, slice))
            found.add({exit_code::damaged, files.back().path + " is missing or damaged"});
        }
    if (!found.any() && !options_.no_verify) {
      std::atomic<std::uint64_t> done{0};
      progress bar{shared_, "verify"};
      in_parallel(
          files.size(),
          [&](std::size_t at) {
            const auto content = verify_slice(files[at].path, *files[at].slice, done);
            if (content)
              *files[at].slice = *content;
            else
              found.add(content.error());
            return !interrupted();
          },
          [&] { bar.show(std::min<std::uint64_t>(done, total), total); });
      bar.clear();
    }
    if (interrupted())
      return gives_up(exit_code::failed, "interrupted; nothing was changed");
    if (!found.any())
      return {};
    const auto end = found.tell(shared_);
    return gives_up(end, "nothing was changed; use an earlier state (--at), or leave these topics "
                         "out (--except)");
  }

  // --- what is at the servers ------------------------------------------------------------------

  struct topic_plan {
    const saved_topic* saved = nullptr;
    bool there = false;
    bool begun = false; ///< has records of an earlier restore
    std::vector<restore_task> tasks;
    /// A topic that exists differs so from the saved one.
    policy_difference difference{};
    std::string other_guarantees{};
    /// A topic that exists is empty and begins at 0, but the saved one begins later.
    bool begins_too_early = false;
    /// So many partitions of a topic that exists begin after their first saved record.
    std::size_t begin_later = 0;
  };

  tried<> look_at_topics() {
    auto found_taken = make_plans();
    if (found_taken && options_.resume) {
      const auto grown = wait_for_earlier_restore();
      if (!grown)
        return tl::unexpected{grown.error()};
      if (*grown)
        found_taken = make_plans();
    }
    if (!found_taken)
      return tl::unexpected{found_taken.error()};
    const auto& taken = *found_taken;
    std::vector<restore_task> begun;
    for (const auto& plan : plans_)
      for (const auto& task : plan.tasks)
        if (task.from != task.saved().start)
          begun.push_back(task);
    if (!taken.empty()) {
      const auto plans = plans_by_name();
      for (const auto& name : taken)
        shared_.complain("topic '" + name + "' exists, and " + why_taken(*plans.at(name)));
      std::string remedy = "nothing was changed. Delete these topics (lnc topic delete NAME), or "
                           "leave them out (--except NAME)";
      if (has(taken, std::string{default_topic}))
        remedy += "; topic 0 can only be left out";
      if (!options_.resume)
        remedy += "; if an interrupted restore made them, complete it with --resume";
      return gives_up(exit_code::failed, std::move(remedy));
    }
    troubles found;
    in_parallel(
        begun.size(),
        [&](std::size_t at) {
          const auto same = partition_restorer{connection_, directory_, begun[at]}.check_begun();
          if (!same)
            found.add(same.error());
          return !interrupted();
        },
        [] {});
    return found.any() ? told(found) : tried<>{};
  }

  [[nodiscard]] const char* why_taken(const topic_plan& plan) const {
    if (plan.begins_too_early)
      return "begins at offset 0, but the saved one begins later, and only a new topic can do so. "
             "Stop the clients that would create it again";
    return options_.resume ? "its records are not the first ones of the saved topic"
                           : "has records, or other partitions than the saved one";
  }

  // Returns the topics that exist and cannot take what is saved.
  tried<std::vector<std::string>> make_plans() {
    const auto listed = admin_.list_topics();
    if (!listed)
      return broker_trouble(listed.error());
    plans_.clear();
    std::vector<std::string> taken;
    for (const auto& topic : state_.topics) {
      auto& plan = plans_.emplace_back();
      plan.saved = &topic;
      plan.there = topic.name == default_topic ||
                   std::ranges::find(*listed, topic.name, &wire::topic_info::name) != listed->end();
      if (!plan.there)
        continue;
      const auto fits = look_at_logs(plan);
      if (!fits)
        return tl::unexpected{fits.error()};
      if (!*fits || (plan.begun && !options_.resume))
        taken.push_back(topic.name);
    }
    return taken;
  }

  // A killed restore may have sent batches that the servers are still storing. This one would send
  // them a second time, so it begins when the logs have stopped growing. Returns whether they grew.
  tried<bool> wait_for_earlier_restore() {
    std::vector<log_id> logs;
    std::vector<std::string> places;
    std::vector<byte_offset> ends;
    for (const auto& plan : plans_)
      for (const auto& task : plan.tasks)
        if (task.from != task.saved().end) {
          logs.push_back(task.log);
          places.push_back(task.place());
          ends.push_back(less(task.from.offset, task.shift.offset));
        }
    if (logs.empty())
      return false;
    bool grown = false;
    const auto until = deadline::after(connection_.request_timeout + quiet_time);
    for (auto quiet = deadline::after(quiet_time); quiet.left().count() > 0;) {
      std::this_thread::sleep_for(quiet_time / 10);
      if (interrupted())
        return gives_up(exit_code::failed, "interrupted; nothing was changed");
      const auto extents = ends_of(admin_, logs);
      if (!extents)
        return broker_trouble(extents.error());
      for (std::size_t at = 0; at < logs.size(); ++at) {
        const auto& extent = (*extents)[at];
        if (!extent)
          return broker_trouble(extent.error(), places[at]);
        if (std::exchange(ends[at], extent->last.offset) == extent->last.offset)
          continue;
        if (until.left().count() <= 0)
          return gives_up(exit_code::unavailable,
                          places[at] + " still grows, and nothing was changed: wait until the "
                                       "earlier restore has ended, or stop the client that writes "
                                       "to this topic, and run the command again");
        grown = true;
        quiet = deadline::after(quiet_time);
      }
    }
    return grown;
  }

  // Whether the logs of a topic that exists can take the rest of what is saved.
  tried<bool> look_at_logs(topic_plan& plan) {
    const auto& topic = *plan.saved;
    wire::topic_info present;
    const auto logs = admin_.partitions(topic.name, present);
    if (!logs)
      return broker_trouble(logs.error());
    const bool compares = plan.there && topic.name != default_topic;
    if (compares && present.settings_hidden && !options_.keep_settings)
      return gives_up(exit_code::refused,
                      "topic '" + topic.name +
                          "' exists, and its settings cannot be compared with the saved ones, "
                          "because an ACL denies DescribeConfigs; --keep-settings restores into it "
                          "as it is");
    if (compares && !present.settings_hidden) {
      plan.difference = compare_policies(topic.policy, present.policy);
      end_inheritance(present, plan.difference);
    }
    if (compares)
      plan.other_guarantees = compare_guarantees(policy_of(topic), present.policy);
    if (logs->size() != topic.partitions.size())
      return false;
    const auto extents = ends_of(admin_, *logs);
    if (!extents)
      return broker_trouble(extents.error());
    for (std::uint32_t at = 0; at < logs->size(); ++at) {
      const auto& extent = (*extents)[at];
      if (!extent)
        return broker_trouble(extent.error());
      const auto& wanted = topic.partitions[at];
      const wire::log_begin first{extent->first.offset, extent->first.first_record};
      const wire::log_begin last{extent->last.offset, extent->last.first_record};
      restore_task task{&topic, at, (*logs)[at], last, {}};
      if (topic.name == default_topic && wanted.start == wanted.end) {
        // Only committed offsets and tees need it, and it may have records here.
        task.from = wanted.end;
        task.shift = wanted.start;
        plan.tasks.push_back(task);
        continue;
      }
      if (topic.name == default_topic && wanted.start != wire::log_begin{}) {
        // It always exists, so it begins at 0.
        task.shift = wanted.start;
        task.from = {byte_offset{last.offset.value + wanted.start.offset.value},
                     record_number{last.record.value + wanted.start.record.value}};
      }
      if (task.from == wire::log_begin{} && wanted.start != wire::log_begin{}) {
        plan.begins_too_early = true;
        return false;
      }
      if (has_gaps(wanted)) {
        if (task.from.record > wanted.end.record || task.from.record < wanted.start.record)
          return false;
        task.from.offset =
            (task.from.record == wanted.end.record ? wanted.end : wanted.start).offset;
      }
      if (first.offset.value + task.shift.offset.value < wanted.start.offset.value ||
          task.from.offset > wanted.end.offset)
        return false;
      plan.begun = plan.begun || first != last || task.from != wanted.start;
      if (first.record.value + task.shift.record.value >
          std::max(wanted.start.record, wanted.deleted_before.value_or(record_number{})).value)
        ++plan.begin_later;
      plan.tasks.push_back(task);
    }
    return true;
  }

  // A batch keeps its offset and is stored as a whole: the servers have to take it.
  tried<> look_at_limits() {
    std::uint32_t longest = 0;
    bool record_batches = false;
    for (const auto& plan : plans_)
      for (std::uint32_t at = 0; at < plan.saved->partitions.size(); ++at)
        for (const auto& slice : plan.saved->partitions[at].slices)
          if (!plan.there || slice.end.offset > plan.tasks[at].from.offset) {
            longest = std::max(longest, slice.longest);
            record_batches = record_batches || slice.record_batches;
          }
    if (record_batches && !admin_.offers(record_batches_feature)) {
      const auto why = lacks_record_batches(admin_.node());
      return gives_up(exit_code_of(why), to_text(why) + "; nothing was changed");
    }
    const auto taken = check_payload_limit(connection_, longest);
    return taken ? tried<>{}
                 : gives_up(exit_code_of(taken.error()),
                            to_text(taken.error()) + "; nothing was changed");
  }

  tried<> look_at_nodes() {
    wire::topic_policy needed{.replicas = 1, .mode = ack_mode::l1};
    bool begins = false;
    bool creates = false;
    bool settings = false;
    for (const auto& plan : plans_) {
      if (plan.there)
        continue;
      creates = true;
      const auto policy = policy_of(*plan.saved);
      settings = settings || !policy.settings.empty();
      needed.replicas = std::max(*needed.replicas, policy.replicas.value_or(1));
      if (policy.mode == ack_mode::l2)
        needed.mode = ack_mode::l2;
      begins = begins || std::ranges::any_of(plan.saved->partitions, [](const auto& each) {
                 return each.start != wire::log_begin{};
               });
    }
    if (!creates)
      return {};
    if (const auto fitting = options_that_fit(admin_, needed); !fitting.empty())
      return gives_up(exit_code::failed, "the saved topics need more nodes than there are here, "
                                         "and nothing was changed: restore them with " +
                                             fitting);
    const auto status = admin_.cluster_status();
    if (!status)
      return broker_trouble(status.error());
    if (settings && status->formats < runtime::kafka_level)
      return gives_up(
          exit_code::failed,
          "topics have their settings only after the upgrade of the servers is finished, "
          "and nothing was changed: lnc cluster upgrade --finish");
    if (begins && status->formats < begins_level)
      return gives_up(exit_code::failed,
                      "partitions without their first records keep their offsets only after the "
                      "upgrade of the servers is finished, and nothing was changed: lnc cluster "
                      "upgrade --finish");
    return {};
  }

  tried<> look_at_bucket() {
    for (auto& topic : state_.topics)
      if (const auto fitted = fit_to_bucket(shared_, admin_, topic.name, topic.policy); !fitted)
        return broker_trouble(fitted.error());
    return {};
  }

  tried<> look_at_formats() {
    format_need need;
    for (const auto& plan : plans_) {
      if (!plan.there)
        need.add(plan.saved->policy);
      for (const auto& partition : plan.saved->partitions) {
        if (partition.deleted_before)
          need.add_deleted_records();
        for (const auto& slice : partition.slices)
          need.add(slice);
      }
    }
    const auto met = need.check(admin_);
    return met ? tried<>{}
               : gives_up(exit_code_of(met.error()),
                          to_text(met.error()) + "; nothing was changed");
  }

  wire::topic_policy policy_of(const saved_topic& topic) const {
    auto policy = topic.policy;
    // A topic that kept everything does so here, whatever its cleanup.policy says.
    policy.compact = policy.compact.value_or(false);
    policy.partitions = static_cast<std::uint32_t>(topic.partitions.size());
    if (options_.replicas)
      policy.replicas = options_.replicas;
    if (options_.mode)
      policy.mode = wire::parse_ack_mode(*options_.mode);
    return policy;
  }

  // --- changes ---------------------------------------------------------------------------------

  // A topic with records has got its settings from the interrupted restore, or later from the user.
  [[nodiscard]] bool adopts_settings(const topic_plan& plan) const {
    return !options_.keep_settings && !plan.begun && !plan.difference.changed.empty();
  }

  // No client may read a restored record that the saved permissions deny it. The first rule ends
  // the access of all others. A DENY that may match the caller has to wait for the records.
  tried<> shut_out_clients() {
    if (state_.access.acls.empty() && state_.access.rules.empty())
      return {};
    const auto known = admin_.describe_access().value_or(wire::access_description{});
    if (known.caller.empty())
      return {};
    const auto change = [this](const wire::access_change& what) -> tried<bool> {
      const auto done = admin_.change_access(what);
      if (done || done.error().code == errc::unsupported ||
          done.error().code == errc::invalid_request) // add_rules() reports these refusals.
        return done.has_value();
      return gives_up(exit_code_of(done.error()), "permissions: " + to_text(done.error()));
    };
    if (known.authorizer.empty() && known.rules.empty() && known.acls.empty() &&
        known.file_rules.empty()) {
      const wire::rule_facts own{known.caller, "all", {"*"}};
      const auto added = change(own);
      if (!added)
        return tl::unexpected{added.error()};
      if (*added)
        own_rule_ = own;
    }
    auto denials = state_.access.acls;
    std::erase_if(denials, [own = wire::principal_of(known.caller)](const wire::acl& each) {
      return each.permission == wire::acl_permission::allow || cluster::denies_group(each) ||
             each.principal == own || each.principal == "User:*";
    });
    for (const auto batch : wire::in_batches(denials))
      if (const auto added = change(wire::added_acls{{batch.begin(), batch.end()}}); !added)
        return tl::unexpected{added.error()};
    return {};
  }

  // The rule of shut_out_clients() stays if the saved permissions have it, or if the caller would
  // be no administrator without it.
  tried<> withdraw_own_rule() {
    const auto own = std::exchange(own_rule_, std::nullopt);
    if (!own)
      return {};
    auto saved = state_.access.rules;
    if (has(saved, *own)) {
      ++rules_;
      return {};
    }
    if (!admin_.change_access(wire::withdrawn_rights{*own})) {
      shared_.notice(printable_in_line("added the rule '" + own->identity +
                                       " all *', so that you keep your own admin rights"));
      return {};
    }
    std::erase_if(saved, [&](const auto& each) { return each.identity != own->identity; });
    for (const auto& rule : saved) // The withdrawal also took these rights on `*`.
      if (const auto added = admin_.change_access(rule); !added)
        return gives_up(exit_code_of(added.error()),
                        "access rule of " + rule.identity + ": " + to_text(added.error()));
    return {};
  }

  // A client that asks for a missing topic creates it with the defaults, which would delete the
  // restored records of a compacted topic after a week.
  tried<> adopt_settings() {
    for (const auto& plan : plans_) {
      if (!adopts_settings(plan))
        continue;
      auto change = plan.difference.change;
      // A server without compaction refuses even `compact = false`, and needs no such change.
      if (!change.compact.value_or(true) && !admin_.offers(wire::compaction_feature))
        change.compact.reset();
      if (const auto changed = admin_.set_topic(plan.saved->name, change); !changed)
        return tl::unexpected{
            trouble{exit_code_of(changed.error()),
                    "topic '" + plan.saved->name + "' exists with other settings (" +
                        plan.difference.changed + "), and they could not be changed: " +
                        to_text(changed.error()) + "; --keep-settings restores into it as it is",
                    false}};
    }
    return {};
  }

  // Repeated when it is not known whether a request was executed: the topic was not there before,
  // and find_logs() looks at what it is.
  tried<> create(const saved_topic& topic) const {
    std::vector<wire::log_begin> begins;
    begins.reserve(topic.partitions.size());
    for (const auto& each : topic.partitions)
      begins.push_back(each.start);
    while (!begins.empty() && begins.back() == wire::log_begin{})
      begins.pop_back();
    admin server{connection_};
    backoff retry{connection_.retry};
    bool repeated = false;
    for (const auto until = deadline::after(connection_.request_timeout);; repeated = true) {
      const auto made = server.create_topic(topic.name, policy_of(topic), begins);
      if (made || (repeated && made.error().code == errc::topic_exists))
        return {};
      const auto wait = retry.next();
      if (exit_code_of(made.error()) != exit_code::unavailable || until.left() <= wait ||
          interrupted())
        return broker_trouble(made.error());
      std::this_thread::sleep_for(wait);
    }
  }

  tried<> create_topics() {
    std::vector<const saved_topic*> missing;
    for (const auto& plan : plans_)
      if (!plan.there)
        missing.push_back(plan.saved);
    troubles found;
    std::atomic<std::uint64_t> made{0};
    progress bar{shared_, "create topics", progress_of::things};
    in_parallel(
        missing.size(),
        [&](std::size_t at) {
          const auto done = create(*missing[at]);
          ++made;
          if (!done)
            found.add(done.error());
          return done.has_value() && !interrupted();
        },
        [&] { bar.show(made, missing.size()); });
    bar.clear();
    if (interrupted())
      return gives_up(exit_code::failed, "interrupted");
    return found.any() ? told(found) : tried<>{};
  }

  tried<> find_logs() {
    for (auto& plan : plans_) {
      if (plan.there)
        continue;
      const auto fits = look_at_logs(plan);
      if (!fits)
        return tl::unexpected{fits.error()};
      if (!*fits || plan.begun)
        return another_writer("the new topic '" + plan.saved->name + "' has other records",
                              plan.saved->name);
    }
    return {};
  }

  tried<> send_records() {
    std::vector<const restore_task*> tasks;
    std::uint64_t total = 0;
    for (const auto& plan : plans_)
      for (const auto& task : plan.tasks)
        if (task.from != task.saved().end) {
          tasks.push_back(&task);
          total += task.bytes_left();
        }
    // The largest ones first: else one of them would be sent alone at the end.
    std::ranges::stable_sort(tasks, std::greater{},
                             [](const restore_task* task) { return task->bytes_left(); });
    troubles found;
    progress bar{shared_, "restore"};
    in_parallel(
        tasks.size(),
        [&](std::size_t at) {
          const auto sent =
              partition_restorer{connection_, directory_, *tasks[at]}.send(sent_bytes_);
          if (!sent)
            found.add(sent.error());
          return sent.has_value();
        },
        [&] { bar.show(std::min<std::uint64_t>(sent_bytes_, total), total); });
    bar.clear();
    if (interrupted())
      return gives_up(exit_code::failed, "interrupted");
    return found.any() ? told(found) : tried<>{};
  }

  [[nodiscard]] std::map<std::string, const topic_plan*> plans_by_name() const {
    std::map<std::string, const topic_plan*> plans;
    for (const auto& plan : plans_)
      plans.emplace(plan.saved->name, &plan);
    return plans;
  }

  template <class Number>
  static Number less(Number from, Number shift) {
    return Number{from.value - std::min(from.value, shift.value)};
  }

  // Gives the positions of groups and tees in partitions with gaps the offsets that their records
  // have now. A position that retention had overtaken stays, so that its consumer learns of the
  // loss.
  tried<> translate_positions() {
    struct position {
      byte_offset* offset;
      std::optional<record_number>* record;
    };
    const auto plans = plans_by_name();
    std::map<const restore_task*, std::vector<position>> positions;
    for (auto& group : state_.groups)
      for (auto& each : group.positions)
        positions[&plans.at(each.topic)->tasks[each.partition]].push_back(
            {&each.offset, &each.record});
    for (auto& tee : state_.tees)
      if (const auto& tasks = plans.at(tee.topic)->tasks; tee.partition < tasks.size())
        positions[&tasks[tee.partition]].push_back({&tee.offset, nullptr});
    std::erase_if(positions, [](const auto& each) { return !has_gaps(each.first->saved()); });
    for (const auto& [task, all] : positions) {
      partition_restorer restored{connection_, directory_, *task};
      for (const auto& [offset, record] : all) {
        if (*offset < task->saved().start.offset)
          continue;
        const auto place = restored.translate(*offset, record != nullptr ? *record : std::nullopt);
        if (!place)
          return tl::unexpected{place.error()};
        *offset = byte_offset{place->offset.value + task->shift.offset.value};
        if (record != nullptr)
          *record = record_number{place->record.value + task->shift.record.value};
      }
    }
    return {};
  }

  // The first batch was sent whole, so that all offsets stay the same.
  tried<> delete_records() {
    for (const auto& plan : plans_)
      for (const auto& task : plan.tasks) {
        const auto& before = task.saved().deleted_before;
        if (!before)
          continue;
        if (const auto done = admin_.delete_records(task.log, less(*before, task.shift.record));
            !done)
          return gives_up(exit_code_of(done.error()),
                          task.place() + " still has deleted records in its first batch: " +
                              to_text(done.error()));
      }
    return {};
  }

  tried<> set_groups() {
    const auto plans = plans_by_name();
    groups coordinator{shared_.connection()};
    troubles busy;
    for (const auto& group : state_.groups) {
      bool has_members = false;
      std::map<log_id, byte_offset> reached;    // since the interrupted restore
      std::map<log_id, record_number> unplaced; // `reached` has only lower bounds for these logs.
      if (options_.resume) {
        const auto now = coordinator.describe(group.name);
        if (!now && now.error().code != errc::unknown_member)
          return gives_up(exit_code_of(now.error()),
                          "consumer group '" + group.name + "': " + to_text(now.error()));
        if (now)
          for (const auto& each : now->partitions) {
            if (each.committed)
              reached.emplace(each.log, *each.committed);
            if (each.unplaced && each.committed_record)
              unplaced.emplace(each.log, *each.committed_record);
          }
      }
      std::size_t further = 0;
      wire::set_group_offsets_request part{group.name, {}};
      const auto set = [&]() -> tried<> {
        if (part.offsets.empty())
          return {};
        const auto done = coordinator.set_offsets(part);
        const auto subject = "consumer group '" + group.name + "'";
        if (!done && done.error().code != errc::invalid_request)
          return gives_up(exit_code_of(done.error()), subject + ": " + to_text(done.error()));
        if (!done && !std::exchange(has_members, true))
          busy.add({exit_code_of(done.error()),
                    subject + " takes no offsets while it runs: stop its members, also those that "
                              "read other topics"});
        part.offsets.clear();
        return {};
      };
      for (const auto& each : group.positions) {
        const auto& task = plans.at(each.topic)->tasks[each.partition];
        if (const auto record = unplaced.find(task.log);
            record != unplaced.end() && each.record &&
            record->second > less(*each.record, task.shift.record)) {
          ++further;
          continue;
        }
        const auto there = reached.find(task.log);
        const auto saved = less(each.offset, task.shift.offset);
        if (there != reached.end() && there->second >= saved) {
          further += there->second > saved ? 1 : 0;
          continue;
        }
        wire::group_offset position;
        // The log of partition 0 has the topic's id.
        position.at = {topic_id{plans.at(each.topic)->tasks[0].log.value}, each.partition};
        position.offset = saved;
        if (each.record)
          position.record = less(*each.record, task.shift.record);
        position.metadata = each.metadata;
        part.offsets.push_back(std::move(position));
        if (part.offsets.size() == wire::group_offsets_max)
          if (auto done = set(); !done)
            return done;
      }
      if (auto done = set(); !done)
        return done;
      if (further > 0)
        shared_.notice("consumer group '" + group.name + "' keeps its committed offsets in " +
                       show_count(further, "partition") + ": they are after the saved ones");
    }
    if (const auto done = restore_group_configs(shared_, admin_, state_.groups); !done)
      return gives_up(exit_code_of(done.error()),
                      "the settings of consumer groups: " + to_text(done.error()));
    return busy.any() ? told(busy) : tried<>{};
  }

  // Without rules every authenticated client may do everything. Servers refuse a first rule that
  // would end this for the caller: such rules are set after one that keeps it an administrator.
  tried<> add_rules() {
    const auto known = admin_.describe_access().value_or(wire::access_description{});
    auto rules = state_.access.rules;
    std::erase_if(rules, [&](const auto& rule) { return has(known.rules, rule); });
    if (auto done = keep_missing_groups(); !done)
      return done;
    // The caller may be an administrator by an ACL or by a rule. So the ACLs are set before the
    // rules, and those that were refused are tried again after them.
    unset_acls_ = state_.access.acls;
    if (auto done = add_acls(); !done)
      return done;
    auto refused = set_rules(rules, known.rules.empty() && acls_ == 0);
    if (refused && rules_ > 0)
      refused = set_rules(*refused, false);
    if (!refused)
      return tl::unexpected{refused.error()};
    if (auto done = add_acls(); !done)
      return done;
    if (!unset_acls_.empty())
      shared_.notice(show_count(unset_acls_.size(), "ACL") + " could not be set: " + acl_refusal_);
    if (!refused->empty()) {
      shared_.notice("the access rules were not set, because they would remove your own admin "
                     "rights: every authenticated client may do everything until you run the "
                     "printed commands");
      refused->insert(refused->begin(),
                      {known.caller.empty() ? "token:NAME" : known.caller, "all", {"*"}});
      unset_rules_.insert(unset_rules_.begin(), refused->begin(), refused->end());
    }
    for (const auto& token : state_.access.tokens)
      if ((token.expires_s == 0 || token.expires_s > began_s_) &&
          std::ranges::find(known.tokens, token.name, &wire::token_facts::name) ==
              known.tokens.end())
        tokens_.push_back(token);
    tell_of_principals();
    return add_quotas(known).and_then([this] { return withdraw_own_rule(); });
  }

  // The choice goes before the ACLs, because a DENY for a group fixes it.
  tried<> keep_missing_groups() {
    if (std::ranges::none_of(state_.access.acls, cluster::denies_group))
      return {};
    const auto done = admin_.change_access(state_.access.missing_groups);
    if (done)
      return {};
    const auto why =
        "the saved choice for tokens without groups (auth.issuer.missing_groups) was not set: " +
        to_text(done.error());
    if (done.error().code != errc::unsupported && done.error().code != errc::invalid_request)
      return gives_up(exit_code_of(done.error()), why);
    shared_.notice(why);
    return {};
  }

  // The first ACL for a subject or group stands for all of them, because the cause is the same.
  // A backup does not record whether such ACLs counted in its cluster.
  void tell_of_principals() {
    for (const auto& each : state_.access.acls)
      if (const auto notice = notice_of_restored_principal(each); !notice.empty()) {
        if (const auto warning = warning_of_principal(admin_, each); !warning.empty())
          shared_.complain(printable_in_line("warning: " + warning));
        else
          shared_.notice(printable_in_line(notice));
        return;
      }
  }

  // ACLs on the cluster go first, since they keep the caller an administrator. Then come the other
  // denials, so that no client is allowed too much in between. A refusal leaves the rest unset.
  tried<> add_acls() {
    std::ranges::stable_sort(unset_acls_, {}, [](const wire::acl& each) {
      const bool allows = each.permission == wire::acl_permission::allow;
      return each.resource == wire::acl_resource::cluster ? int{!allows} : 2 + int{allows};
    });
    std::size_t set = 0;
    for (const auto batch : wire::in_batches(unset_acls_)) {
      const auto added = admin_.change_access(wire::added_acls{{batch.begin(), batch.end()}});
      if (!added && added.error().code != errc::unsupported &&
          added.error().code != errc::invalid_request)
        return gives_up(exit_code_of(added.error()), "ACLs: " + to_text(added.error()));
      if (!added) {
        acl_refusal_ = to_text(added.error());
        break;
      }
      set += batch.size();
    }
    acls_ += set;
    unset_acls_.erase(unset_acls_.begin(), unset_acls_.begin() + static_cast<std::ptrdiff_t>(set));
    return {};
  }

  tried<> add_quotas(const wire::access_description& known) {
    for (const auto& quota : state_.access.quotas) {
      if (std::ranges::find(known.quotas, quota.identity, &wire::quota_facts::identity) !=
          known.quotas.end())
        continue;
      const auto added = admin_.change_access(quota);
      if (!added && added.error().code == errc::unsupported)
        unset_quotas_.push_back(quota); // authentication is disabled here
      else if (!added)
        return gives_up(exit_code_of(added.error()),
                        "quota of " + quota.identity + ": " + to_text(added.error()));
    }
    return {};
  }

  // Returns those that are refused before there is a `first` one.
  tried<std::vector<wire::rule_facts>> set_rules(const std::vector<wire::rule_facts>& rules,
                                                 bool first) {
    std::vector<wire::rule_facts> refused;
    for (const auto& rule : rules) {
      const auto added = admin_.change_access(wire::access_change{rule});
      if (added)
        ++rules_;
      else if (added.error().code == errc::unsupported)
        unset_rules_.push_back(rule); // authentication is disabled here
      else if (added.error().code == errc::invalid_request && first && rules_ == 0)
        refused.push_back(rule);
      else
        return gives_up(exit_code_of(added.error()),
                        "access rule of " + rule.identity + ": " + to_text(added.error()));
    }
    return refused;
  }

  // --- results ---------------------------------------------------------------------------------

  // What only an operator can do: the secrets of tokens are in no backup, and a tee would send its
  // records a second time.
  std::vector<std::string> commands_left() const {
    std::vector<std::string> commands;
    commands.reserve(tokens_.size() + unset_rules_.size() + state_.tees.size());
    for (const auto& rule : unset_rules_) // first: without rules a new token may do everything
      commands.push_back(runtime::lnc_command("acl allow " + runtime::shell_word(rule.identity) +
                                                  " " + rule.rights,
                                              joined(rule.topics, ","), "--cluster"));
    for (const auto& acl : unset_acls_)
      commands.push_back("lnc acl add " + cluster::acl_arguments(acl, "--cluster"));
    const auto lifetime = [this](const wire::token_facts& token) {
      return token.expires_s == 0
                 ? std::string{}
                 : " --expires " + std::to_string(token.expires_s - began_s_) + 's';
    };
    for (const auto& each : tokens_)
      commands.push_back(
          each.password_256 != 0 || each.password_512 != 0
              ? runtime::lnc_command("user set", each.name)
              : runtime::lnc_command("token create", each.name, "--cluster" + lifetime(each)));
    for (const auto& quota : unset_quotas_)
      commands.push_back(
          "lnc quota set " + runtime::shell_word(quota.identity) +
          (quota.ingest ? " --ingest " + std::to_string(*quota.ingest) : std::string{}) +
          (quota.fetch ? " --fetch " + std::to_string(*quota.fetch) : std::string{}));
    const auto plans = plans_by_name();
    for (const auto& tee : state_.tees) {
      const auto& tasks = plans.at(tee.topic)->tasks; // empty if a dry run left the topic out
      const auto offset = tee.partition < tasks.size()
                              ? less(tee.offset, tasks[tee.partition].shift.offset)
                              : tee.offset;
      auto command = "--partition " + std::to_string(tee.partition) + " " +
                     runtime::lnc_option("--to", tee.to) + " --offset " +
                     std::to_string(offset.value);
      if (!tee.key_prefix.empty())
        command += " " + runtime::lnc_option("--filter", tee.key_prefix);
      if (tee.sample != wire::tee_sample_all)
        command +=
            " --sample " + std::to_string(static_cast<double>(tee.sample) / wire::tee_sample_all);
      commands.push_back(runtime::lnc_command("tee create", tee.topic, command));
    }
    for (const auto& tee : tees_to_rewind_)
      commands.push_back("lnc tee rewind " + std::to_string(tee.id) + " --to " +
                         std::to_string(tee.offset.value));
    for (auto& each : commands)
      if (!runtime::safe_to_paste(each))
        each = "# One command is left out, because a name in it is not safe to paste.";
    return commands;
  }

  void tell_of_settings(const topic_plan& plan) const {
    const auto topic = "topic '" + plan.saved->name + "' ";
    const bool adopts = adopts_settings(plan);
    if (adopts)
      shared_.notice(topic + "exists without records, and " +
                     (options_.dry_run ? "would get" : "gets") +
                     " the saved settings where it differs: " + plan.difference.changed);
    if (const auto kept = adopts ? plan.difference.kept : plan.difference.all(); !kept.empty())
      shared_.notice(topic + "keeps other settings than the saved ones: " + kept);
    if (!plan.other_guarantees.empty())
      shared_.notice(topic +
                     "keeps other guarantees than the saved ones: " + plan.other_guarantees);
    if (plan.begin_later > 0)
      shared_.notice(topic + "lacks the oldest saved records of " +
                     show_count(plan.begin_later, "partition") +
                     ", because their logs begin later. Only a new topic can take these records");
  }

  exit_code tell() {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    for (const auto& plan : plans_) {
      std::uint64_t topic_records = 0;
      std::uint64_t topic_bytes = 0;
      for (const auto& each : plan.saved->partitions) {
        topic_records += records_of(each);
        topic_bytes += bytes_of(each);
      }
      tell_of_settings(plan);
      records += topic_records;
      bytes += topic_bytes;
      if (std::ranges::any_of(
              plan.tasks, [](const restore_task& task) { return task.shift != wire::log_begin{}; }))
        shared_.notice("the default topic begins at offset 0 again; committed offsets were moved "
                       "with its records");
      if (shared_.json)
        shared_.io.out.put(json{{"topic", plan.saved->name},
                                {"partitions", plan.saved->partitions.size()},
                                {"records", topic_records},
                                {"bytes", topic_bytes},
                                {"exists", plan.there}}
                               .dump() +
                           "\n");
      else if (options_.dry_run)
        shared_.io.out.put(plan.saved->name + ": " +
                           show_count(plan.saved->partitions.size(), "partition") + ", " +
                           show_count(topic_records, "record") + ", " + show_bytes(topic_bytes) +
                           (plan.there ? ", exists" : "") + "\n");
    }
    const auto left = commands_left();
    const auto missed = passed_over_in(state_);
    complain_of(shared_, missed);
    const auto doubts = doubts_in(state_);
    if (doubts.count > 0)
      shared_.complain(doubts.complaint + "; 'lnc backup --list' shows the other states");
    const bool incomplete = !missed.empty() || doubts.count > 0;
    const auto end = options_.strict && incomplete ? exit_code::incomplete : exit_code::done;
    if (shared_.json) {
      shared_.io.out.put(json{{"state", show_time(state_.time_s)},
                              {"topics", plans_.size()},
                              {"groups", state_.groups.size()},
                              {"rules", options_.dry_run ? state_.access.rules.size() : rules_},
                              {"acls", options_.dry_run ? state_.access.acls.size() : acls_},
                              {"records", records},
                              {"bytes", bytes},
                              {"sent_bytes", sent_bytes_.load()},
                              {"dry_run", options_.dry_run},
                              {"commands_left", left},
                              {"passed_over", json_of<json>(missed)},
                              {"transactions_in_doubt", doubts.count}}
                             .dump() +
                         "\n");
      return end;
    }
    shared_.io.out.put((options_.dry_run ? "would restore " : "restored ") +
                       show_time(state_.time_s) + ": " + show_count(plans_.size(), "topic") + ", " +
                       show_count(state_.groups.size(), "consumer group") + ", " +
                       show_count(records, "record") + ", " + show_bytes(bytes) + "\n");
    if (!left.empty())
      shared_.io.out.put("run these commands yourself, where you still need them:\n");
    for (const auto& command : left)
      shared_.io.out.put("  " + printable(command) + "\n");
    return end;
  }

  context& shared_;
  const restore_options& options_;
  admin admin_;
  const connection_options connection_ = shared_.connection();
  backup_directory directory_;
  backup_state state_;
  std::vector<topic_plan> plans_;
  std::vector<wire::tee_info> tees_to_rewind_;
  std::atomic<std::uint64_t> sent_bytes_{0};
  const std::uint64_t began_s_ = runtime::real_clock{}.wall_ns() / s_in_ns;
  std::optional<wire::rule_facts> own_rule_; ///< The restore has added it for the caller.
  std::size_t rules_ = 0;
  std::vector<wire::rule_facts> unset_rules_;
  std::size_t acls_ = 0;
  std::vector<wire::acl> unset_acls_;
  std::string acl_refusal_;
  std::vector<wire::quota_facts> unset_quotas_;
  std::vector<wire::token_facts> tokens_;
};

} // namespace

void add_restore(CLI::App& app, context& shared) {
  auto* command =
      app.add_subcommand("restore", "restore topics, committed offsets and ACLs from a backup");
  auto options = std::make_shared<restore_options>();
  command->add_option("directory", options->directory, "directory that 'lnc backup' has written")
      ->required();
  auto* topics = command
                     ->add_option("-t,--topic", options->topics,
                                  "restore only this topic; may be given several times")
                     ->allow_extra_args(false)
                     ->check(names_a_topic());
  command
      ->add_option("--except", options->except,
                   "do not restore this topic; may be given several times")
      ->allow_extra_args(false)
      ->check(names_a_topic())
      ->excludes(topics);
  command
      ->add_option("--at", options->at,
                   "restore the newest state that is not newer than this; default: the last one")
      ->type_name("TIME")
      ->check(is_time());
  command
      ->add_option("--replicas", options->replicas,
                   "replicas of each partition of the new topics; default: as saved")
      ->check(CLI::Range(1U, wire::topic_replicas_max));
  command
      ->add_option("--mode", options->mode,
                   "acknowledgement mode of the new topics; default: as saved")
      ->check(CLI::IsMember({"L1", "L2"}, CLI::ignore_case));
  command->add_flag("--keep-settings", options->keep_settings,
                    "do not give the saved settings to empty topics that exist");
  command->add_flag("--resume", options->resume, "complete a restore that was interrupted");
  command->add_flag("--dry-run", options->dry_run, "show what would be restored, change nothing");
  command->add_flag("--no-verify", options->no_verify,
                    "do not read all files before the restore begins");
  command->add_flag("--strict", options->strict,
                    "end with exit code 6 if retention removed records before a backup saved them, "
                    "or if a committed transaction may be missing");
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return restore_command{shared, *options}.run(); };
  });
}

} // namespace lance::client::cli
