#include "actors/net/client_logins.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/bearer_mechanism.hpp"
#include "actors/auth/quota_book.hpp"
#include "actors/auth/scram_mechanism.hpp"
#include "actors/auth/trusted_issuers.hpp"
#include "actors/clients/client_table.hpp"
#include "actors/messages/limits.hpp"
#include "actors/net/inner_line.hpp"
#include "runtime/log.hpp"
#include "runtime/secret.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors {

using runtime::counter;

namespace {

static_assert(login_failure::wrong_credentials == wire::authenticate_text::unknown_token);

constexpr std::string_view too_many_groups_text =
    "ACLs and rules name more than 60 groups of this user";

// LWP names no mechanism. A stored token shows its secret as PLAIN does, and LWP's only way to log
// in with a password is SCRAM, so that PLAIN admits it too.
bool accepts_lwp_login(const client_notes& client, std::string_view message) {
  if (client.listener->login == listener_login::optional)
    return true;
  return std::ranges::any_of(
      client.listener->offered_mechanisms(client.encrypted), [&](std::string_view each) {
        if (message.starts_with(wire::scram_login_mark))
          return each != bearer_mechanism_name;
        return each == (looks_like_jwt(message) ? bearer_mechanism_name : plain_mechanism_name);
      });
}

// Kafka rejects a certificate that no mapping rule gives a user. Only LANCE's own authorizer knows
// such a client, by the names in its certificate or as a client without a login.
bool needs_user_of_subject(const access_book& book, const client_listener& listener) {
  if (!book.enabled)
    return book.kafka_principals && listener.login == listener_login::none;
  return book.follows_kafka() && (book.kafka_principals || !book.allows_everything());
}

void drop_subject(client_notes& client) noexcept {
  client.subject.clear();
  client.subject_waits = false;
}

// As in Kafka, the stored passwords are those of SCRAM, and a JAAS file has all users of PLAIN.
bool accepts_stored_passwords(const client_notes& client) {
  return client.listener->users.empty() ||
         std::ranges::any_of(client.listener->offered_mechanisms(client.encrypted),
                             [](std::string_view each) { return each.starts_with("SCRAM-"); });
}

void answer_login(connection& from, bool good, std::string_view text) {
  from.answer(wire::command::authenticate_response,
              wire::encode(wire::authenticate_reply{good, text}));
  if (from.client.failed_logins >= failed_logins_max)
    from.drain();
}

} // namespace

// -- the book --------------------------------------------------------------------------------

const access_book& client_logins::book() {
  if (with_.access != nullptr && book_->edition != with_.access->edition()) {
    book_ = with_.access->current();
    drop_revoked_logins();
    for (const auto& each : with_.connections)
      if (each->open())
        renew(*each);
  }
  return *book_;
}

bool client_logins::knows(const connection& which) {
  if (which.client.current_caller().must_log_in())
    return false;
  return which.client.who != nullptr || book().anonymous || book_->write_only || !book_->enabled;
}

std::uint32_t client_logins::payload_limit_of(const connection& which) {
  const bool stranger = book().enabled && which.client.who == nullptr &&
                        (!book_->anonymous || which.client.stranger.must_log_in());
  const auto login_bytes = book_->issuers != nullptr ? issuer_frame_bytes : stranger_frame_bytes;
  return stranger ? std::min(login_bytes, with_.max_frame_bytes) : with_.max_frame_bytes;
}

void client_logins::renew(connection& of) {
  const auto& current = of.client.current_caller();
  if (of.client.subject_waits) {
    log_in_subject(of, current);
  } else if (current.login && (!current.login->groups.empty() || current.login->unclear)) {
    auto who = book_->with_login(current, current.login);
    if (has_too_many_groups(who)) {
      note_failure(of, who.login->user, too_many_groups_text);
      drop_login(of);
    } else if (who.identities != current.identities) {
      set_caller(of, std::move(who));
    }
  }
  of.client.payload_limit =
      payload_limit_of(of); // Clients that need no login may send long frames.
}

void client_logins::drop_revoked_logins() {
  const auto now_s = with_.host.wall_ms() / 1000;
  for (const auto& each : with_.connections)
    if (each->open() && each->client.who != nullptr &&
        book_->has_revoked(*each->client.who, now_s, each->client.login_edition))
      drop_login(*each);
}

// The client does not become User:ANONYMOUS, to whom its own DENY would not apply.
void client_logins::drop_login(connection& of) {
  of.client.stranger.by_sasl_listener = true;
  of.client.login_ends_ns = client_notes::never_ends_ns;
  set_caller(of, book_->with_login(of.client.current_caller(), std::nullopt));
  if (of.client.who == nullptr)
    uncount(of);
  of.client.begun_ns = of.now_ns(); // The client has as much time for a login as a new one.
}

