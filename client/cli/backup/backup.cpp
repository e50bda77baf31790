// `lnc backup`: a whole broker or cluster into a directory, as it is when the command begins. Each
// run adds what is new (partition_saver.hpp) and then a state that names everything
// (backup_state.hpp).
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/groups.hpp"
#include "client/admin/many_questions.hpp"
#include "client/admin/retention.hpp"
#include "client/cli/backup/backup_directory.hpp"
#include "client/cli/backup/backup_look.hpp"
#include "client/cli/backup/backup_plan.hpp"
#include "client/cli/backup/commit_watch.hpp"
#include "client/cli/backup/group_configs.hpp"
#include "client/cli/backup/log_ends.hpp"
#include "client/cli/backup/parallel.hpp"
#include "client/cli/backup/partition_saver.hpp"
#include "client/cli/backup/troubles.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/progress.hpp"
#include "client/cli/servers/compaction_look.hpp"
#include "client/consumer/committed_place.hpp"
#include "runtime/clock.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;

struct backup_options {
  std::string directory;
  std::vector<std::string> except;
  std::optional<std::size_t> keep;
  bool list = false;
  bool verify = false;
  bool strict = false;
};

class backup_command {
 public:
  backup_command(context& shared, const backup_options& options)
      : shared_(shared), options_(options), admin_(shared.connection()),
        commits_(shared.connection()) {}

  exit_code run() {
    watch_for_interrupts();
    auto opened = backup_directory::open(options_.directory, backup_directory::use::write);
    if (!opened)
      return end_with(opened.error());
    directory_ = std::move(*opened);
    for (const auto step : {&backup_command::find_previous, &backup_command::look_at_cluster,
                            &backup_command::wait_for_commits, &backup_command::look_at_groups,
                            &backup_command::wait_for_commits, &backup_command::look_at_topics,
                            &backup_command::find_earlier, &backup_command::look_at_compaction,
                            &backup_command::look_at_ends, &backup_command::place_offsets,
                            &backup_command::begin_with_batches, &backup_command::find_unchanged})
      if (const auto done = (this->*step)(); !done)
        return end_with(done.error());
    if (const auto end = save_partitions(); end != exit_code::done)
      return end;
    const auto missed = find_missed();
    note_doubts();
    add_groups();
    auto kept = directory_.keep_state(std::move(state_), runtime::real_clock{}.wall_ns() / s_in_ns);
    if (!kept)
      return end_with(kept.error());
    state_ = std::move(*kept);
    std::size_t dropped = 0;
    if (options_.keep) {
      const auto done = directory_.drop_older(*options_.keep);
      if (!done)
        return end_with(done.error());
      dropped = *done;
    }
    complain_of(shared_, missed);
    const auto doubts = doubts_in(state_);
    if (doubts.count > 0)
      shared_.complain(doubts.complaint + "; see 'lnc transaction list', and run the backup again");
    if (last_time_s_ > state_.time_s)
      shared_.notice("the state before this one is dated " + show_time(last_time_s_) +
                     ", after this machine's clock: check the clocks of the machines that make "
                     "this backup (docs: Backup and restore)");
    for (const auto& kind : hidden_)
      shared_.complain(printable_in_line("warning: the backup lacks the " + kind +
                                         " that your user may not see"));
    tell(dropped, missed, doubts.count);
    const bool incomplete = !missed.empty() || doubts.count > 0 || !hidden_.empty();
    return options_.strict && incomplete ? exit_code::incomplete : exit_code::done;
  }

 private:
  exit_code end_with(const trouble& why) const {
    shared_.complain(why.what);
    return why.end;
  }

  // The newest state that can be read: its files need not be saved again.
  tried<> find_previous() {
    const auto times = directory_.states();
    if (!times)
      return tl::unexpected{times.error()};
    if (!times->empty())
      last_time_s_ = times->back();
    for (auto at = times->rbegin(); at != times->rend(); ++at) {
      auto state = directory_.read_state(*at);
      if (state) {
        previous_ = std::move(*state);
        return {};
      }
      if (state.error().end != exit_code::damaged)
        return tl::unexpected{state.error()};
      shared_.complain(state.error().what);
    }
    return {};
  }

