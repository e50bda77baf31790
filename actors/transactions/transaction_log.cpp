#include "actors/transactions/transaction_log.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/transactions/transaction_listing.hpp"
#include "runtime/log.hpp"
#include "wire/group_commands.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::actors {

using wire::command;

transaction_log::transaction_log(internal_log& log, const transaction_settings& settings,
                                 transaction_log_host& host, partition_index& partitions,
                                 const runtime::clock& time, runtime::metric_set& metrics)
    : log_(log), settings_(settings), host_(host), partitions_(partitions), clock_(time),
      metrics_(metrics) {
  log.attach(*this);
}

// -- the log ---------------------------------------------------------------------------------

bool transaction_log::owns(std::uint8_t kind) const noexcept {
  using enum cluster::transaction_entry_kind;
  const auto which = static_cast<cluster::transaction_entry_kind>(kind);
  return which == changed || which == kept || which == removed;
}

result<errc> transaction_log::apply(byte_view entry, std::uint64_t now_ns) {
  auto decoded = cluster::decode_transaction(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  const auto applied = table_.apply(*std::move(decoded), {now_ns, clock_.wall_ns()});
  return applied ? errc{} : applied.error().code;
}

void transaction_log::became_leader(std::uint64_t /*now_ns*/) {
  missing_.clear();
  coordinator_.became_leader(
      {.log = static_cast<std::uint8_t>(log_.id().value - group_log_at(0).value),
       .cluster = wire::transactional_id_hash(settings_.cluster),
       // A note from a clock that was ahead must not date new rows into the future.
       .trusted_from_ms = static_cast<std::int64_t>(
           std::min<std::uint64_t>(settings_.set_back_ms, clock_.wall_ns() / ms_in_ns)),
       .timeout_max_ms = settings_.timeout_max_ms,
       .memory_bytes_max = settings_.memory_bytes / settings_.logs});
  run();
}

void transaction_log::lost_leadership() {
  coordinator_.lost_leadership();
  run();
}

void transaction_log::tick(std::uint64_t now_ns) {
  std::erase_if(missing_,
                [&](const auto& each) { return now_ns > each.second.last_ns + deleted_after_ns; });
  run();
}

void transaction_log::append(std::uint64_t cookie, std::vector<std::byte> entry) {
  log_.append(std::move(entry), [this, cookie](const internal_log::outcome& what) {
    coordinator_.entry_settled(cookie, what.made && what.refusal == errc{});
  });
}

void transaction_log::confirm_leadership(std::uint64_t cookie) {
  host_.confirm_for_transaction(log_.id(), cookie);
}

// -- requests --------------------------------------------------------------------------------

bool transaction_log::serves(command code) noexcept {
  return code == command::transaction_request || code == command::join_transaction ||
         code == command::list_transactions || code == command::describe_transaction ||
         code == command::abort_transaction || code == command::import_transaction;
}

void transaction_log::handle(const control_request& request) {
  if (const auto taken = dispatch(request); !taken)
    host_.refuse(request.from, taken.error().code,
                 "the request about a transaction is malformed, or has an invalid name");
}

result<> transaction_log::dispatch(const control_request& request) {
  switch (request.code) {
  case command::transaction_request:
    return take_step(request);
  case command::join_transaction:
    return wire::from_bytes<wire::join_transaction_request>(request.payload).map([&](auto&& join) {
      coordinator_.join(ticket_for(request.from), join);
    });
  case command::abort_transaction:
    return wire::from_bytes<wire::transaction_name>(request.payload).map([&](const auto& name) {
      coordinator_.abort(ticket_for(request.from), name.id);
    });
  case command::import_transaction:
    return wire::decode_mirror_call<wire::imported_transaction>(request.payload)
        .map([&](const auto& imported) {
          coordinator_.import_row(*imports_.insert(ticket_for(request.from)).first, imported);
        });
  default:
    return list(request);
  }
}

// A transaction could never end if it had a partition or a group that takes no marker.
result<> transaction_log::take_step(const control_request& request) {
  auto step = wire::from_bytes<wire::transaction_request>(request.payload);
  if (!step)
    return tl::unexpected{step.error()};
  if (!wire::valid_group_name(step->id) ||
      !std::ranges::all_of(step->groups, wire::valid_group_name))
    return fail(errc::invalid_name);
  if (!coordinator_.admits_id(step->id) && table_.find(step->id) == nullptr)
    if (const auto permit = lines_.take(clock_.steady_ns()))
      runtime::log(runtime::log_level::warning, "transactional_id_refused",
                   {{"id", step->id},
                    {"ids", table_.rows().size()},
                    {"limit_bytes", settings_.memory_bytes / settings_.logs},
                    {"remedy", "reuse transactional ids, or raise node.memory_bytes; ids that are "
                               "idle for 5 minutes make room"},
                    {"suppressed", permit->held_back}});
  const auto ticket = ticket_for(request.from);
  if (std::ranges::all_of(step->partitions,
                          [&](log_id log) { return partitions_.find(log).has_value(); }))
    coordinator_.request(ticket, *std::move(step));
  else
    answer(ticket, wire::transaction_reply{wire::kafka::error_code::coordinator_load_in_progress});
  return {};
}

result<> transaction_log::list(const control_request& request) {
  const transaction_listing listing{
      table_, coordinator_, partitions_, {settings_.access, request.who.get()}, clock_.steady_ns()};
  auto found =
      request.code == command::list_transactions
          ? wire::from_bytes<wire::list_transactions_request>(request.payload)
                .map([&](const auto& page) { return listing.page(page); })
          : wire::from_bytes<wire::transaction_name>(request.payload).map([&](const auto& name) {
              return listing.describe(name.id);
            });
  if (!found)
    return tl::unexpected{found.error()};
  found->logs = settings_.logs;
  host_.reply(request.from, command::transaction_reply, wire::to_bytes(*found));
  return {};
}

std::uint64_t transaction_log::ticket_for(const reply_address& to) {
  tickets_.emplace(++serial_, to);
  return serial_;
}

void transaction_log::reply_to(std::uint64_t ticket, byte_view payload) {
  const auto waiting = tickets_.extract(ticket);
  LANCE_CHECK(!waiting.empty(), ticket);
  host_.reply(waiting.mapped(), command::transaction_reply, payload);
}

void transaction_log::answer_import(std::uint64_t ticket, wire::kafka::error_code outcome) {
  using wire::kafka::error_code;
  const auto waiting = tickets_.extract(ticket);
  LANCE_CHECK(!waiting.empty(), ticket);
  const auto& to = waiting.mapped();
  if (outcome == error_code::none)
    host_.reply(to, command::topic_response, {});
  else if (outcome == error_code::invalid_request)
    host_.refuse(to, errc::invalid_request,
                 "the transactional id has an invalid name, producer id or epoch");
  else if (outcome == error_code::throttling_quota_exceeded)
    host_.refuse(to, errc::throttled,
                 "there is no memory for more transactional ids; raise node.memory_bytes");
  else
    host_.refuse(to, errc::forward_failed, "the transaction's coordinator has changed; try again");
}

void transaction_log::answer(std::uint64_t ticket, const wire::transaction_reply& reply) {
  if (imports_.erase(ticket) > 0)
    return answer_import(ticket, reply.error);
  reply_to(ticket, wire::to_bytes(reply));
}

void transaction_log::answer(std::uint64_t ticket, const wire::join_transaction_reply& reply) {
  reply_to(ticket, wire::to_bytes(reply));
}

std::uint64_t transaction_log::random() {
  return std::uniform_int_distribution<std::uint64_t>{}(chance_);
}

// -- markers ---------------------------------------------------------------------------------

void transaction_log::send_marker(std::uint64_t cookie, log_id partition,
                                  const wire::transaction_marker& marker) {
  markers_.emplace(++serial_, sent_marker{cookie, partition});
  host_.call_for_transaction(log_.id(),
                             marker_call(serial_, partition, marker, log_.progress().current_term(),
                                         static_cast<std::int64_t>(clock_.wall_ns() / ms_in_ns)));
}

void transaction_log::settle_offsets(std::uint64_t cookie, const std::string& group,
                                     const wire::transaction_marker& marker) {
  markers_.emplace(++serial_, sent_marker{cookie});
  host_.call_for_transaction(
      log_.id(), command_call(serial_, command::settle_offsets,
                              wire::to_bytes(wire::settle_offsets_request{group, marker})));
}

void transaction_log::answered(const node_answer& received) {
  const auto sent = markers_.extract(received.cookie);
  if (sent.empty())
    return;
  const auto& partition = sent.mapped().partition;
  bool committed = received.payload.has_value();
  if (committed && !partition) {
    const auto reply = wire::from_bytes<wire::transaction_reply>(*received.payload);
    committed = reply && reply->error == wire::kafka::error_code::none;
  } else if (!committed && partition) {
    committed = is_deleted(*partition);
  }
  coordinator_.marker_answered(sent.mapped().cookie, committed);
}

bool transaction_log::is_deleted(log_id partition) {
  const auto now_ns = clock_.steady_ns();
  const auto& lease = partitions_.topics().lease();
  if (lease.status(now_ns) != tables_status::current || partitions_.find(partition)) {
    missing_.erase(partition);
    return false;
  }
  auto& missing = missing_.try_emplace(partition, missing_partition{now_ns}).first->second;
  missing.last_ns = now_ns;
  return now_ns >= std::max(missing.first_ns, lease.since_ns) + deleted_after_ns;
}

// -- what operators see ----------------------------------------------------------------------

void transaction_log::decided(const std::string& id, bool commit, end_cause cause) {
  if (cause == end_cause::new_cluster)
    if (const auto permit = lines_.take(clock_.steady_ns()))
      runtime::log(runtime::log_level::warning, "transaction_fenced",
                   {{"id", id},
                    {"reason", "the coordinator's log may have lost entries"},
                    {"suppressed", permit->held_back}});
  if (commit && settings_.watch != nullptr) {
    const auto now_ns = clock_.steady_ns();
    settings_.watch->note_commit(id, table_.age_ms(id, now_ns), now_ns / ms_in_ns);
  }
  if (cause != end_cause::timeout)
    return metrics_.add(commit ? runtime::counter::transactions_committed
                               : runtime::counter::transactions_aborted);
  metrics_.add(runtime::counter::transactions_timed_out);
  if (const auto permit = lines_.take(clock_.steady_ns()))
    runtime::log(runtime::log_level::info, "transaction_expired",
                 {{"id", id}, {"suppressed", permit->held_back}});
}

// A job may evict its own ids for months, so the line is rare.
void transaction_log::evicts(const std::string& first_id, std::size_t count) {
  constexpr std::uint64_t lines_apart_ns = 3600 * s_in_ns;
  evicted_ids_ += count;
  if (clock_.steady_ns() < next_eviction_line_ns_)
    return;
  next_eviction_line_ns_ = clock_.steady_ns() + lines_apart_ns;
  runtime::log(runtime::log_level::warning, "transactional_ids_evicted",
               {{"id", first_id},
                {"count", evicted_ids_},
                {"limit_bytes", settings_.memory_bytes / settings_.logs},
                {"remedy", "nothing if the application takes a new id for each transaction; "
                           "otherwise raise node.memory_bytes"}});
  evicted_ids_ = 0;
}

void transaction_log::report(transaction_watch& watch) const {
  if (!log_.leads())
    return;
  const auto now_ns = clock_.steady_ns();
  for (const auto& [id, open] : table_.open())
    if (coordinator_.state_of(*open.row) == open.row->state) // Otherwise all markers are written.
      watch.note(id, open.row->is_decided(), table_.age_ms(id, now_ns));
}

} // namespace lance::actors
