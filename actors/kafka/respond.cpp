// The part of session that serves requests other than Produce and Fetch: each has its function in
// handlers.hpp, but for those that are about the connection itself.
#include <algorithm>
#include <limits>
#include <utility>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/session.hpp"
#include "wire/control.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

// Mechanisms.
constexpr std::string_view plain = "PLAIN";
constexpr std::string_view scram_sha_256 = "SCRAM-SHA-256";
constexpr std::string_view scram_sha_512 = "SCRAM-SHA-512";

/// Of the token a PLAIN client sends as password; its name is the user.
struct credentials {
  std::string_view user;
  std::string_view token;
};

// An identity to act for, which may be empty, the user and the password, with a zero between them
// (RFC 4616).
std::optional<credentials> read_plain(byte_view bytes) noexcept {
  const auto text = as_text(bytes);
  const auto first = text.find('\0');
  const auto second = first == std::string_view::npos ? first : text.find('\0', first + 1);
  if (second == std::string_view::npos)
    return std::nullopt;
  return credentials{text.substr(first + 1, second - first - 1), text.substr(second + 1)};
}

} // namespace

// Nothing: the token is good, and has the name that the client gave.
task<std::optional<std::string_view>> session::check(byte_view bytes) {
  const auto shown = read_plain(bytes);
  if (!shown)
    co_return "the credentials are not those of the PLAIN mechanism";
  const auto user = std::string{shown->user};
  const auto reply = co_await ask(wire::command::authenticate, bytes_of(shown->token));
  const auto judged = reply ? wire::decode_authenticate_reply(*reply) : fail(errc::invalid_request);
  if (!judged || !judged->accepted)
    co_return "authentication failed: the password is a token of LANCE, the user its name";
  const auto& who = connection_.client.who;
  const bool named = who == nullptr ||
                     std::ranges::find(who->identities, "token:" + user) != who->identities.end();
  if (!named)
    co_return "authentication failed: the token has another name than the user";
  co_return std::nullopt;
}

// After a handshake of version 0 the client sends what the mechanism wants, and nothing around it.
task<> session::authenticate_raw() {
  const auto bytes = input_.left();
  if (bytes > stranger_frame_bytes)
    co_await end("the credentials are too long");
  const auto shown = co_await input_.bytes(bytes);
  body_.assign(shown.begin(), shown.end());
  while (!connection_.replies().empty())
    co_await input_.again();
  connection_.begin_request(connection_.now_ns());
  connection_.replies().open({.kind = reply_kind::body, .began_ns = connection_.request_ns()});
  const auto judged = co_await log_in(body_);
  if (judged.refusal)
    co_await end(*judged.refusal);
  raw_authentication_ = !judged.over;
  std::vector<std::byte> frame(length_bytes);
  store_be(frame.data(), static_cast<std::uint32_t>(judged.answer.size()));
  std::ranges::copy(as_bytes(judged.answer), std::back_inserter(frame));
  send(std::move(frame));
}

task<session::login_step> session::log_in(byte_view message) {
  login_step judged;
  if (scram_)
    judged = continue_scram(as_text(message));
  else
    judged.refusal = co_await check(message);
  co_return judged;
}

session::login_step session::continue_scram(std::string_view message) {
  if (scram_->token.empty())
    return challenge(message);
  const auto login = *std::exchange(scram_, std::nullopt);
  auto exchange = login.exchange;
  auto proof = exchange.finish(message);
  const auto row = host_.token(login.token); // it may have been revoked or changed meanwhile
  const bool good = proof && row && row->password(exchange.hash()) == login.password;
  const auto refusal =
      host_.log_in(connection_, login.token,
                   good ? cluster::token_verdict::known : cluster::token_verdict::unknown);
  return refusal ? login_step{.refusal = refusal} : login_step{.answer = *std::move(proof)};
}

session::login_step session::challenge(std::string_view message) {
  const auto user = scram_->exchange.begin(message);
  if (!user || user->empty())
    return {.refusal = "the message is not the first one of SCRAM"};
  const auto row = host_.token(*user);
  if (!row)
    switch (row.error().code) {
    case errc::unsupported:
      return {.refusal = "authentication is disabled on this server"};
    case errc::forward_failed:
      return {.refusal = "the cluster's tokens are being loaded; try again"};
    case errc::not_authenticated:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::expired)};
    default:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
    }
  const auto password = row->password(scram_->exchange.hash());
  if (!password && !row->passwords.empty())
    return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
  if (!password)
    return {.refusal =
                "this token is older than SCRAM in LANCE: revoke it and create it again (lnc "
                "token), or use PLAIN over TLS"};
  scram_->token = *user;
  scram_->password = *password;
  return {.answer = scram_->exchange.challenge(*password), .over = false};
}