  // What earlier states say of topics that the newest one lacks: it was made with --except.
  tried<> find_earlier() {
    for (auto& topic : previous_.topics) {
      known_names_.insert(topic.name);
      known_.emplace(topic.id, std::move(topic));
    }
    std::set<topic_id> wanted;
    for (const auto& topic : state_.topics)
      for (std::uint32_t at = 0; at < topic.partitions.size() && !known_.contains(topic.id); ++at) {
        const auto files = directory_.slices_of(topic, at);
        if (!files)
          return tl::unexpected{files.error()};
        if (!files->empty())
          wanted.insert(topic.id);
      }
    const auto times = directory_.states();
    if (!times)
      return tl::unexpected{times.error()};
    for (auto at = times->rbegin(); at != times->rend() && !wanted.empty(); ++at)
      if (auto state = directory_.read_state(*at))
        for (auto& topic : state->topics)
          if (wanted.erase(topic.id) > 0)
            known_.emplace(topic.id, std::move(topic));
    return {};
  }

  // The same topic, not another one of its name or number. Null: no state has it.
  [[nodiscard]] const saved_partition* known(const saved_topic& topic,
                                             std::uint32_t partition) const {
    const auto before = known_.find(topic.id);
    return before != known_.end() && before->second.created_at == topic.created_at &&
                   partition < before->second.partitions.size()
               ? &before->second.partitions[partition]
               : nullptr;
  }

  // Returns true if a partition of the topic that no state has was added since the last backup, and
  // so began at offset 0. A topic that replaces a saved one may be a restore, which begins later.
  [[nodiscard]] bool starts_at_zero(const saved_topic& topic) const {
    return known(topic, 0) != nullptr ||
           (previous_.time_s != 0 && topic.created_at >= previous_.time_s &&
            !known_names_.contains(topic.name));
  }

  tried<> look_at_cluster() {
    const auto told = admin_.hello();
    if (!told)
      return broker_trouble(told.error());
    state_.cluster = told->cluster;
    // Transactions came with the same format level as compaction.
    has_transactions_ =
        std::ranges::find(told->features, wire::compaction_feature) != told->features.end();
    if (!previous_.cluster.empty() && !told->cluster.empty() && previous_.cluster != told->cluster)
      return gives_up(exit_code::failed, directory_.path() +
                                             " has the backup of another cluster (" +
                                             previous_.cluster + "; this is " + told->cluster +
                                             "): use a directory for each cluster");
    const auto access = admin_.describe_access();
    if (access)
      state_.access = *access;
    else if (access.error().code == errc::not_authorized)
      return gives_up(exit_code::refused, to_text(access.error()) +
                                              "; a backup needs the rights consume and admin on "
                                              "all topics: lnc acl allow IDENTITY consume,admin "
                                              "'*' --cluster");
    else if (!knows_no_such(access.error()))
      return broker_trouble(access.error());
    if (access) {
      auto acls = admin_.describe_acls();
      if (!acls)
        return broker_trouble(acls.error());
      state_.access.acls = *std::move(acls);
      hidden_ = std::exchange(state_.access.hidden, {});
    }
    const auto tees = admin_.list_tees();
    if (tees)
      state_.tees = tees->tees;
    else if (!knows_no_such(tees.error()))
      return broker_trouble(tees.error());
    return {};
  }
  // An older server, which has none of them.
  static bool knows_no_such(const failure& why) {
    return why.code == errc::unsupported || why.code == errc::invalid_request;
  }

  // Before the ends of partitions: so no committed offset lies behind what is saved.
  tried<> look_at_groups() {
    groups coordinator{shared_.connection()};
    const auto all = coordinator.list();
    if (!all)
      return broker_trouble(all.error());
    for (const auto& group : *all) {
      auto told = coordinator.describe(group.name);
      if (told)
        groups_.push_back(std::move(*told));
      else if (told.error().code != errc::unknown_member) // deleted meanwhile
        return broker_trouble(told.error());
    }
    auto configured = describe_configured_names(shared_, admin_, *all);
    if (!configured)
      return broker_trouble(configured.error());
    std::ranges::move(*configured, std::back_inserter(groups_));
    return {};
  }

