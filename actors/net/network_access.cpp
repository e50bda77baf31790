// This part of network_actor knows what clients may do, and how much.
#include <algorithm>
#include <utility>
#include <vector>

#include "actors/clients/client_table.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/net/network_actor.hpp"
#include "runtime/log.hpp"
#include "wire/access_commands.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/compress.hpp"

namespace lance::actors {

using runtime::counter;

namespace {

/// Tells whether a ChangeAccess denies the administration to a group of its own author. The leader
/// cannot see this, because it gets only those groups of a caller that an ACL names already.
bool denies_own_group(const caller& who, byte_view payload) {
  if (!who.login || who.login->groups.empty())
    return false;
  const auto change = wire::decode_change_access(payload);
  const auto* added = change ? std::get_if<wire::added_acls>(&*change) : nullptr;
  cluster::acl_table acls;
  if (added == nullptr || !acls.add(added->acls))
    return false;
  std::vector<std::string> groups;
  groups.reserve(who.login->groups.size());
  for (const auto& each : who.login->groups)
    groups.push_back(wire::group_identity(each));
  const auto& right = cluster::rights::alter_cluster;
  return acls.judge({groups, who.address}, right.operation, right.resource,
                    wire::acl_cluster_name) == cluster::acl_verdict::denied;
}

const wire::acl* audited_acl(const access_book& book, const caller& who,
                             const cluster::needed_right* right, std::string_view name,
                             wire::acl_permission outcome) noexcept {
  const auto* found = right != nullptr ? authorizer{book, who}.deciding_acl(*right, name) : nullptr;
  return found != nullptr && found->permission == outcome ? found : nullptr;
}

void note_author(change_authors& authors, wire::command code, byte_view payload,
                 const topic_names& names, const caller& who) {
  const auto now_ms = runtime::real_clock{}.steady_ns() / ms_in_ns;
  if (code != wire::command::transfer_leadership)
    authors.note(code, topic_named_by(code, payload, names), who, now_ms);
  else if (const auto wanted = wire::decode_transfer_leadership(payload))
    authors.note(requested_change::leadership,
                 leadership_subject(wanted->topic, wanted->partition, wanted->node), author_of(who),
                 now_ms);
}

/// The gate checks these commands also after Kafka's guard. Their rights are the same in both
/// protocols, and a handler may create or delete a topic that was not known to the guard.
bool always_checked(const operation_row& what) noexcept {
  return what.code == wire::command::delete_topic ||
         what.asks.right == cluster::rights::create_topic;
}

/// Requests of administrators that wait for the cluster's access rules, and for how long.
constexpr std::size_t unjudged_max = 64;
constexpr std::uint64_t unjudged_wait_ns = 10 * s_in_ns;

/// What a batch takes on the disk: it is stored as it was before it was compressed.
/// One that claims more than `limit` is refused afterwards.
std::uint64_t stored_bytes(const wire::frame_header& header, std::span<const byte_view> pieces,
                           std::uint32_t limit) {
  if ((header.flags & wire::flag::compressed) == 0)
    return header.payload_length;
  std::vector<std::byte> joined;
  if (pieces.size() > 1)
    for (const auto piece : pieces)
      joined.insert(joined.end(), piece.begin(), piece.end());
  const auto read =
      wire::read_envelope(pieces.size() == 1 ? pieces.front() : byte_view{joined}, limit);
  return read ? std::max(read->original_size, header.payload_length) : header.payload_length;
}

} // namespace

// -- quotas ----------------------------------------------------------------------------------

// A stranger's connection stands for itself.
const std::string& network_actor::quota_name(connection& of) {
  if (of.client.who != nullptr)
    of.client.quota_name = of.client.who->name();
  else if (!of.client.quota_name.starts_with('#'))
    of.client.quota_name = "#" + std::to_string(options_.number) + "/" +
                           std::to_string(of.number()) + "/" + std::to_string(of.generation());
  return of.client.quota_name;
}

std::uint64_t network_actor::quota_wait(connection& from, const client_frame& frame) {
  const auto& [header, kind, pieces, producer] = frame;
  if (!counts(from) || draining_) // a node that stops stores what it has received
    return 0;
  auto& quotas = *options_.quotas;
  const bool batch = wire::classify(header) == wire::frame_kind::ingest;
  const auto way = batch ? quota_book::way::ingest : quota_book::way::fetch;
  if (!quotas.limits(way))
    return 0;
  const auto code = wire::command_of(header);
  if (!batch && code == wire::command::fetch_partitions) {
    std::vector<std::byte> joined;
    for (const auto piece : pieces)
      joined.insert(joined.end(), piece.begin(), piece.end());
    return least_fetch_wait_ns(from, joined);
  }
  if (!batch && code != wire::command::fetch && code != wire::command::fetch_batches)
    return 0;
  auto topic = header.topic_id;
  if (!batch) { // both requests begin with the log
    if (pieces.empty() || pieces.front().size() < sizeof topic)
      return 0; // refused by whoever reads it
    topic = load_le<std::uint32_t>(pieces.front().data());
  }
  topic = names_.topic_of(topic);
  const auto& name = quota_name(from);
  const auto bytes = batch ? stored_bytes(header, pieces, options_.max_frame_bytes) : 0;
  const auto& client = from.client.quota_client;
  const auto wait = quotas.wait_ns(way, name, topic, now_ns_, line_of(from), bytes, client);
  if (wait == 0 && from.client.over_quota_noted)
    from.client.released_ns = now_ns_;
  if (wait == 0 && batch)
    quotas.take(way, name, topic, bytes, now_ns_, line_of(from), client);
  return wait;
}

void network_actor::count_fetched(connection& by, log_id log, std::uint64_t bytes) {
  if (bytes > 0 || by.client.asked == wire::command::fetch ||
      by.client.asked == wire::command::fetch_batches) {
    by.client.activity.reads.select(log, names_);
    by.client.activity.reads.add(0, bytes);
  }
  if (counts(by) && options_.quotas->limits(quota_book::way::fetch))
    options_.quotas->take(quota_book::way::fetch, quota_name(by), names_.topic_of(log.value), bytes,
                          now_ns_, line_of(by), by.client.quota_client);
}

void network_actor::count_produced(connection& by, log_id log, std::uint64_t bytes) {
  options_.quotas->take(quota_book::way::ingest, quota_name(by), names_.topic_of(log.value), bytes,
                        now_ns_, line_of(by), by.client.quota_client);
}

// No longer than a request is held: a client that pauses does not notice that its quota is raised.
std::uint64_t network_actor::quota_debt_ns(connection& of, bool batches) {
  const auto way = batches ? quota_book::way::ingest : quota_book::way::fetch;
  if (!counts(of) || !options_.quotas->limits(way))
    return 0;
  const auto debt_ns =
      options_.quotas->debt_ns(way, quota_name(of), of.client.quota_client, now_ns_);
  if (debt_ns >= ms_in_ns && !of.client.over_quota_noted)
    ++of.client.activity.throttled;
  return std::min(debt_ns, quota_hold_ns);
}

// A connection that waits keeps receive buffers unless it is parked, and there are fewer of them
// than connections.
bool network_actor::has_room_to_hold(const connection& which) {
  const auto most = std::max(1U, home_lane().receive_pool().count() / quota_waiters_share);
  return which.parked() || over_quota_.size() < most ||
         std::ranges::count_if(over_quota_, [&](const connection* each) {
           return each != &which && !each->parked();
         }) < most;
}

void network_actor::hold(connection& which, std::uint64_t wait_ns) {
  const auto until = now_ns_ + std::clamp(wait_ns, quota_step_ns, quota_look_ns);
  if (std::exchange(which.client.held_until_ns, until) == 0)
    over_quota_.push_back(&which);
  if (quota_timer_.deadline_ns == 0 || until < quota_timer_.deadline_ns)
    home_lane().arm(quota_timer_, until);
}

// A request that is held is counted once, however often it asks.
void network_actor::note_over_quota(connection& which, std::uint64_t wait_ns, bool held) {
  if (!held)
    which.client.released_ns = now_ns_;
  if (std::exchange(which.client.over_quota_noted, true) && held)
    return;
  ++which.client.activity.throttled;
  metrics_.add(held ? counter::quota_held : counter::quota_refused);
  if (const auto told = quota_lines_.take(now_ns_))
    runtime::log(runtime::log_level::info, "over_quota",
                 {{"identity", quota_name(which)},
                  {"client", which.client.quota_client},
                  {"wait_ms", wait_ns / ms_in_ns},
                  {"outcome", held ? "held" : "refused"},
                  {"suppressed", told->held_back}});
}

bool network_actor::hold_for_quota(connection& which, std::uint64_t wait_ns) {
  const auto waited_ns = now_ns_ - std::min(which.request_ns(), now_ns_);
  const bool worth_it = waited_ns + wait_ns <= quota_hold_ns;
  const bool held = (worth_it || waited_ns < quota_refusal_ns) && has_room_to_hold(which);
  if (held)
    hold(which, worth_it ? wait_ns : quota_refusal_ns - waited_ns);
  note_over_quota(which, wait_ns, held);
  return held;
}

bool network_actor::hold_unread_batch(connection& which, std::uint64_t wait_ns, bool acknowledged) {
  (void)park(which); // else it may wait with its receive buffers
  const bool held = acknowledged ? hold_for_quota(which, wait_ns) : has_room_to_hold(which);
  if (!held) {
    which.unpark();
  } else if (!acknowledged) {
    hold(which, wait_ns);
    note_over_quota(which, wait_ns, true);
  }
  return held;
}

bool network_actor::pause_unread_batch(connection& which, std::uint64_t wait_ns) {
  if (!park(which) && !has_room_to_hold(which))
    return false;
  hold(which, wait_ns);
  return true;
}

void network_actor::release_held(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  std::uint64_t next = 0;
  std::erase_if(over_quota_, [&](connection* each) {
    if (each->client.held_until_ns > now_ns) {
      next = next == 0 ? each->client.held_until_ns : std::min(next, each->client.held_until_ns);
      return false;
    }
    each->client.held_until_ns = 0;
    activate(*each);
    return true;
  });
  if (next != 0)
    home_lane().arm(quota_timer_, next);
}

// -- permissions -----------------------------------------------------------------------------

authorizer network_actor::rights_of(connection& which) {
  // A new book may take identities from the connection, so it is fetched before the caller.
  const auto& current = book();
  return {current, which.client.current_caller()};
}

std::shared_ptr<const caller> network_actor::asker(connection& from) {
  if (options_.access == nullptr || !book().enabled || from.client.who != nullptr || !knows(from))
    return from.client.who;
  auto& anonymous = from.client.anonymous;
  if (anonymous == nullptr)
    anonymous = std::make_shared<const caller>(
        caller{{std::string{cluster::anonymous_identity}}, false, from.client.stranger.address});
  return anonymous;
}

std::optional<errc> network_actor::judge_ingest(connection& from, std::uint32_t topic) {
  if (options_.access == nullptr)
    return std::nullopt;
  const auto& now = book();
  auto& last = from.client.last_access;
  if (last.edition == now.edition && last.topic == topic)
    return last.refusal;
  const auto judged = actors::judge_ingest(now, from.client.current_caller(), topic, names_);
  if (judged == permission::allowed) {
    last = {now.edition, topic, {}};
    return std::nullopt;
  }
  last.edition = ~std::uint64_t{0}; // a topic may be made meanwhile: asked again, and told again
  if (judged == permission::not_yet)
    return errc::forward_failed;
  if (authorizer{now, from.client.current_caller()}.is_admitted() && not_heard_of(topic))
    return errc::forward_failed;
  note_refusal(from, "ingest", &cluster::rights::write_topic, names_.find(topic), judged);
  return judged == permission::not_authenticated ? errc::not_authenticated : errc::not_authorized;
}

permission network_actor::judge_fetch(connection& from, log_id log, bool reads) {
  if (from.client.authorized || !book().enabled)
    return permission::allowed;
  const auto client = rights_of(from);
  const auto topic = names_.find(log.value);
  const auto judged =
      client.check(reads ? cluster::rights::read_topic : cluster::rights::describe_topic, topic);
  // An unknown topic gets the answer of a forbidden one, unless no topic is forbidden.
  const bool hidden = topic.empty() && logins_.last_book().rules &&
                      !logins_.last_book().write_only && !client.is_unlimited();
  return judged == permission::allowed && hidden ? client.refusal() : judged;
}

// Who made a topic may use it through every node, also through one that is about to hear of it: no
// rule can be asked about a name that is not known.
bool network_actor::not_heard_of(std::uint32_t topic) const {
  return names_.find(topic).empty() && names_.may_be_new(topic) &&
         leaders_.where(log_id{topic}).at != place::unknown;
}

// Clients do not repeat a request that creates or deletes something, whatever the refusal: it waits
// here. False: it may not.
bool network_actor::keep_unjudged(connection& from, const client_frame& frame, byte_view payload) {
  const auto* what = find_operation(wire::command_of(frame.header));
  if ((from.client.who == nullptr && !logins_.last_book().follows_kafka()) || what == nullptr ||
      !what->asks.audited || payload.size() > wire::json_request_bytes_max ||
      unjudged_.size() >= unjudged_max || now_ns_ > from.request_ns() + unjudged_wait_ns)
    return false;
  unjudged_.push_back(
      {from.body_address(), frame.header, frame.kind, {payload.begin(), payload.end()}});
  return true;
}

void network_actor::judge_kept() {
  for (auto& each : std::exchange(unjudged_, {})) {
    const byte_view payload{each.payload};
    auto* from = find(each.from);
    if (from != nullptr && !request(*from, {each.header, each.kind, {&payload, 1}}))
      unjudged_.push_back(std::move(each)); // there was no room on its way
  }
}

bool network_actor::admit(connection& from, const client_frame& frame, byte_view payload) {
  const auto code = wire::command_of(frame.header);
  const auto* what = find_operation(code);
  const bool guarded = from.client.authorized && what != nullptr && !always_checked(*what);
  if (guarded && !what->asks.audited)
    return true;
  const auto& current = book();
  // A change would wait for the controller anyway, whose tables may have revoked the right.
  if (!guarded && current.enabled && what != nullptr && what->asks.audited &&
      what->node == served_by::meta_leader && !from.client.current_caller().node &&
      topics_.lease().status(now_ns_) != tables_status::current &&
      topics_.lease().granted != tables_status::incomplete) {
    if (!keep_unjudged(from, frame, payload))
      from.refuse(refusal_text(errc::forward_failed, meta_log.value));
    return false;
  }
  checked_right checked;
  const auto judged =
      judge_request(current, from.client.current_caller(), code, payload, names_, checked);
  const auto* right = checked.right ? &*checked.right : nullptr;
  if (guarded || judged == permission::allowed) {
    if (code == wire::command::change_access && !current.follows_kafka() &&
        denies_own_group(from.client.current_caller(), payload)) {
      from.refuse(errc::invalid_request,
                  "this would remove your own admin rights, because the DENY applies to one of "
                  "your groups: make the change as a user outside of that group");
      return false;
    }
    if (what != nullptr && what->asks.audited && current.enabled)
      audit_log::allowed({from.client.current_caller().name(), from.client.id,
                          from.client.stranger.address, wire::name_of(code), right, checked.name,
                          "allowed", from.client.current_caller().identities,
                          audited_acl(current, from.client.current_caller(), right, checked.name,
                                      wire::acl_permission::allow)});
    if (what != nullptr && what->asks.audited && options_.clients != nullptr)
      note_author(options_.clients->authors(), code, payload, names_, from.client.current_caller());
    return true;
  }
  if (judged == permission::no_operation) {
    metrics_.add(counter::errors_protocol);
    from.refuse(errc::invalid_request, "Invalid client command");
    return false;
  }
  if (judged == permission::not_yet) {
    if (!keep_unjudged(from, frame, payload))
      from.refuse(errc::forward_failed, "the cluster's ACLs are being loaded; try again");
    return false;
  }
  if (knows(from) && payload.size() >= 4 && what != nullptr && what->asks.right &&
      (what->asks.right->rule == cluster::by_rule::consume || code == wire::command::offset_lookup))
    if (const auto log = load_le<std::uint32_t>(payload.data()); not_heard_of(log)) {
      from.refuse(refusal_text(errc::forward_failed, log));
      return false;
    }
  note_refusal(from, wire::name_of(code), right, checked.name, judged);
  if (judged == permission::not_authenticated)
    from.refuse(errc::not_authenticated,
                from.client.subject_refusal.empty()
                    ? "Authentication required"
                    : "Authentication required: " + from.client.subject_refusal);
  else
    from.refuse(errc::not_authorized, "permission denied: no ACL or rule allows this request");
  return false;
}

void network_actor::note_refusal(connection& from, std::string_view command,
                                 const cluster::needed_right* right, std::string_view name,
                                 permission why) {
  metrics_.add(counter::errors_auth);
  metrics_.add(why == permission::not_authenticated ? counter::auth_not_authenticated
                                                    : counter::auth_not_authorized);
  const auto& who = from.client.current_caller();
  audit_.refused({who.name(), from.client.id, from.client.stranger.address, command, right, name,
                  why == permission::not_authenticated ? "not authenticated" : "not authorized",
                  who.identities,
                  audited_acl(logins_.last_book(), who, right, name, wire::acl_permission::deny)},
                 from.client.audited, now_ns_);
  report_denial(from, command, right, name, why);
}

// -- logins ----------------------------------------------------------------------------------

void network_actor::wake_logins(std::uint64_t at_ns) {
  if (login_timer_.deadline_ns == 0 || at_ns < login_timer_.deadline_ns)
    home_lane().arm(login_timer_, at_ns);
}

std::uint64_t network_actor::wall_ms() {
  return home_lane().time().wall_ns() / ms_in_ns;
}

connection& network_actor::connection_of(const secure_stream& stream) {
  const auto found = std::ranges::find(secure_, &stream, &std::unique_ptr<secure_stream>::get);
  return *connections_[static_cast<std::size_t>(found - secure_.begin())];
}

} // namespace lance::actors
