#include "actors/kafka/session.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "actors/kafka/request_table.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/messages/replies.hpp"
#include "actors/net/lwp_protocol.hpp"
#include "actors/net/partitions_body.hpp"
#include "actors/net/socket_ends.hpp"
#include "cluster/security/quota.hpp"
#include "runtime/block_cache.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::kafka {

using wire::kafka::length_bytes;

namespace {

constexpr std::size_t head_bytes = 8; // that all requests have

constexpr std::string_view tables_not_current =
    "this node's metadata is not current: it starts, belongs to no cluster, or reaches no "
    "majority; the client has to ask another node";

/// Requests other than Produce lie in memory as a whole.
constexpr std::size_t body_bytes_max = 4 * MiB;

/// A consumer that has not fetched for so long has no claim to its fetch session.
constexpr std::uint64_t idle_fetch_session_ns = 30 * s_in_ns;

/// JoinGroup and SyncGroup wait for the other members, for as long as those allow.
constexpr std::uint64_t rebalance_wait_ns = 24ULL * 3600 * s_in_ns;

/// Returns how many bytes of records the node reads for a request, without runs. An answer holds
/// reply buffers until it has left. So it is longer than LWP's only if the client has raised the
/// limit of a single partition, as consumers do that are far away.
std::uint32_t answer_bytes_for(std::int32_t max_bytes, std::int32_t partition_bytes) noexcept {
  const auto most = std::clamp(static_cast<std::uint32_t>(std::max(partition_bytes, 0)),
                               fetched_bytes_max, long_fetched_bytes_max);
  return std::min(static_cast<std::uint32_t>(std::max(max_bytes, 1)), most);
}

// Clients send these requests to a leader, to a coordinator or to each broker, and so never to a
// mere bootstrap address.
bool goes_to_advertised_address(std::int16_t key) noexcept {
  using namespace wire::kafka;
  static constexpr std::array keys{produce_request::api.key,
                                   wire::kafka::fetch_request::api.key,
                                   list_offsets_request::api.key,
                                   offset_commit_request::api.key,
                                   offset_fetch_request::api.key,
                                   heartbeat_response::api.key,
                                   consumer_group_heartbeat_response::api.key,
                                   describe_groups_request::api.key,
                                   list_groups_request::api.key,
                                   describe_log_dirs_request::api.key};
  return std::ranges::find(keys, key) != keys.end();
}

} // namespace

protocol_factory speaks_both(const options& chosen) {
  // Each network actor has a copy of the function, and so tools of its own.
  return [chosen, tools = std::shared_ptr<lane_tools>{}](
             std::byte first, connection& on, protocol_host& host,
             assembly_budget& budget) mutable -> std::unique_ptr<client_protocol> {
    // A request begins with its length, which is below 100 MiB.
    if (first > std::byte{wire::kafka::request_bytes_max >> 24U})
      return begin_lwp_with_formats(first, on, host, budget, chosen.formats);
    if (tools == nullptr) {
      tools = std::make_shared<lane_tools>();
      tools->chosen = chosen;
      tools->metrics = &chosen.metrics->add_lane();
    }
    return std::make_unique<session>(on, host, budget, tools);
  };
}

session::session(connection& on, protocol_host& host, assembly_budget& budget,
                 std::shared_ptr<lane_tools> tools)
    : connection_(on), host_(host), tools_(std::move(tools)), input_(budget), running_(run()),
      fetch_session_(tools_->chosen.fetch_sessions) {
  connection_.client.wide_fetches = true;
  connection_.client.activity.protocol = wire::spoken_protocol::kafka;
}

// -- in --------------------------------------------------------------------------------------

bool session::read(received_bytes& from) {
  run_.reset();
  input_.attach(from);
  for (const auto ticket : std::exchange(half_answered_, {}))
    answer_if_done(calls_.of(produce_calls::number_of(ticket, 0)));
  const bool retries = input_.now() == input::state::wants_retry;
  if (!std::exchange(begun_, true))
    running_.begin();
  if (input_.now() == input::state::idle &&
      (answer_ || fetched_ || fetch_evicted_ || waits_for_time_))
    input_.resume();
  if (retries || input_.now() != input::state::wants_retry) // else it has paused in this very call
    input_.read(from);
  if (input_.overrun()) {
    connection_.close();
    return true;
  }
  if (input_.now() == input::state::wants_memory)
    host_.wants_assembly(connection_);
  return input_.now() != input::state::wants_retry;
}