  // The step runs before the groups are read, so that they have the offsets of each acknowledged
  // commit. It runs again afterwards, so that the partitions have the records of these offsets.
  tried<> wait_for_commits() {
    if (!has_transactions_)
      return {};
    if (const auto waited = commits_.wait_for_markers(); !waited)
      return broker_trouble(waited.error());
    return {};
  }

  // The list leaves out the topics that the user may not see. If a state lacked a saved topic for
  // that reason, --keep would remove the topic's files.
  tried<> require_saved_topics(const std::vector<wire::topic_info>& listed) {
    std::set<std::string_view> expected{options_.except.begin(), options_.except.end()};
    for (const auto& topic : listed)
      expected.insert(topic.name);
    troubles refused;
    for (const auto& topic : previous_.topics) {
      if (expected.contains(topic.name))
        continue;
      const auto told = admin_.describe_topic(topic.name);
      if (!told && told.error().code != errc::topic_not_found)
        refused.add({exit_code_of(told.error()), to_text(told.error())});
    }
    if (refused.any())
      return gives_up(refused.tell(shared_),
                      "no backup was made, because it would lack topics of the last one: get the "
                      "permissions back, or leave them out with --except");
    return {};
  }

  tried<> look_at_topics() {
    auto listed = admin_.list_topics();
    if (!listed)
      return broker_trouble(listed.error());
    wire::topic_info unnamed;
    unnamed.name = default_topic;
    listed->insert(listed->begin(), unnamed);
    const bool hides_topics = std::ranges::contains(hidden_, "topics");
    if (auto seen = hides_topics ? require_saved_topics(*listed) : tried<>{}; !seen)
      return seen;
    for (const auto& name : options_.except)
      if (std::erase_if(*listed, [&](const auto& topic) { return topic.name == name; }) == 0 &&
          !hides_topics)
        shared_.notice("--except: there is no topic '" + name + "'");
    std::vector<std::optional<wire::topic_description>> told(listed->size());
    troubles refused;
    const auto asked = ask_all(
        shared_.connection(), listed->size(), wire::command::describe_topic,
        wire::command::topic_response,
        [&](std::size_t at) {
          const auto text = wire::encode(wire::describe_topic_request{{}, (*listed)[at].id, false});
          const auto bytes = as_bytes(text);
          return std::vector<std::byte>{bytes.begin(), bytes.end()};
        },
        [&](std::size_t at, const outcome<byte_view>& answer) {
          auto decoded = answer ? wire::decode_topic_description(*answer)
                                : result<wire::topic_description>{fail(errc::bad_frame)};
          if (const auto shown = decoded ? require_settings(decoded->topic) : outcome<>{}; !shown)
            return refused.add({exit_code_of(shown.error()), to_text(shown.error())});
          if (decoded)
            return void(told[at] = std::move(*decoded));
          if (!answer && answer.error().code == errc::topic_not_found)
            return; // deleted meanwhile
          auto why = answer ? failure{errc::bad_frame, false, {}, {}, "unreadable answer"}
                            : answer.error();
          why.topic = (*listed)[at].name;
          refused.add({exit_code_of(why), to_text(why)});
        },
        interrupted);
    if (!asked)
      return broker_trouble(asked.error());
    if (refused.any())
      return gives_up(refused.tell(shared_), "no backup was made");
    for (auto& each : told)
      if (each)
        add_topic(*each);
    return {};
  }

  // The offsets of a compacted partition do not tell its size, but its leader does.
  tried<> look_at_compaction() {
    leader_compactions leaders{shared_.connection()};
    wire::topic_description described;
    for (auto& each : logs_) {
      const auto& topic = state_.topics[each.topic];
      if (!topic.policy.compact.value_or(false) || known(topic, each.partition) == nullptr)
        continue;
      if (described.topic.name != topic.name) {
        auto told = admin_.describe_topic(topic.name);
        if (!told && told.error().code == errc::topic_not_found)
          continue;
        if (!told)
          return broker_trouble(told.error());
        described = std::move(*told);
        leaders.complete(described);
      }
      if (each.partition < described.partitions.size())
        each.compaction = described.partitions[each.partition].compaction;
    }
    return {};
  }