template <class Request, class Respond>
task<std::vector<std::byte>> session::answer_with(Respond respond_to) {
  const auto request = read_message<Request>(head_, body_);
  if (!request)
    co_await end("the request does not have the layout of its version");
  const auto response = co_await respond_to(*request);
  co_return response_frame(head_, response);
}

task<std::vector<std::byte>> session::respond() {
  request_context& node = *this;
  const auto plainly = [&node](const auto& request) { return kafka::respond(node, request); };
  if (head_.key == api_versions_request::api.key)
    co_await wait_for_formats();
  if (!head_.served)
    co_return api_versions_frame(head_, upgraded() ? service::all : service::description);
  switch (head_.key) {
  case api_versions_request::api.key:
    co_return api_versions_frame(head_, upgraded() ? service::all : service::description);
  case metadata_request::api.key: {
    auto request = read_message<metadata_request>(head_, body_);
    if (!request)
      co_await end("the request does not have the layout of its version");
    if (head_.version == 0 && request->topics && request->topics->empty())
      request->topics.reset(); // there is no other way to ask for all
    if (!upgraded())
      request->allow_auto_topic_creation = false;
    const auto response = co_await kafka::respond(node, *request);
    co_return response_frame(head_, response);
  }
  case describe_groups_request::api.key:
    co_return co_await answer_with<describe_groups_request>(
        [&](const auto& request) { return kafka::respond(node, request, head_.version); });
  case join_group_request::api.key:
  case sync_group_request::api.key:
  case leave_group_request::api.key:
  case heartbeat_request::api.key:
    co_return co_await pass_to_group(node, head_, body_);
  case find_coordinator_request::api.key:
    co_return co_await answer_with<find_coordinator_request>(plainly);
  case list_offsets_request::api.key:
    co_return co_await answer_with<list_offsets_request>(plainly);
  case offset_for_leader_epoch_request::api.key:
    co_return co_await answer_with<offset_for_leader_epoch_request>(plainly);
  case offset_commit_request::api.key:
    co_return co_await answer_with<offset_commit_request>(plainly);
  case offset_fetch_request::api.key:
    co_return co_await answer_with<offset_fetch_request>(plainly);
  case list_groups_request::api.key:
    co_return co_await answer_with<list_groups_request>(plainly);
  case delete_groups_request::api.key:
    co_return co_await answer_with<delete_groups_request>(plainly);
  case consumer_group_heartbeat_request::api.key:
    co_return co_await answer_with<consumer_group_heartbeat_request>(plainly);
  case consumer_group_describe_request::api.key:
    co_return co_await answer_with<consumer_group_describe_request>(plainly);
  case describe_acls_request::api.key:
    co_return co_await answer_with<describe_acls_request>(plainly);
  case create_acls_request::api.key:
    co_return co_await answer_with<create_acls_request>(plainly);
  case delete_acls_request::api.key:
    co_return co_await answer_with<delete_acls_request>(plainly);
  case describe_client_quotas_request::api.key:
    co_return co_await answer_with<describe_client_quotas_request>(plainly);
  case alter_client_quotas_request::api.key:
    co_return co_await answer_with<alter_client_quotas_request>(plainly);
  case describe_user_scram_credentials_request::api.key:
    co_return co_await answer_with<describe_user_scram_credentials_request>(plainly);
  case alter_user_scram_credentials_request::api.key:
    co_return co_await answer_with<alter_user_scram_credentials_request>(plainly);
  case describe_log_dirs_request::api.key:
    co_return co_await answer_with<describe_log_dirs_request>(plainly);
  case alter_replica_log_dirs_request::api.key:
    co_return co_await answer_with<alter_replica_log_dirs_request>(plainly);
  case list_partition_reassignments_request::api.key:
    co_return co_await answer_with<list_partition_reassignments_request>(plainly);
  case alter_partition_reassignments_request::api.key:
    co_return co_await answer_with<alter_partition_reassignments_request>(plainly);
  case elect_leaders_request::api.key:
    co_return co_await answer_with<elect_leaders_request>(plainly);
  case describe_quorum_request::api.key:
    co_return co_await answer_with<describe_quorum_request>(plainly);
  case describe_topic_partitions_request::api.key:
    co_return co_await answer_with<describe_topic_partitions_request>(plainly);
  case list_config_resources_request::api.key:
    co_return co_await answer_with<list_config_resources_request>(plainly);
  case offset_delete_request::api.key:
    co_return co_await answer_with<offset_delete_request>(plainly);
  case create_topics_request::api.key:
    co_return co_await answer_with<create_topics_request>(plainly);
  case delete_topics_request::api.key:
    co_return co_await answer_with<delete_topics_request>(plainly);
  case delete_records_request::api.key:
    co_return co_await answer_with<delete_records_request>(plainly);
  case describe_cluster_request::api.key:
    co_return co_await answer_with<describe_cluster_request>(plainly);
  case create_partitions_request::api.key:
    co_return co_await answer_with<create_partitions_request>(plainly);
  case describe_configs_request::api.key:
    co_return co_await answer_with<describe_configs_request>(plainly);
  case alter_configs_request::api.key:
    co_return co_await answer_with<alter_configs_request>(plainly);
  case incremental_alter_configs_request::api.key:
    co_return co_await answer_with<incremental_alter_configs_request>(plainly);
  case init_producer_id_request::api.key:
    co_return co_await answer_with<init_producer_id_request>(
        [this](const auto& request) { return identify_producer(request); });
  case sasl_handshake_request::api.key:
    co_return co_await answer_with<sasl_handshake_request>(
        [this](const auto& request) { return choose_mechanism(request); });
  case sasl_authenticate_request::api.key:
    co_return co_await answer_with<sasl_authenticate_request>(
        [this](const auto& request) { return authenticate(request); });
  default:
    break;
  }
  co_await end("the node does not serve this request");
  co_return std::vector<std::byte>{};
}

