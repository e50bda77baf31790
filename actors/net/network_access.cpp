// The part of network_actor that knows who is there, what they may, and how much.
#include <algorithm>
#include <utility>
#include <vector>

#include "actors/clients/client_table.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/net/network_actor.hpp"
#include "runtime/log.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/compress.hpp"

namespace lance::actors {

using runtime::counter;

namespace {

const caller& caller_of(const connection& which) noexcept {
  return which.client.who != nullptr ? *which.client.who : which.client.stranger;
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

// False: its identity has as many connections as it may. It counts as what it was before, then.
bool network_actor::count_connection(connection& of) {
  if (options_.quotas == nullptr || of.client.who == nullptr)
    return true;
  auto name = of.client.who->name();
  if (name == of.client.counted_as)
    return true;
  if (!options_.quotas->join(name)) {
    metrics_.add(counter::quota_connections);
    if (const auto told = quota_lines_.take(now_ns_))
      runtime::log(runtime::log_level::warning, "too_many_connections",
                   {{"identity", name}, {"suppressed", told->held_back}});
    return false;
  }
  uncount_connection(of);
  of.client.counted_as = std::move(name);
  return true;
}

void network_actor::uncount_connection(connection& of) {
  if (!of.client.counted_as.empty())
    options_.quotas->leave(of.client.counted_as);
  of.client.counted_as.clear();
}

// -- who is there ----------------------------------------------------------------------------

bool network_actor::knows(connection& which) {
  return options_.access == nullptr || which.client.who != nullptr || book().anonymous ||
         book().write_only || !book().enabled;
}

authorizer network_actor::rights_of(connection& which) {
  static const access_book without_authentication;
  // A new book may take identities from the connection, so it is fetched before the caller.
  const auto& current = options_.access != nullptr ? book() : without_authentication;
  return {current, caller_of(which)};
}

// The caller's token may have ended since the console checked it.
void network_actor::act_for(connection& inner, const delegated_caller& delegated) {
  auto who = delegated.who;
  if (options_.access != nullptr) {
    const auto& current = book();
    const auto now_s = home_lane().time().wall_ns() / s_in_ns;
    std::erase_if(who.identities, [&](const auto& each) {
      return !current.counts(each, now_s, delegated.login_edition);
    });
    inner.client.login_edition = current.edition;
  }
  inner.client.id = "console";
  inner.client.stranger.address = who.address;
  inner.client.who = who.known() ? std::make_shared<const caller>(std::move(who)) : nullptr;
}

const access_book& network_actor::book() {
  if (book_ == nullptr || book_->edition != options_.access->edition()) {
    book_ = options_.access->current();
    forget_who_counts_no_more();
    for (auto& each : connections_) // clients that need no token may send long frames
      if (each->open())
        each->client.payload_limit = payload_limit_of(*each);
  }
  return *book_;
}

// Tokens that were revoked or have expired meanwhile: their connections are strangers' again.
void network_actor::forget_who_counts_no_more() {
  const auto now_s = home_lane().time().wall_ns() / s_in_ns;
  for (auto& each : connections_) {
    if (!each->open() || each->client.who == nullptr)
      continue;
    const auto gone = [&](const auto& identity) {
      return !book_->counts(identity, now_s, each->client.login_edition);
    };
    const auto& identities = each->client.who->identities;
    if (std::none_of(identities.begin(), identities.end(), gone))
      continue;
    auto left = *each->client.who;
    std::erase_if(left.identities, gone);
    each->client.who = left.known() ? std::make_shared<const caller>(std::move(left)) : nullptr;
    if (each->client.who == nullptr)
      uncount_connection(*each);
    each->client.payload_limit = payload_limit_of(*each);
    each->client.last_access = {};
    each->client.begun_ns = now_ns_; // as much time as anybody to show another one
  }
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

std::uint32_t network_actor::payload_limit_of(const connection& which) {
  const bool stranger = options_.access != nullptr && book().enabled && !book().anonymous &&
                        which.client.who == nullptr;
  return stranger ? std::min(stranger_frame_bytes, options_.max_frame_bytes)
                  : options_.max_frame_bytes;
}

std::optional<errc> network_actor::judge_ingest(connection& from, std::uint32_t topic) {
  if (options_.access == nullptr)
    return std::nullopt;
  const auto& now = book();
  auto& last = from.client.last_access;
  if (last.edition == now.edition && last.topic == topic)
    return last.refusal;
  const auto judged = actors::judge_ingest(now, caller_of(from), topic, names_);
  if (judged == permission::allowed) {
    last = {now.edition, topic, {}};
    return std::nullopt;
  }
  last.edition = ~std::uint64_t{0}; // a topic may be made meanwhile: asked again, and told again
  if (judged == permission::not_yet)
    return errc::forward_failed;
  if ((from.client.who != nullptr || now.anonymous) && not_heard_of(topic))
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
  const bool hidden = topic.empty() && book_->rules && !book_->write_only && !caller_of(from).node;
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
  if (from.client.who == nullptr || what == nullptr || !what->asks.audited ||
      payload.size() > wire::json_request_bytes_max || unjudged_.size() >= unjudged_max ||
      now_ns_ > from.request_ns() + unjudged_wait_ns)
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
  checked_right checked;
  const auto judged = judge_request(current, caller_of(from), code, payload, names_, checked);
  const auto* right = checked.right ? &*checked.right : nullptr;
  if (guarded || judged == permission::allowed) {
    if (what != nullptr && what->asks.audited && current.enabled)
      audit_log::allowed({caller_of(from).name(), from.client.id, from.client.stranger.address,
                          wire::name_of(code), right, checked.name, "allowed"});
    if (what != nullptr && what->asks.audited && options_.clients != nullptr)
      note_author(options_.clients->authors(), code, payload, names_, caller_of(from));
    return true;
  }
  if (judged == permission::no_operation) {
    metrics_.add(counter::errors_protocol);
    from.refuse(errc::invalid_request, "Invalid client command");
    return false;
  }
  if (judged == permission::not_yet) {
    if (!keep_unjudged(from, frame, payload))
      from.refuse(errc::forward_failed, "the cluster's access rules are being loaded; try again");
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
    from.refuse(errc::not_authenticated, "Authentication required");
  else
    from.refuse(errc::not_authorized, "permission denied: no access rule allows this request");
  return false;
}

void network_actor::note_refusal(connection& from, std::string_view command,
                                 const cluster::needed_right* right, std::string_view name,
                                 permission why) {
  metrics_.add(counter::errors_auth);
  metrics_.add(why == permission::not_authenticated ? counter::auth_not_authenticated
                                                    : counter::auth_not_authorized);
  audit_.refused({caller_of(from).name(), from.client.id, from.client.stranger.address, command,
                  right, name,
                  why == permission::not_authenticated ? "not authenticated" : "not authorized"},
                 from.client.audited, now_ns_);
  report_denial(from, command, right, name, why);
}

// -- logins ----------------------------------------------------------------------------------

void network_actor::note_failed_login(connection& from, std::string_view user,
                                      std::string_view why) {
  metrics_.add(counter::errors_auth);
  ++from.client.failed_logins;
  if (user.empty())
    user = from.client.claimed_user;
  report_failed_login(from, user, why);
  audit_.refused({.identity = user.empty() ? caller{}.name() : "token:" + std::string{user},
                  .client_id = from.client.id,
                  .address = from.client.stranger.address,
                  .command = wire::name_of(wire::command::authenticate),
                  .outcome = "login failed: " + std::string{why}},
                 from.client.audited, now_ns_);
}

login_throttle* network_actor::logins() {
  return options_.access != nullptr && book().enabled ? &options_.access->logins() : nullptr;
}

void network_actor::wake_at(connection& which, std::uint64_t at_ns) {
  delay_login(which, at_ns, {});
}

void network_actor::delay_login(connection& of, std::uint64_t until_ns, std::string_view refusal) {
  of.expect_wait(until_ns - std::min(until_ns, now_ns_));
  delayed_logins_.push_back({of.address(0), until_ns, refusal});
  if (login_timer_.deadline_ns == 0 || until_ns < login_timer_.deadline_ns)
    home_lane().arm(login_timer_, until_ns);
}

void network_actor::end_login_delays(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  for (const auto& each : std::exchange(delayed_logins_, {})) {
    auto* const waiting = find(each.from);
    if (waiting == nullptr)
      continue;
    if (each.until_ns > now_ns)
      delay_login(*waiting, each.until_ns, each.refusal);
    else if (each.refusal.empty())
      activate(*waiting);
    else
      answer_login(*waiting, false, each.refusal);
  }
}

void network_actor::authenticate(connection& from, byte_view token) {
  namespace texts = wire::authenticate_text;
  std::string_view told;
  const auto decoded = wire::decode_authenticate(token);
  if (!decoded) {
    told = token.empty()                           ? texts::no_token
           : token.size() <= wire::token_bytes_max ? texts::not_utf8
                                                   : texts::unknown_token;
  } else if (options_.access == nullptr || !book().enabled) {
    // Whoever shows a token believes that tokens count here.
    told = "Authentication is disabled on this server";
  } else {
    std::string name;
    const auto now_s = home_lane().time().wall_ns() / s_in_ns;
    const auto judged = book().tokens.judge(token, now_s, name);
    if (judged == cluster::token_verdict::unknown && !book().complete)
      return from.refuse(errc::forward_failed, "the cluster's tokens are being loaded; try again");
    const auto refusal = log_in(from, name, judged);
    if (!refusal)
      return answer_login(from, true, texts::accepted);
    return delay_login(from, now_ns_ + failed_login_delay_ns, *refusal);
  }
  note_failed_login(from, {}, told);
  answer_login(from, false, told);
}

void network_actor::answer_login(connection& from, bool good, std::string_view told) {
  from.answer(wire::command::authenticate_response,
              wire::encode(wire::authenticate_reply{good, told}));
  if (from.client.failed_logins >= failed_logins_max)
    from.drain();
}

std::optional<std::string_view> network_actor::log_in(connection& which,
                                                      const std::string& token_name,
                                                      cluster::token_verdict shown) {
  std::string_view why;
  switch (shown) {
  case cluster::token_verdict::unknown:
    metrics_.add(counter::auth_unknown_token);
    why = wire::authenticate_text::unknown_token;
    break;
  case cluster::token_verdict::expired:
    metrics_.add(counter::auth_expired_token);
    why = expired_token_text;
    break;
  case cluster::token_verdict::known: {
    const auto before = which.client.who;
    auto who = caller_of(which);
    std::erase_if(who.identities, [](const auto& each) { return each.starts_with("token:"); });
    who.identities.push_back("token:" + token_name);
    which.client.who = std::make_shared<const caller>(std::move(who));
    which.client.last_access = {};
    which.client.payload_limit = payload_limit_of(which);
    if (count_connection(which)) {
      which.client.login_edition = book_->edition;
      return std::nullopt;
    }
    why = too_many_connections_text;
    which.client.who = before;
    which.client.payload_limit = payload_limit_of(which);
    break;
  }
  }
  note_failed_login(which, token_name, why);
  return why;
}

result<cluster::token_row> network_actor::token(std::string_view name) {
  if (options_.access == nullptr || !book().enabled)
    return fail(errc::unsupported);
  const auto* known = book().tokens.find(name);
  if (known == nullptr)
    return fail(book().complete ? errc::unknown_member : errc::forward_failed);
  if (known->expired(home_lane().time().wall_ns() / s_in_ns))
    return fail(errc::not_authenticated);
  return *known;
}

connection& network_actor::connection_of(const secure_stream& stream) {
  const auto found = std::ranges::find(secure_, &stream, &std::unique_ptr<secure_stream>::get);
  return *connections_[static_cast<std::size_t>(found - secure_.begin())];
}

// A certificate that was checked says who somebody is.
void network_actor::identify(secure_stream& by) {
  const auto names = by.tls().peer_identities();
  if (names.empty())
    return;
  caller who;
  for (const auto& each : names)
    who.identities.push_back("cert:" + each);
  auto& on = connection_of(by);
  who.address = on.client.stranger.address;
  on.client.who = std::make_shared<const caller>(std::move(who));
  on.client.payload_limit = payload_limit_of(on);
  if (!count_connection(on)) {
    report_failed_login(on, on.client.who->name(), too_many_connections_text);
    on.close();
  }
}

} // namespace lance::actors