client_protocol::torn session::torn_request() const noexcept {
  if (!in_request_ || input_.now() != input::state::wants_bytes)
    return torn::none;
  return input_.holds_buffers() ? torn::holds_buffers : torn::begun;
}

// Empty: the request is served to this client, now.
std::string_view session::refusal() {
  using namespace wire::kafka;
  const auto is = [this](std::int16_t key) { return head_.key == key; };
  const bool introduces = is(api_versions_request::api.key) ||
                          is(sasl_handshake_request::api.key) ||
                          is(sasl_authenticate_request::api.key);
  // A client with only a certificate has no login that could fail, and after a closed connection it
  // reports that all brokers are down. So the guard answers its first requests with their errors.
  // Under the old meaning of principals the connection keeps its subject, and is a stranger's.
  const bool learns_why = !connection_.client.subject_refusal.empty() &&
                          !connection_.client.subject_waits &&
                          (is(metadata_request::api.key) || is(find_coordinator_request::api.key) ||
                           is(init_producer_id_request::api.key));
  if (!introduces && !learns_why && !host_.knows(connection_)) {
    host_.note_refusal(connection_, find_request(head_.key)->name, nullptr, {},
                       permission::not_authenticated);
    const auto& about_subject = connection_.client.subject_refusal;
    return about_subject.empty() ? "authentication required" : std::string_view{about_subject};
  }
  if (!introduces && !is(metadata_request::api.key) && !upgraded())
    return host_.view().tables == tables_status::current
               ? "the cluster's upgrade is not finished: run lnc cluster upgrade --finish"
               : tables_not_current;
  return {};
}

input::pause session::end(std::string_view why) {
  note_closing(why);
  if (const auto told = tools_->refusals.take(connection_.now_ns()))
    runtime::log(runtime::log_level::warning, "kafka_client_refused",
                 {{"client", client_},
                  {"address", client_host()},
                  {"request", head_.key},
                  {"version", head_.version},
                  {"reason", why},
                  {"suppressed", told->held_back}});
  // franz-go takes an orderly end before the first response for wrong settings of TLS or SASL, and
  // fails its buffered records. After a reset it retries.
  if (why == tables_not_current && connection_.open())
    reset_connection(connection_.client.descriptor);
  connection_.close();
  return input_.event(); // which never comes
}

task<> session::run() {
  const auto known_bytes_max = wire::kafka::request_bytes_max;
  for (;;) {
    input_.begin_request(length_bytes);
    const auto length =
        wire::kafka::load_be<std::uint32_t>((co_await input_.bytes(length_bytes)).data());
    in_request_ = true;
    head_ = {};
    if (length > (host_.knows(connection_) ? known_bytes_max : login_bytes_max()))
      co_await end("the request is too long, or the client has to authenticate first");
    input_.begin_request(length);
    if (std::exchange(raw_authentication_, false)) {
      co_await authenticate_raw();
    } else {
      co_await read_head();
      if (connection_.now_ns() >= connection_.client.login_ends_ns)
        co_await end_unless_login();
      if (goes_to_advertised_address(head_.key))
        connection_.client.activity.follows_metadata = true;
      if (const auto why = refusal(); !why.empty())
        co_await end(why);
      if (api_ != nullptr && head_.key == wire::kafka::produce_request::api.key)
        co_await produce();
      else
        co_await serve();
    }
    in_request_ = false;
    if (connection_.spend(0))
      co_await input_.again();
  }
}

