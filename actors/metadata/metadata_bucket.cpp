#include "actors/metadata/metadata_bucket.hpp"

#include <algorithm>
#include <utility>

#include "actors/remote/service.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

static_assert(cluster::remote::meta_state_log == meta_log);

/// So many entries of starts are committed together, and changes of topics come in between.
constexpr std::size_t start_entries_at_once = 256;

} // namespace

bool metadata_actor::bucket_part::has_level() const {
  return actor_.directory_.formats().level() >= runtime::remote_level;
}

// -- facts -----------------------------------------------------------------------------------

void metadata_actor::bucket_part::publish() {
  const auto now = facts();
  const bool level = has_level();
  if (now == published_ && level == published_level_)
    return;
  published_ = now;
  published_level_ = level;
  if (auto* service = actor_.options_.bucket)
    service->set_state(now, level);
  hold_for_copy();
  write_starts();
}

std::optional<cluster::remote::bucket_state> metadata_actor::bucket_part::facts() {
  const auto& journal = actor_.journal_;
  if (!journal.progress().complete() || !has_level())
    return std::nullopt;
  if (is_nil(cluster_))
    cluster_ = uuid_of(actor_.cluster_uuid()).value_or(uuid{});
  if (is_nil(cluster_))
    return std::nullopt;
  const auto& ownership = actor_.contents_.bucket.ownership();
  if (ownership.store != noted_store_)
    follow_store();
  return cluster::remote::bucket_state{
      cluster_,
      ownership,
      note_ && note_->is_copy(),
      journal.leads() ? std::optional{journal.progress().current_term()} : std::nullopt,
      actor_.group_logs(),
      actor_.directory_.formats().level() >= runtime::recovery_level};
}

void metadata_actor::bucket_part::follow_store() {
  if (!actor_.contents_.bucket.has_bucket())
    return;
  if (!note_)
    note_.emplace(*actor_.options_.member.door, actor_.directory_.path());
  noted_store_ = actor_.contents_.bucket.ownership().store;
  const auto noted = note_->follow(noted_store_);
  if (!std::exchange(note_failed_, !noted) && !noted)
    runtime::log(runtime::log_level::error, "bucket_not_noted",
                 {{"error", describe_error(noted.error())},
                  {"meaning", "until the file bucket of the data directory is written, a copy of "
                              "the directory would write to the bucket, too"}});
}

void metadata_actor::bucket_part::tick() {
  if (note_failed_ && actor_.journal_.progress().complete())
    follow_store();
  publish();
  hold_for_copy();
  date_losses();
}

// The cluster of a copy may get nodes that are no copies, and these must not write either.
void metadata_actor::bucket_part::hold_for_copy() {
  if (!published_ || !published_->is_copy || !published_->leads ||
      published_->ownership.hold != cluster::remote::bucket_hold::none ||
      std::exchange(writes_hold_, true))
    return;
  const auto& tables = actor_.contents_;
  const cluster::remote::bucket_entry held =
      cluster::remote::with_hold(published_->ownership, cluster::remote::bucket_hold::copied,
                                 cluster::remote::next_ids_of(tables.topics, tables.places));
  actor_.journal_.append(encode(held),
                         [this](const journal_writer::outcome&) { writes_hold_ = false; });
}

// -- starts ----------------------------------------------------------------------------------

void metadata_actor::bucket_part::take(node_id from, std::span<const wire::start_report> starts) {
  if (!has_level())
    return;
  for (const auto& each : starts)
    if (actor_.contents_.places.find(each.log) != nullptr)
      starts_.add(from, each);
  write_starts();
}

// In the turn of topics, no placement is written behind the deletion of its topic.
void metadata_actor::bucket_part::write_starts() {
  if (!starts_.empty() && actor_.journal_.leads() && !std::exchange(writes_starts_, true))
    actor_.turns_.take([this] { plan_starts(); });
}

// A start that is not saved is lost here, because its leader repeats the report each minute.
void metadata_actor::bucket_part::plan_starts() {
  const auto& tables = actor_.contents_;
  cluster::remote::encoded_entries entries;
  while (!starts_.empty() && entries.size() < start_entries_at_once) {
    const auto report = starts_.take(tables.places);
    std::ranges::move(cluster::remote::plan_reported_start(tables.bucket, tables.places, report.log,
                                                           report.start, report.first_record),
                      std::back_inserter(entries));
    if (actor_.directory_.formats().level() >= runtime::recovery_level)
      std::ranges::move(cluster::remote::plan_reported_upload(
                            tables.bucket, tables.places,
                            {report.log, report.uploaded.batch, report.uploaded.record}),
                        std::back_inserter(entries));
  }
  for (auto& each : entries)
    actor_.turns_.write(actor_.journal_, std::move(each), [](const journal_writer::outcome&) {});
  writes_starts_ = false;
  write_starts();
}

// -- the thread lance-remote -----------------------------------------------------------------

void metadata_actor::bucket_part::capture(const capture_tables& wanted) const {
  const auto& progress = actor_.journal_.progress();
  if (!actor_.journal_.leads() || !progress.leads())
    return wanted.reply(std::nullopt);
  cluster::remote::captured_tables found{progress.current_term(), progress.position()};
  if (found.position >= wanted.from) {
    const auto& tables = actor_.contents_;
    found.entries = table_entries_of(tables);
    found.view = std::make_shared<const cluster::remote::bucket_view>(cluster::remote::view_of(
        tables.topics, tables.places, tables.bucket, actor_.options_.remote));
  }
  wanted.reply(std::move(found));
}

// Each entry waits for the previous one, so none is committed without those before it.
void metadata_actor::bucket_part::commit(commit_bucket_entries wanted) {
  if (actor_.journal_.progress().current_term() != wanted.in_term)
    return wanted.reply(false);
  auto entry = std::move(wanted.entries.at(0));
  wanted.entries.erase(wanted.entries.begin());
  actor_.journal_.append(std::move(entry),
                         [this, rest = std::move(wanted)](const journal_writer::outcome& what) {
                           if (what.made && !rest.entries.empty())
                             commit(rest);
                           else
                             rest.reply(what.made && what.refusal == errc{});
                         });
}

bool metadata_actor::bucket_part::handle(const control_request& request) {
  if (request.code != wire::command::change_bucket)
    return false;
  const auto asked = wire::decode_change_bucket(request.payload);
  auto* service = actor_.options_.bucket;
  if (!asked)
    actor_.refuse(request.from, asked.error().code,
                  "invalid request: see ChangeBucket (5E) in wire/protocol.md");
  else if (asked->action > wire::bucket_action::give_up)
    decide(request.from, *asked);
  else if (!has_level())
    actor_.refuse(request.from, errc::unsupported,
                  "the bucket is used only after the upgrade: run lnc cluster upgrade --finish");
  else if (service == nullptr)
    actor_.refuse(request.from, errc::unsupported,
                  "node " + std::to_string(actor_.options_.node.value) +
                      " has no bucket: give all nodes the section [remote], and restart them");
  else
    service->change(*asked, request.from);
  return true;
}

void metadata_actor::bucket_part::answer(const bucket_change_ended& what) {
  if (what.outcome)
    actor_.reply_json(what.to, wire::encode(*what.outcome));
  else
    actor_.refuse(what.to, what.outcome.error().code, what.outcome.error().sentence);
}

} // namespace lance::actors