  void add_topic(const wire::topic_description& told) {
    auto& topic = state_.topics.emplace_back();
    topic.id = told.topic.id;
    topic.name = told.topic.name;
    topic.created_at = told.topic.created_at;
    topic.policy = told.topic.policy;
    topic.partitions.resize(told.partitions.size());
    for (const auto& each : told.partitions)
      logs_.push_back({state_.topics.size() - 1, each.partition, each.log});
  }

  tried<> look_at_ends() {
    std::vector<log_id> asked;
    asked.reserve(logs_.size());
    for (const auto& each : logs_)
      asked.push_back(each.log);
    for (auto at = std::size_t{0}; at < logs_.size(); ++at)
      if (logs_[at].partition >= state_.topics[logs_[at].topic].partitions.size())
        return gives_up(exit_code::failed, "the server named an impossible partition");
    // The stable ends are read last. One that still lies before the committed end therefore shows
    // an open transaction, and not just records that have arrived in between.
    outcome<std::vector<outcome<admin::extent>>> committed;
    if (has_transactions_)
      committed = ends_of(admin_, asked, wire::isolation::uncommitted);
    if (!committed)
      return broker_trouble(committed.error());
    const auto told = ends_of(admin_, asked);
    if (!told)
      return broker_trouble(told.error());
    troubles refused;
    for (std::size_t at = 0; at < logs_.size(); ++at) {
      auto& partition = state_.topics[logs_[at].topic].partitions[logs_[at].partition];
      const auto& whole = has_transactions_ ? (*committed)[at] : (*told)[at];
      const auto& extent = whole ? (*told)[at] : whole;
      if (extent) {
        partition.start = {extent->first.offset, extent->first.first_record};
        partition.end = {extent->last.offset, extent->last.first_record};
        logs_[at].told = partition.start;
        if (whole->last.offset > partition.end.offset) {
          logs_[at].stable_end = partition.end;
          partition.end = {whole->last.offset, whole->last.first_record};
        }
      } else if (extent.error().code == errc::topic_not_found) {
        gone_.insert(logs_[at].topic);
      } else {
        auto why = extent.error();
        why.topic = state_.topics[logs_[at].topic].name + "/" + std::to_string(logs_[at].partition);
        refused.add({exit_code_of(why), to_text(why)});
      }
    }
    if (refused.any())
      return gives_up(refused.tell(shared_), "no backup was made");
    return {};
  }

  // A leader that did not answer a group's coordinator has told its end by now. So it can also tell
  // the places for which the description has only lower bounds.
  tried<> place_offsets() {
    std::map<log_id, const log_of_topic*> logs;
    for (const auto& each : logs_)
      logs.emplace(each.log, &each);
    for (auto& group : groups_)
      for (auto& one : group.partitions) {
        const auto log = logs.find(one.log);
        if (!one.unplaced || log == logs.end() || gone_.contains(log->second->topic))
          continue;
        const auto& saved = state_.topics[log->second->topic].partitions[log->second->partition];
        const auto place = committed_place(
            admin_, one,
            {{saved.start.offset, saved.start.record, 0}, {saved.end.offset, saved.end.record, 0}});
        if (!place && place.error().code != errc::topic_not_found)
          return broker_trouble(place.error());
        if (!place) {
          gone_.insert(log->second->topic);
          continue;
        }
        one.committed = *place;
        if (one.committed_record > saved.end.record)
          one.committed_record = saved.end.record;
      }
    return {};
  }