task<> session::read_head() {
  const auto* const fixed = (co_await input_.bytes(head_bytes)).data();
  head_.key = wire::kafka::load_be<std::int16_t>(fixed);
  head_.version = wire::kafka::load_be<std::int16_t>(fixed + 2);
  head_.correlation = wire::kafka::load_be<std::int32_t>(fixed + 4);
  api_ = wire::kafka::find_api(head_.key);
  const bool fits =
      api_ != nullptr && head_.version >= api_->oldest && head_.version <= api_->newest;
  if (!fits) {
    // A newer client asks for versions in one that it hopes for, and reads the answer all the same.
    if (head_.key != wire::kafka::api_versions_request::api.key)
      co_await end("the node does not serve this request in this version");
    api_ = nullptr;
    co_await input_.skip(input_.left());
    co_return;
  }
  head_.served = true;
  // In all versions its length has two bytes.
  const auto name = co_await input_.length(false, sizeof(std::int16_t));
  const auto name_bytes = name < 0 ? std::size_t{0} : static_cast<std::size_t>(name);
  const auto client = co_await input_.bytes(name_bytes);
  if (client_ != as_text(client) || connection_.client.quota_client.empty()) {
    client_ = as_text(client);
    connection_.client.id = client_.substr(0, wire::group_name_bytes_max);
    connection_.client.quota_client = cluster::client_word(client_);
    connection_.client.activity.renamed = true;
  }
  if (head_.version >= api_->flexible)
    co_await read_tags();
}

// Of later versions: nothing that is known here.
task<> session::read_tags() {
  // As lengths these numbers would be one less.
  const auto count = co_await input_.length(true, 0);
  for (std::int64_t i = 0; i <= count; ++i) {
    co_await input_.length(true, 0); // the field's number
    const auto bytes = co_await input_.length(true, 0);
    co_await input_.skip(static_cast<std::size_t>(bytes + 1));
    if (connection_.spend(0))
      co_await input_.again();
  }
}

// One request at a time, after all before it have been answered.
task<> session::serve() {
  if (input_.left() > body_bytes_max)
    co_await end("the request is too long");
  const auto bytes = input_.left();
  co_await input_.payload(bytes);
  body_.clear();
  body_.reserve(bytes);
  for (const auto piece : input_.pieces())
    body_.insert(body_.end(), piece.begin(), piece.end());
  input_.release();
  while (!connection_.replies().empty())
    co_await input_.again();
  connection_.begin_request(connection_.now_ns());
  connection_.replies().open({.kind = reply_kind::body, .began_ns = connection_.request_ns()});
  if (judge_by_tables(host_.view(), head_, body_, connection_.now_ns()) != tables_verdict::answer)
    co_await wait_for_tables();
  if (head_.key == wire::kafka::fetch_request::api.key) {
    co_await fetch();
  } else {
    auto response = co_await respond();
    while (response && response->empty()) { // A JoinGroup waits, and pass_to_group() bounds that.
      constexpr std::uint64_t join_retry_ns = 250 * ms_in_ns;
      co_await wait_until(connection_.now_ns() + join_retry_ns);
      response = co_await respond();
    }
    if (waits_for_link(host_.view(), head_)) { // The link has ended while other connections ran.
      co_await wait_for_tables();
      response = co_await respond();
    }
    if (!response)
      co_await end("the request does not have the layout of its version");
    count_answered(head_.key, connection_.request_ns());
    send(*std::move(response));
  }
  texts_.release();
  if (body_.capacity() > pending_bytes_min / 2)
    body_ = std::vector<std::byte>{}; // frees its memory, which `= {}` does not
}

std::string_view session::keep(std::string text) {
  auto* const kept = static_cast<char*>(texts_.allocate(text.size(), 1));
  std::ranges::copy(text, kept);
  return {kept, text.size()};
}

task<> session::wait_for_tables() {
  const auto judge = [this] {
    return judge_by_tables(host_.view(), head_, body_, connection_.now_ns());
  };
  auto verdict = judge();
  waits_for_time_ = true;
  while (verdict != tables_verdict::answer &&
         connection_.now_ns() < connection_.request_ns() + tables_wait_ns) {
    co_await input_.event();
    verdict = judge();
  }
  waits_for_time_ = false;
  if (verdict == tables_verdict::wait_or_close)
    co_await end(tables_not_current);
}