void client_logins::sweep(std::uint64_t now_ns) {
  if (!book().enabled)
    return;
  drop_revoked_logins();
  const bool serves_strangers = book_->write_only || book_->anonymous;
  for (const auto& each : with_.connections)
    if (each->open() && each->client.who == nullptr &&
        (!serves_strangers || each->client.stranger.must_log_in()) &&
        now_ns - each->client.begun_ns > stranger_limit_ns) {
      each->close();
      with_.metrics.add(counter::errors_auth);
      with_.metrics.add(counter::auth_too_late);
    }
}

// -- callers ---------------------------------------------------------------------------------

void client_logins::set_caller(connection& of, caller who) {
  of.client.who = who.known() ? std::make_shared<const caller>(std::move(who)) : nullptr;
  of.client.last_access = {};
  of.client.payload_limit = payload_limit_of(of);
}

bool client_logins::count(connection& of, const caller& who) {
  auto name = who.name();
  if (with_.quotas == nullptr || name == of.client.counted_as)
    return true;
  if (!with_.quotas->join(name)) {
    with_.metrics.add(counter::quota_connections);
    if (const auto told = quota_lines_.take(of.now_ns()))
      runtime::log(runtime::log_level::warning, "too_many_connections",
                   {{"identity", name}, {"suppressed", told->held_back}});
    return false;
  }
  uncount(of);
  of.client.counted_as = std::move(name);
  return true;
}

void client_logins::uncount(connection& of) const {
  if (!of.client.counted_as.empty())
    with_.quotas->leave(of.client.counted_as);
  of.client.counted_as.clear();
}

std::optional<std::string_view> client_logins::log_in(connection& which, client_login login) {
  // Stored tokens may replace each other, as the clients of released versions expect.
  if (const auto& previous = which.client.current_caller().login;
      previous && previous->origin != login_origin::certificate && previous->user != login.user &&
      (previous->origin == login_origin::issuer || login.origin == login_origin::issuer))
    return "a second login on a connection must name the same user";
  const auto end_ms = login.end_ms;
  auto who = book_->with_login(which.client.current_caller(), std::move(login));
  if (has_too_many_groups(who))
    return too_many_groups_text;
  if (!count(which, who))
    return login_failure::too_many_connections;
  drop_subject(which.client); // The subject's user does not return when this login ends.
  which.client.subject_refusal.clear();
  which.client.login_edition = book_->edition;
  which.client.login_ends_ns =
      end_ms == 0 ? client_notes::never_ends_ns
                  : which.now_ns() + (end_ms - std::min(end_ms, with_.host.wall_ms())) * ms_in_ns;
  set_caller(which, std::move(who));
  return std::nullopt;
}

void client_logins::identify(connection& which, const runtime::tls_session& tls) {
  auto who = which.client.stranger;
  if (who.by_sasl_listener) // As in Kafka, only the login names the user there.
    return;
  for (const auto& each : tls.peer_identities())
    who.identities.push_back(wire::certificate_identity(each));
  (void)book();
  const auto subject = tls.peer_subject();
  which.client.subject = subject;
  which.client.subject_waits =
      tls.peer_is_verified() && !book_->ignores_subject(subject, who.known());
  if (book_->enabled && book_->age != cluster_age::unknown && !book_->kafka_principals &&
      !who.known() && !subject.empty())
    with_.access->note_unused_subject(subject);
  log_in_subject(which, std::move(who));
}

void client_logins::log_in_subject(connection& which, caller who) {
  auto& client = which.client;
  // Without authentication no request is checked, and so none would wait for the cluster's age.
  if (client.subject_waits && book_->age == cluster_age::unknown && !book_->enabled &&
      client.listener->login == listener_login::none &&
      book_->wants_kafka_principals.value_or(true))
    if (const auto user = book_->subject_rules.user_of(client.subject); !user) {
      report_failure(which, {}, "the certificate names no user: " + user.error());
      return which.close();
    }
  if (client.subject_waits && book_->age != cluster_age::unknown) {
    auto login = book_->login_of_subject(client.subject);
    client.subject_refusal = login ? std::string{} : login.error();
    // Under the old meaning the subject stays, because a later book may still accept it.
    if (book_->kafka_principals)
      drop_subject(client);
    if (login) {
      who = book_->with_login(std::move(who), *std::move(login));
    } else if (needs_user_of_subject(*book_, *client.listener)) {
      if (!book_->enabled) { // Without authentication no request is checked.
        report_failure(which, {}, client.subject_refusal);
        return which.close();
      }
      // The client is not User:ANONYMOUS: as on a listener with SASL, only a login gives it rights.
      client.stranger.by_sasl_listener = true;
      uncount(which);
      return set_caller(which, client.stranger);
    }
  }
  if (who.identities == client.current_caller().identities)
    return;
  if (count(which, who))
    return set_caller(which, std::move(who));
  report_failure(which, who.name(), login_failure::too_many_connections);
  which.close();
}