  // Files have whole batches, and a log may begin with a record inside of one: those before it are
  // deleted, and the state says so.
  tried<> begin_with_batches() {
    std::vector<saved_partition*> partitions;
    std::vector<log_of_topic*> logs;
    for (auto& each : logs_)
      if (auto& partition = state_.topics[each.topic].partitions[each.partition];
          partition.start.record > record_number{} &&
          partition.start.offset < partition.end.offset) {
        partitions.push_back(&partition);
        logs.push_back(&each);
      }
    const auto asked = ask_all(
        shared_.connection(), logs.size(), wire::command::offset_lookup,
        wire::command::offset_reply,
        [&](std::size_t at) {
          const auto bytes = wire::encode(
              wire::offset_lookup_request{logs[at]->log, wire::lookup_kind::record,
                                          partitions[at]->start.record.value, has_transactions_});
          return std::vector<std::byte>{bytes.begin(), bytes.end()};
        },
        [&](std::size_t at, const outcome<byte_view>& answer) {
          const auto batch = answer ? wire::decode_offset_reply(*answer)
                                    : result<wire::offset_lookup_reply>{fail(errc::bad_frame)};
          auto& start = partitions[at]->start;
          if (batch && batch->offset == start.offset && batch->first_record < start.record) {
            partitions[at]->deleted_before = start.record;
            start.record = batch->first_record;
          }
          logs[at]->starts_in_gap = batch && batch->first_record > start.record;
          if (auto& stable = logs[at]->stable_end; stable && stable->offset <= start.offset)
            stable = start;
        },
        interrupted);
    return asked ? tried<>{} : broker_trouble(asked.error());
  }

  // Most partitions of most backups: they cost a look at the last batch, which shows that the log
  // was not cut and filled again.
  tried<> find_unchanged() {
    std::vector<partition_task> same;
    for (const auto& each : logs_) {
      auto& topic = state_.topics[each.topic];
      auto& partition = topic.partitions[each.partition];
      if (partition.start == partition.end || gone_.contains(each.topic))
        continue;
      partition_task task{&topic, each.partition, each.log, partition, each.starts_in_gap};
      task.stable_end = each.stable_end;
      if (const auto* before = known(topic, each.partition))
        task.to.slices = before->slices;
      auto useful = still_useful(task.to.slices, partition.start, partition.end);
      task.from_start = each.compaction && outgrows(useful, *each.compaction);
      const bool all = !task.from_start && !useful.empty() && task.may_begin_with(useful.front()) &&
                       useful.back().end == partition.end &&
                       std::ranges::all_of(useful, [&](const saved_slice& slice) {
                         return directory_.has(topic, each.partition, slice);
                       });
      if (all)
        task.to.slices = std::move(useful);
      (all ? same : tasks_).push_back(std::move(task));
    }
    const auto last_of = [&](std::size_t at) { return same[at].to.slices.back().last.entry; };
    const auto asked = ask_all(
        shared_.connection(), same.size(), wire::command::offset_lookup,
        wire::command::offset_reply,
        [&](std::size_t at) {
          const auto bytes = wire::encode(wire::offset_lookup_request{
              same[at].log, wire::lookup_kind::record, last_of(at).first_record.value});
          return std::vector<std::byte>{bytes.begin(), bytes.end()};
        },
        [&](std::size_t at, const outcome<byte_view>& answer) {
          const auto place = answer ? wire::decode_offset_reply(*answer)
                                    : result<wire::offset_lookup_reply>{fail(errc::bad_frame)};
          const auto last = last_of(at);
          auto& task = same[at];
          if (place && place->offset == last.offset && place->first_record == last.first_record &&
              place->time_ns == last.time_ns)
            state_.topics[topic_of(task)].partitions[task.partition] = task.to;
          else
            tasks_.push_back(std::move(task)); // looks at the batch itself
        },
        interrupted);
    if (!asked)
      return broker_trouble(asked.error());
    return {};
  }

  [[nodiscard]] std::size_t topic_of(const partition_task& task) const {
    return static_cast<std::size_t>(task.topic - state_.topics.data());
  }