// A new cluster raises its formats within seconds, and a client asks only once what there is.
task<> session::wait_for_formats() {
  constexpr std::uint64_t patience_ns = 3 * s_in_ns;
  waits_for_time_ = true;
  while (!upgraded() && connection_.now_ns() < connection_.request_ns() + patience_ns)
    co_await input_.event();
  waits_for_time_ = false;
  // A node with a new disk has the oldest formats until it has read those of its cluster.
  if (!upgraded() && host_.view().tables != tables_status::current)
    co_await end(tables_not_current);
}

// -- what the node is asked ------------------------------------------------------------------

task<> session::wait_before_retry() {
  return wait_until(connection_.now_ns() + 50 * ms_in_ns);
}

task<command_answer> session::ask(wire::command code, std::vector<std::byte> payload) {
  const auto header = wire::seal(wire::control_header(code), sums, payload);
  const byte_view piece{payload};
  answer_.reset();
  if (code == wire::command::fetch_partitions) // the node remembers the last one of a connection
    fetch_session_.forget_node();
  while (!host_.request(connection_, {header, sums, {&piece, 1}})) {
    host_.wants_memory(connection_);
    co_await input_.again();
  }
  if (head_.key == wire::kafka::join_group_request::api.key ||
      head_.key == wire::kafka::sync_group_request::api.key) {
    connection_.expect_wait(rebalance_wait_ns);
    payload = std::vector<std::byte>{}; // the coordinator has its own copy
  }
  while (!answer_) // it may have been there at once
    co_await input_.event();
  co_return *std::exchange(answer_, std::nullopt);
}

task<std::vector<command_answer>> session::ask_all(wire::command code,
                                                   std::vector<std::vector<std::byte>> payloads) {
  LANCE_CHECK(payloads.size() <= overlapping_commands_max, payloads.size());
  std::vector<command_answer> answers;
  answers.reserve(payloads.size());
  if (payloads.size() == 1) {
    auto only = co_await ask(code, std::move(payloads.front()));
    answers.push_back(std::move(only));
    co_return answers;
  }
  answer_.reset();
  part_answers_.resize(payloads.size());
  for (std::size_t at = 0; at < payloads.size(); ++at) {
    const byte_view piece{payloads[at]};
    const auto header = wire::seal(wire::control_header(code), sums, piece);
    const client_frame frame{header, sums, {&piece, 1}};
    connection_.begin_part(at + 1);
    while (!host_.request(connection_, frame)) {
      host_.wants_memory(connection_);
      co_await input_.again();
    }
  }
  connection_.begin_part(0);
  for (auto& each : part_answers_) {
    while (!each) {
      answer_.reset();
      co_await input_.event();
    }
    answers.push_back(*std::move(each));
  }
  answer_.reset();
  part_answers_.clear();
  co_return answers;
}

void session::answer_part(std::size_t part, const control_reply& reply) {
  LANCE_CHECK(part <= part_answers_.size(), part, part_answers_.size());
  auto& to = part_answers_[part - 1];
  if (reply.code == wire::command::error_response) {
    const auto why = wire::parse_error(as_text(reply.payload));
    to = tl::unexpected{refused_command{why.code, std::string{why.sentence}}};
  } else {
    to = reply.payload;
  }
  answer_.emplace(); // With an answer set, read() resumes ask_all().
  connection_.activate();
}

void session::answer(const control_reply& reply) {
  if (produce_calls::is_batch(reply.to.ticket))
    return source_answered(reply);
  if (const auto part = connection::part_of(reply.to.ticket); part > 0)
    return answer_part(part, reply);
  if (reply.code == wire::command::error_response) {
    const auto why = wire::parse_error(as_text(reply.payload));
    if (!std::exchange(fetching_, false))
      answer_ = tl::unexpected{refused_command{why.code, std::string{why.sentence}}};
    else if (resumes_fetch_ && why.code == errc::invalid_request)
      fetch_evicted_ = true;
    else
      return refuse_fetch(wire::kafka::code_of_fetch(why.code));
  } else {
    answer_ = std::vector<std::byte>{reply.payload.begin(), reply.payload.end()};
  }
  connection_.activate();
}