// Since the console checked the caller, its token may have ended, and a new ACL may have named one
// more of its groups.
void client_logins::act_for(connection& inner, const delegated_caller& delegated) {
  auto who = delegated.who;
  if (with_.access != nullptr &&
      book().has_revoked(who, with_.host.wall_ms() / 1000, delegated.login_edition))
    who = book_->with_login(std::move(who), std::nullopt);
  inner.client.login_edition = book_->edition;
  inner.client.id = "console";
  inner.client.stranger.address = who.address;
  inner.client.stranger.by_http = true;
  inner.client.who = who.known() ? std::make_shared<const caller>(std::move(who)) : nullptr;
  if (inner.client.who != nullptr)
    renew(inner);
}

// -- logins ----------------------------------------------------------------------------------

sasl_step client_logins::take_sasl_step(connection& from, sasl_mechanism& mechanism,
                                        byte_view message) {
  static login_throttle unused_throttle; // Without a source of access, every login is refused.
  const bool has_only_own_passwords = !accepts_stored_passwords(from.client);
  auto step = mechanism.step(
      message, {.book = book(),
                .throttle = with_.access != nullptr ? with_.access->logins() : unused_throttle,
                .passwords = passwords_,
                .address = from.client.stranger.address,
                .now_ns = from.now_ns(),
                .wall_ms = with_.host.wall_ms(),
                .listener_users = from.client.listener->users,
                .prefers_listener_users = has_only_own_passwords,
                .only_hash = only_scram_hash(
                    from.client.listener->offered_mechanisms(from.client.encrypted))});
  if (step.outcome == sasl_outcome::accepted && step.login.origin == login_origin::stored &&
      has_only_own_passwords)
    if (const auto* row = book_->tokens.find(step.login.user); row && !row->passwords.empty()) {
      step = sasl_step::wrong_password(row->name); // The client must not learn that it was right.
      step.reason = "the listener has no SCRAM, and accepts only its own users";
    }
  if (step.outcome == sasl_outcome::accepted)
    if (const auto why = log_in(from, step.login))
      step = sasl_step::refusal(step.login.user, *why);
  if (step.outcome == sasl_outcome::refused && step.login.origin == login_origin::issuer &&
      step.reason != login_failure::expired)
    with_.metrics.add(counter::auth_issuer_token);
  if (step.outcome == sasl_outcome::refused)
    note_failure(from, step.login.user, step.reason);
  return step;
}

void client_logins::authenticate(connection& from, byte_view payload) {
  namespace texts = wire::authenticate_text;
  const auto refuse_at_once = [&](std::string_view why) {
    note_failure(from, {}, why);
    answer_login(from, false, why);
  };
  if (!accepts_lwp_login(from.client, as_text(payload)))
    return refuse_at_once(from.client.listener->mechanism_refusal(from.client.encrypted));
  if (const auto text = as_text(payload); text.starts_with(wire::scram_login_mark)) {
    if (from.client.sasl == nullptr) {
      auto nonce = runtime::make_secret();
      if (!nonce)
        return from.refuse(errc::internal, "the system gives no random numbers");
      from.client.sasl = std::make_shared<scram_mechanism>(std::nullopt, *std::move(nonce));
    }
    return continue_sasl(
        from, std::string{text.substr(wire::scram_login_mark.size(), wire::token_bytes_max)});
  }
  from.client.sasl.reset();
  if (std::string unused;
      book().issuers != nullptr && looks_like_jwt(as_text(payload)) &&
      book_->tokens.judge(payload, 0, unused) == cluster::token_verdict::unknown) {
    from.client.sasl = std::make_shared<bearer_mechanism>(bearer_mechanism::framing::bare);
    return continue_sasl(from, std::string{as_text(payload)});
  }
  if (!wire::decode_authenticate(payload))
    return refuse_at_once(payload.empty()                           ? texts::no_token
                          : payload.size() <= wire::token_bytes_max ? texts::not_utf8
                                                                    : texts::unknown_token);
  if (!book().enabled) // A client that shows a token believes that tokens count here.
    return refuse_at_once("Authentication is disabled on this server");
  std::string name;
  const auto verdict = book_->tokens.judge(payload, with_.host.wall_ms() / 1000, name);
  if (verdict == cluster::token_verdict::unknown && !book_->complete)
    return from.refuse(errc::forward_failed, "the cluster's users are being loaded; try again");
  std::optional refusal = verdict == cluster::token_verdict::expired
                              ? login_failure::expired
                              : login_failure::wrong_credentials;
  if (verdict == cluster::token_verdict::known)
    refusal = log_in(from, {.user = name});
  if (!refusal)
    return answer_login(from, true, texts::accepted);
  note_failure(from, name, *refusal);
  delay(from, {from.address(0), from.now_ns() + failed_login_delay_ns, std::string{*refusal}});
}