  exit_code save_partitions() {
    std::uint64_t total = 0;
    for (const auto& task : tasks_) {
      const auto known = task.to.slices.empty() ? task.to.start : task.to.slices.back().end;
      total += task.to.end.offset.value - std::min(known.offset, task.to.end.offset).value;
    }
    troubles found;
    std::vector<std::string> damaged;
    std::mutex guard;
    progress bar{shared_, "backup"};
    in_parallel(
        tasks_.size(),
        [&](std::size_t at) {
          const auto& task = tasks_[at];
          partition_saver saver{shared_.connection(), directory_, task, amounts_};
          auto saved = saver.save();
          const std::lock_guard lock{guard};
          if (!saver.damaged().empty())
            damaged.push_back(saver.damaged());
          const auto topic = topic_of(task);
          if (saved) {
            auto& partition = state_.topics[topic].partitions[task.partition];
            partition = std::move(*saved);
            for (const auto producer : saver.open_producers())
              open_transactions_.emplace(producer, &partition);
            return true;
          }
          if (saver.topic_gone()) {
            gone_.insert(topic);
            return true;
          }
          // Others may be missing as well: they are all named. Without a server or a disk nothing
          // else will do.
          const auto end = saved.error().end;
          found.add(std::move(saved.error()));
          return end == exit_code::refused || end == exit_code::damaged;
        },
        [&] { bar.show(std::min<std::uint64_t>(amounts_.bytes, total), total); });
    bar.clear();
    for (const auto& what : damaged)
      shared_.complain(what + (found.any()
                                   ? "; this run could not replace it"
                                   : "; its records were saved again for the new state, but "
                                     "earlier states still need this file"));
    if (interrupted()) {
      shared_.complain("interrupted: no new state was added; the next run continues with the files "
                       "that are complete");
      return exit_code::failed;
    }
    if (!found.any())
      return exit_code::done;
    const auto end = found.tell(shared_);
    shared_.complain("no new state was added; the next run continues with the files that are "
                     "complete");
    return end;
  }

  // The state says it as long as nothing else lies between it and the records that are saved.
  std::vector<passed_over> find_missed() {
    backup_state fresh;
    for (const auto& topic : state_.topics) {
      auto& row = fresh.topics.emplace_back();
      row.name = topic.name;
      row.partitions.resize(topic.partitions.size());
    }
    for (const auto& each : logs_) {
      const auto& topic = state_.topics[each.topic];
      auto& now = state_.topics[each.topic].partitions[each.partition];
      const auto* before = known(topic, each.partition);
      if (gone_.contains(each.topic))
        continue;
      now.missed_from =
          missed_from(before, starts_at_zero(topic) ? wire::log_begin{} : each.told, now);
      fresh.topics[each.topic].partitions[each.partition] = now;
      if (!now.missed_from && before != nullptr && before->start == now.start)
        now.missed_from = before->missed_from;
    }
    return passed_over_in(fresh);
  }

  // The state names each transaction that it leaves out, and that may have been committed.
  void note_doubts() {
    std::set<std::int64_t> producers;
    for (const auto& each : open_transactions_)
      producers.insert(each.first);
    const auto doubtful = commits_.doubtful(std::move(producers));
    for (const auto& [producer, partition] : open_transactions_)
      if (doubtful.contains(producer))
        partition->in_doubt.push_back(static_cast<std::uint64_t>(producer));
  }

  // Positions in topics that are in the state.
  void add_groups() {
    std::map<log_id, const log_of_topic*> logs;
    for (const auto& each : logs_)
      if (!gone_.contains(each.topic))
        logs.emplace(each.log, &each);
    for (const auto& group : groups_) {
      auto& to = state_.groups.emplace_back();
      to.name = group.name;
      to.config = {group.consumer_session_timeout_ms, group.consumer_heartbeat_interval_ms};
      for (const auto& one : group.partitions) {
        const auto log = logs.find(one.log);
        if (!one.committed || log == logs.end())
          continue;
        const auto& topic = state_.topics[log->second->topic];
        const auto& end = topic.partitions[log->second->partition].end;
        saved_position position{topic.name, log->second->partition, *one.committed,
                                one.committed_record, one.metadata};
        // After a loss the log may have been cut, or end with a gap.
        if (position.offset > end.offset || position.record > end.record) {
          position.offset = end.offset;
          position.record = end.record;
        }
        to.positions.push_back(std::move(position));
      }
    }
    for (auto at = gone_.rbegin(); at != gone_.rend(); ++at) {
      shared_.notice("topic '" + state_.topics[*at].name + "' was deleted during the backup");
      state_.topics.erase(state_.topics.begin() + static_cast<std::ptrdiff_t>(*at));
    }
  }