void session::answer(fetched_partitions what) {
  if (connection::part_of(what.ticket) > 0) { // A shard of this node answers a lookup of ask_all().
    (void)relay(what.ticket, frame_of(*what.older, sums));
    return;
  }
  if (std::exchange(fetching_, false)) {
    std::size_t relayed = 0;
    for (const auto& each : what.nodes)
      relayed += each.frame.size();
    if (relayed > send_buffer_bytes && !connection_.keep_answer(relayed))
      what.nodes.clear(); // too many lie there for slow clients: asked again, they come again
    fetched_ =
        std::allocate_shared<fetch_answer>(runtime::block_allocator<fetch_answer>{}, head_,
                                           fetch_session_, std::move(what), tools_->answer_lists);
    if (fetched_->is_written())
      charge_fetched();
  } else {
    // The fetch was that of another request, such as ListOffsets, which reads little.
    auto frame =
        what.older ? frame_of(*what.older, sums) : partitions_body{std::move(what), sums}.whole();
    const auto judged = wire::judge_header(frame, sums, ~std::uint32_t{0});
    frame.erase(frame.begin(), frame.begin() + wire::frame_header_bytes);
    if (wire::command_of(judged.header) == wire::command::error_response) {
      const auto why = wire::parse_error(as_text(frame));
      answer_ = tl::unexpected{refused_command{why.code, std::string{why.sentence}}};
    } else {
      answer_ = std::move(frame);
    }
  }
  connection_.activate();
}

bool session::relay(std::uint64_t ticket, std::vector<std::byte> frame) {
  const auto judged = wire::judge_header(frame, sums, ~std::uint32_t{0});
  const auto payload = byte_view{frame}.subspan(wire::frame_header_bytes);
  if (!produce_calls::is_batch(ticket)) {
    control_reply reply;
    reply.to.ticket = ticket;
    reply.code = wire::command_of(judged.header);
    reply.payload.assign(payload.begin(), payload.end());
    answer(reply);
    return true;
  }
  auto& call = calls_.of(ticket);
  forwarded_.answered(produce_calls::at(call, ticket).log.value);
  if (wire::classify(judged.header) != wire::frame_kind::ack) {
    const auto why = wire::parse_error(as_text(payload));
    // A disk error arrives as `internal`. Clients would give up a batch that may be stored.
    reject_partition(ticket, why.code == errc::internal ? errc::io_failed : why.code);
  } else if (const auto first = wire::place_told(judged.header)) {
    complete_partition(ticket, error_code::none, static_cast<std::int64_t>(first->value));
  } else { // The batch lies before the last five, so the log cannot tell whether it is stored.
    complete_partition(ticket, error_code::out_of_order_sequence_number, -1);
  }
  connection_.activate();
  return true;
}

// -- fetches ---------------------------------------------------------------------------------