void client_logins::continue_sasl(connection& from, std::string message) {
  auto step = take_sasl_step(from, *from.client.sasl, as_bytes(message));
  if (step.outcome == sasl_outcome::wait)
    return delay(from, {from.address(0), step.until_ns, {}, std::move(message)});
  if (step.outcome != sasl_outcome::challenge)
    from.client.sasl.reset();
  if (step.outcome == sasl_outcome::retry && step.text.empty())
    step.text = "the cluster's users are being loaded; try again";
  if (step.outcome == sasl_outcome::retry)
    from.refuse(errc::forward_failed, step.text);
  else if (step.outcome == sasl_outcome::refused)
    delay(from, {from.address(0), std::max(step.until_ns, from.now_ns() + failed_login_delay_ns),
                 std::move(step.text)});
  else
    answer_login(from, true, step.text);
}

// -- failures --------------------------------------------------------------------------------

void client_logins::note_failure(connection& from, std::string_view user, std::string_view why) {
  user = user.substr(0, wire::group_name_bytes_max);
  with_.metrics.add(counter::errors_auth);
  if (why == login_failure::wrong_credentials)
    with_.metrics.add(counter::auth_unknown_token);
  if (why == login_failure::expired)
    with_.metrics.add(counter::auth_expired_token);
  ++from.client.failed_logins;
  report_failure(from, user, why);
  with_.audit.refused({.identity = user.empty() ? caller{}.name() : wire::user_identity(user),
                       .client_id = from.client.id,
                       .address = from.client.stranger.address,
                       .command = wire::name_of(wire::command::authenticate),
                       .outcome = "login failed: " + std::string{why}},
                      from.client.audited, from.now_ns());
}

// The client hears the same for an unknown user and a wrong password. The operator is told which.
void client_logins::report_failure(const connection& of, std::string_view user,
                                   std::string_view why) const {
  if (with_.clients == nullptr || of.client.inner)
    return;
  const auto report = [&](std::string reason, std::string_view message) {
    with_.clients->refuse({.address = of.client.stranger.address,
                           .user = std::string{user},
                           .client_id = of.client.id,
                           .reason = std::move(reason),
                           .message = std::string{message}});
  };
  if (why == login_failure::expired)
    report("expired_token", "the token has expired");
  else if (why == login_failure::too_many_connections)
    report("too_many_connections", "the quota of connections is used up");
  else if (why != login_failure::wrong_credentials)
    report("login_failed", why);
  else if (user.empty())
    report("unknown_token", "the token is unknown, or was revoked");
  else if (book_->tokens.find(user) == nullptr &&
           !std::ranges::contains(of.client.listener->users, user, &cluster::token_row::name))
    report("unknown_user", "no user or token has this name");
  else
    report("wrong_password", "the password or token is not that of the user");
}

// -- delays ----------------------------------------------------------------------------------

void client_logins::wake_at(connection& which, std::uint64_t at_ns) {
  delay(which, {which.address(0), at_ns});
}

void client_logins::delay(connection& of, delayed_login what) {
  of.expect_wait(what.until_ns - std::min(what.until_ns, of.now_ns()));
  with_.host.wake_logins(what.until_ns);
  delayed_.push_back(std::move(what));
}

void client_logins::end_delays(std::uint64_t now_ns) {
  for (auto& each : std::exchange(delayed_, {})) {
    auto* const waiting = with_.host.find(each.from);
    if (waiting == nullptr)
      continue;
    if (each.until_ns > now_ns)
      delay(*waiting, std::move(each));
    else if (each.message && waiting->client.sasl != nullptr)
      continue_sasl(*waiting, *std::move(each.message));
    else if (each.refusal.empty())
      waiting->activate();
    else
      answer_login(*waiting, false, each.refusal);
  }
}

} // namespace lance::actors