  void tell(std::size_t dropped, const std::vector<passed_over>& missed, std::size_t in_doubt) {
    std::size_t partitions = 0;
    for (const auto& topic : state_.topics)
      partitions += topic.partitions.size();
    const json told{{"directory", directory_.path()},
                    {"state", show_time(state_.time_s)},
                    {"topics", state_.topics.size()},
                    {"partitions", partitions},
                    {"groups", state_.groups.size()},
                    {"new_files", amounts_.files.load()},
                    {"new_records", amounts_.records.load()},
                    {"new_bytes", amounts_.bytes.load()},
                    {"removed_states", dropped},
                    {"passed_over", json_of<json>(missed)},
                    {"transactions_in_doubt", in_doubt},
                    {"hidden", hidden_}};
    shared_.answer(told, "saved " + show_time(state_.time_s) + ": " +
                             show_count(state_.topics.size(), "topic") + ", " +
                             show_count(state_.groups.size(), "consumer group") +
                             "; new: " + show_count(amounts_.records.load(), "record") + ", " +
                             show_bytes(amounts_.bytes));
  }

  struct log_of_topic {
    std::size_t topic = 0; ///< in state_.topics
    std::uint32_t partition = 0;
    log_id log{};
    std::optional<wire::compaction_status> compaction{};
    wire::log_begin told{}; ///< where it started when the run began
    bool starts_in_gap = false;
    std::optional<wire::log_begin> stable_end{}; ///< See partition_task.
  };

  context& shared_;
  const backup_options& options_;
  admin admin_;
  commit_watch commits_;
  bool has_transactions_ = false;
  std::vector<std::string> hidden_; ///< The user may not see all "topics", or the "quotas".
  /// The state leaves out an open transaction of each of these producers, in these partitions. The
  /// pointers are valid until add_groups() removes the deleted topics.
  std::multimap<std::int64_t, saved_partition*> open_transactions_;
  backup_directory directory_;
  backup_state previous_;
  std::set<std::string> known_names_;     ///< The topics of `previous_`.
  std::map<topic_id, saved_topic> known_; ///< as the newest state has them that has them
  backup_state state_;
  std::uint64_t last_time_s_ = 0;
  std::vector<wire::group_description> groups_;
  std::vector<log_of_topic> logs_;
  std::set<std::size_t> gone_; ///< topics that were deleted meanwhile
  std::vector<partition_task> tasks_;
  saved_amounts amounts_;
};

} // namespace

void add_backup(CLI::App& app, context& shared) {
  auto* command =
      app.add_subcommand("backup", "save all topics, committed offsets and ACLs in a directory");
  auto options = std::make_shared<backup_options>();
  command
      ->add_option("directory", options->directory,
                   "directory of the backup; each run adds what is new")
      ->required();
  auto* except = command
                     ->add_option("--except", options->except,
                                  "leave out this topic; may be given several times")
                     ->allow_extra_args(false)
                     ->check(names_a_topic());
  auto* keep = command
                   ->add_option("--keep", options->keep,
                                "afterwards keep only this many states, and the files they need")
                   ->check(CLI::Range(1U, 1'000'000U));
  auto* list = command->add_flag("--list", options->list, "list the states in the directory");
  command
      ->add_flag("--verify", options->verify, "check every file in the directory, without a server")
      ->excludes(list)
      ->excludes(except)
      ->excludes(keep);
  list->excludes(except)->excludes(keep);
  command->add_flag("--strict", options->strict,
                    "end with exit code 6 if retention removed records before they were saved, if "
                    "a committed transaction may be missing, or if ACLs hide topics or quotas");
  command->callback([&shared, options] {
    shared.offline = options->list || options->verify;
    shared.action = [&shared, options] {
      return options->list     ? list_states(shared, options->directory)
             : options->verify ? verify_states(shared, options->directory)
                               : backup_command{shared, *options}.run();
    };
  });
}

} // namespace lance::client::cli