// Other connections run between the steps of a wide fetch. Only this coroutine uses the fetch
// session meanwhile, because tick() evicts none during a request.
task<> session::fetch() {
  const bool is_long = body_.size() >= clock_check_bytes;
  result<wire::kafka::fetch_request> request;
  if (is_long)
    request = co_await read_in_turns<wire::kafka::fetch_request>(*this, head_, body_);
  else
    request = wire::kafka::read_message<wire::kafka::fetch_request>(head_, body_);
  if (!request)
    co_await end("the request does not have the layout of its version");
  std::size_t partitions = 0;
  std::int32_t partition_bytes = 0;
  for (const auto& each : request->topics) {
    partitions += each.partitions.size();
    for (const auto& one : each.partitions)
      partition_bytes = std::max(partition_bytes, one.partition_max_bytes);
  }
  static_assert(wire::wide_fetch_partitions_max == 65'536);
  if (partitions > wire::wide_fetch_partitions_max)
    co_await end("a fetch may name at most 65,536 partitions");
  const auto fresh = static_cast<std::int32_t>(tools_->random() % 0x7fff'fffeU) + 1;
  auto fault = error_code::none;
  if (is_long || fetch_session_.is_wide())
    fault = co_await fetch_session_.take_in_turns(*this, *request, head_.version, fresh);
  else
    fault = fetch_session_.take(*request, head_.version, fresh);
  const bool is_wide = fetch_session_.is_wide();
  if (is_wide)
    co_await next_turn();
  else if (is_long)
    co_await share_lane(clock_check_bytes);
  fetched_.reset();
  if (fault != error_code::none) {
    refuse_fetch(fault);
  } else {
    partition_bytes_max_ =
        std::max(partition_bytes, fetch_session_.incremental() ? partition_bytes_max_ : 0);
    const auto node = host_.view();
    fetch_session_.resolve(node.topics, node.nodes.cluster, node.tables);
    const bool fenced = !stands_alone() && fetch_session_.fence(node.leaders);
    const bool redirected = (!request->rack_id.empty() || connection_.client.followers) &&
                            choose_replicas(request->rack_id);
    const bool at_once =
        fenced || redirected || request->min_bytes <= 0 || fetch_session_.must_not_wait();
    if (!request->rack_id.empty() && reads_by_rack())
      request->max_wait_ms = wait_ms_in_rack(node, request->rack_id, request->max_wait_ms);
    if (is_wide)
      co_await share_lane(clock_check_bytes);
    refuse_forbidden_partitions();
    const auto wait_ms = static_cast<std::uint32_t>(
        std::clamp<std::int32_t>(at_once ? 0 : request->max_wait_ms, 0, wire::fetch_wait_ms_max));
    while (!fetched_) {
      if (is_wide)
        co_await next_turn();
      auto wanted = fetch_session_.next(runtime::level_of(tools_->chosen.formats));
      if (!wanted) {
        co_await wait_for_partitions(wait_ms);
        break;
      }
      wanted->max_wait_ms = wait_ms;
      wanted->min_bytes = static_cast<std::uint32_t>(std::max(request->min_bytes, 0));
      wanted->max_bytes = answer_bytes_for(request->max_bytes, partition_bytes_max_);
      co_await fetch_from_node(*std::move(wanted), request->max_bytes);
    }
  }
  if (is_wide) {
    co_await write_wide_answer();
  } else {
    note_fetch_error();
    fetch_session_.answered();
  }
  last_fetch_ns_ = connection_.now_ns();
  send_fetched();
}

task<> session::write_wide_answer() {
  co_await next_turn();
  while (!fetched_->is_written()) {
    fetched_->write_some(fetch_session_);
    co_await share_lane(clock_check_bytes);
  }
  charge_fetched();
  note_fetch_error();
  co_await fetch_session_.answered_in_turns(*this);
  co_await next_turn();
}

bool session::reads_by_rack() const {
  return !stands_alone() &&
         runtime::level_of(tools_->chosen.formats) >= runtime::follower_reads_level;
}

bool session::choose_replicas(std::string_view rack) {
  const auto node = view();
  const bool applies = !rack.empty() && reads_by_rack();
  const bool is_near = applies && is_own_rack(node, rack);
  if (auto& followers = connection_.client.followers; followers.has_value() != is_near) {
    followers = is_near ? std::optional{follower_ways{}} : std::nullopt;
    fetch_session_.forget_node();
  }
  return is_near ? fetch_session_.redirect_to_leaders(node)
                 : applies && fetch_session_.redirect(node, rack, connection_.now_ns());
}

void session::charge_fetched() {
  std::uint64_t all = 0;
  for (const auto& [log, bytes] : fetched_->taken()) {
    host_.count_fetched(connection_, log, bytes);
    all += bytes;
  }
  response_length_.note_response(all, connection_.now_ns());
  fetched_->set_throttle(throttle_ms(false));
}

task<> session::fetch_from_node(wire::fetch_partitions_request wanted, std::int32_t client_bytes) {
  for (;;) {
    const auto quota_ns = host_.fetch_quota_wait(connection_, wanted);
    if (quota_ns == 0 || !host_.hold_for_quota(connection_, quota_ns))
      break; // partitions that are over their quota have nothing then
    co_await input_.again();
  }
  resumes_fetch_ = wanted.goes_on;
  fetching_ = true;
  const auto extra_bytes = response_length_.extra_bytes(
      wanted.max_bytes, static_cast<std::uint32_t>(std::max(client_bytes, 0)),
      connection_.now_ns());
  while (!host_.fetch(connection_, wanted, extra_bytes)) {
    host_.wants_memory(connection_);
    co_await input_.again();
  }
  fetch_session_.reuse(std::move(wanted.partitions));
  while (!fetched_ && !fetch_evicted_)
    co_await input_.event();
  if (std::exchange(fetch_evicted_, false))
    fetch_session_.forget_node();
}

void session::send_fetched() {
  const auto answer = std::exchange(fetched_, nullptr);
  count_answered(head_.key, connection_.request_ns());
  for (const auto code : answer->errors())
    count_error(number_of(code));
  auto& body = connection_.body();
  if (answer->runs().empty())
    body.add(std::span{answer->pieces()});
  else
    body.stream(answer->pieces(), answer->runs());
  body.hold(answer, answer->lends());
  connection_.send_body();
}

// Nothing can be read: an answer at once would be asked for again at once.
task<> session::wait_for_partitions(std::uint32_t wait_ms) {
  const auto until =
      std::min(connection_.request_ns() + wait_ms * ms_in_ns, connection_.client.login_ends_ns);
  const bool closes =
      fetch_session_.partitions().empty(); // the client its session: it will not ask again
  connection_.expect_wait(wait_ms * ms_in_ns);
  waits_for_time_ = true;
  while (!closes && connection_.now_ns() < until && !input_.more())
    co_await input_.event();
  waits_for_time_ = false;
  fetched_ = std::make_shared<fetch_answer>(head_, fetch_session_);
}

void session::refuse_fetch(error_code why) {
  fetched_ = std::make_shared<fetch_answer>(head_, fetch_session_, why);
  fetch_session_.forget_node();
  connection_.activate();
}

// -- out -------------------------------------------------------------------------------------

void session::send(std::vector<std::byte> frame) {
  connection_.body().add(std::move(frame));
  connection_.send_body();
  if (parting_)
    connection_.stop_reading();
}

void session::encode_replies() {
  auto& replies = connection_.replies();
  while (const auto* slot = replies.front_ready()) {
    if (slot->kind == reply_kind::body)
      return;
    for (auto left = replies.front_bytes().subspan(sent_); !left.empty();) {
      const auto to = connection_.some_room(left.size());
      if (to.empty())
        return;
      std::memcpy(to.data(), left.data(), to.size());
      left = left.subspan(to.size());
      sent_ += to.size();
    }
    sent_ = 0;
    connection_.replied();
  }
}

// A fetch without partitions ends by time alone.
void session::tick() {
  if (!in_request_ && connection_.now_ns() > last_fetch_ns_ + idle_fetch_session_ns)
    fetch_session_.evict_if_scarce();
  if (input_.now() == input::state::idle)
    connection_.activate();
}

// -- addresses -------------------------------------------------------------------------------

bool session::stands_alone() const noexcept {
  return connection_.client.listener->alone;
}

request_context::endpoint session::address_of(node_id node) {
  const auto parts = [](std::string_view address) -> endpoint {
    const auto colon = address.rfind(':');
    if (colon == std::string_view::npos)
      return {address, 0};
    auto host = address.substr(0, colon);
    if (host.size() > 2 && host.front() == '[')
      host = host.substr(1, host.size() - 2);
    std::int32_t port = 0;
    for (const char digit : address.substr(colon + 1))
      port = port * 10 + (digit - '0');
    return {host, port};
  };
  const auto& listener = *connection_.client.listener;
  if (listener.alone)
    return parts(listener.advertised);
  const auto seen = host_.view();
  const auto told = parts(listener.address_of(node, seen.self, seen.nodes));
  const bool anywhere = told.host.empty() || told.host == "0.0.0.0" || told.host == "::";
  if (node != seen.self || !anywhere)
    return told;
  if (address_.host.empty())
    address_ = own_end(connection_.client.descriptor);
  return {address_.host, address_.port};
}

std::string session::client_host() const {
  return peer_end(connection_.client.descriptor).host;
}

} // namespace lance::actors::kafka