// A new cluster raises its formats within seconds, and a client asks only once what there is.
task<> session::wait_for_formats() {
  constexpr std::uint64_t patience_ns = 3 * s_in_ns;
  waits_for_time_ = true;
  while (!upgraded() && connection_.now_ns() < connection_.request_ns() + patience_ns)
    co_await input_.event();
  waits_for_time_ = false;
}

// A producer that sends its id gets the next epoch; a new producer gets an unused id.
task<init_producer_id_response>
session::identify_producer(const init_producer_id_request& request) {
  constexpr auto last_epoch = std::numeric_limits<std::int16_t>::max() - 1;
  init_producer_id_response answer;
  if (request.transactional_id) {
    answer.error_code =
        number_of(error_code::invalid_request); // transactions are not supported yet
    answer.producer_epoch = -1;
  } else if (request.producer_id > 0 && request.producer_epoch >= 0 &&
             request.producer_epoch < last_epoch) {
    answer.producer_id = request.producer_id;
    answer.producer_epoch = static_cast<std::int16_t>(request.producer_epoch + 1);
  } else {
    answer.producer_id = static_cast<std::int64_t>(tools_->random() >> 1U) | 1;
  }
  co_return answer;
}

// A token in clear text is everybody's on the way.
task<sasl_handshake_response> session::choose_mechanism(const sasl_handshake_request& request) {
  sasl_handshake_response answer;
  answer.mechanisms = {scram_sha_256, scram_sha_512};
  if (connection_.client.encrypted)
    answer.mechanisms.push_back(plain);
  scram_.reset();
  raw_authentication_ = false;
  if (std::ranges::find(answer.mechanisms, request.mechanism) == answer.mechanisms.end()) {
    answer.error_code = number_of(error_code::unsupported_sasl_mechanism);
    co_return answer;
  }
  if (request.mechanism != plain) {
    auto chance = runtime::make_secret();
    if (!chance) {
      answer.error_code = number_of(error_code::unknown_server_error);
      co_return answer;
    }
    const auto hash = request.mechanism == scram_sha_256 ? runtime::scram_hash::sha_256
                                                         : runtime::scram_hash::sha_512;
    scram_.emplace(scram_login{.exchange = {hash, *std::move(chance)}});
  }
  raw_authentication_ = head_.version == 0;
  co_return answer;
}

task<sasl_authenticate_response> session::authenticate(const sasl_authenticate_request& request) {
  sasl_authenticate_response answer;
  if (!connection_.client.encrypted && !scram_) {
    answer.error_code = number_of(error_code::illegal_sasl_state);
    answer.error_message = "PLAIN is served over TLS only";
    co_return answer;
  }
  auto judged = co_await log_in(request.auth_bytes);
  if (judged.refusal) {
    answer.error_code = number_of(error_code::sasl_authentication_failed);
    answer.error_message = judged.refusal;
    parting_ = true;
  }
  answer.auth_bytes = as_bytes(keep(std::move(judged.answer)));
  co_return answer;
}

} // namespace lance::actors::kafka
