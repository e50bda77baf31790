#include "client/net/connector.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "client/net/known_cluster.hpp"
#include "wire/control_json.hpp"

namespace lance::client {

namespace {

// A leader is in the same network as who named it, or not to be reached at all.
constexpr std::chrono::milliseconds leader_patience{1000};
// What cannot be reached now is asked for again after that, not on every connection.
constexpr std::uint64_t out_of_reach_ns = 30 * s_in_ns;
// Elections take less.
constexpr std::uint64_t leaderless_ns = 2 * s_in_ns;

} // namespace

struct connector::greeted {
  std::unique_ptr<channel> line;
  std::optional<wire::hello_reply> told; ///< nothing from a server that does not know hello
};

std::string_view library_version() noexcept {
  return LANCE_VERSION;
}

failure lacks_record_batches(std::string_view node, std::string_view topic) {
  return {errc::unsupported, false, std::string{node}, std::string{topic},
          "the server cannot store records with headers, times of their own or null values, nor "
          "batches of Kafka's clients: upgrade all servers, then run 'lnc cluster upgrade "
          "--finish'"};
}

connection_options of_one_cluster(connection_options options) {
  if (options.cluster == nullptr)
    options.cluster = std::make_shared<known_cluster>();
  return options;
}

connector::connector(const connection_options& options)
    : options_(of_one_cluster(options)), servers_(options.servers) {}

bool connector::offers(std::string_view feature) const {
  return std::ranges::find(features_, feature) != features_.end();
}

void connector::settle() {
  options_.cluster->settle(named_);
}

outcome<std::unique_ptr<channel>> connector::connect(deadline until, std::optional<log_id> log) {
  until = deadline::earlier(until, options_.until);
  if (!std::exchange(began_, true))
    if (const auto good = options_.cluster->last_served(); good.port != 0)
      prefer(to_text(good));
  std::optional<failure> last;
  std::optional<failure> stranger; // of another cluster
  std::optional<greeted> unled;    // the first one that knows no leader of the log
  std::size_t unled_at = 0;
  const auto count = servers_.size();
  const auto first = current_;
  for (std::size_t tried = 1; tried <= count; ++tried) {
    // One that is silent leaves most of the time for those behind it.
    const auto share = tried < count ? until.half().half() : until;
    const auto part = deadline::earlier(share, deadline::after(options_.connect_timeout));
    auto found = reach(servers_[current_], log, part);
    if (found) {
      const bool leads = !log || !found->told || !found->told->leaders.empty();
      if (leads || leaderless_since_ns_ == 0)
        return take(std::move(*found), log, part);
      if (!unled) {
        unled = std::move(*found);
        unled_at = current_;
      }
      skip();
      continue;
    }
    (found.error().code == other_cluster ? stranger : last) = found.error();
    // Another node would say the same, or has no time to.
    if ((last && !last->retriable) || until.passed())
      break;
    skip();
  }
  if (unled) {
    current_ = unled_at;
    return take(std::move(*unled), log, until);
  }
  current_ = first;
  skip(); // who begins has the most time: another one each time
  if (!last && stranger)
    return tl::unexpected{among_strangers(std::move(*stranger))};
  if (!last)
    return refuse(errc::invalid_request, "no server address given");
  if (stranger)
    last->sentence += "; " + stranger->node + " is a server of another cluster";
  return tl::unexpected{std::move(*last)};
}

std::unique_ptr<channel> connector::take(greeted from, std::optional<log_id> log, deadline until) {
  strangers_since_ns_ = 0;
  served_ = false;
  named_ = from.told ? from.told->cluster : std::string{};
  learn_from(from);
  return log ? go_on(std::move(from), *log, until) : std::move(from.line);
}

void connector::learn_from(const greeted& server) {
  features_ = server.told ? server.told->features : std::vector<std::string>{};
  payload_limit_ = server.told ? server.told->max_frame_bytes : 0;
  next_login_ = server.line->next_login();
}

failure connector::among_strangers(failure stranger) {
  const auto now = deadline::now_ns();
  if (strangers_since_ns_ == 0)
    strangers_since_ns_ = now;
  stranger.retriable = now - strangers_since_ns_ < ns_of(options_.other_cluster_patience);
  return stranger;
}

// Who stands still takes connections, too: an answer to hello is a sign of life.
outcome<connector::greeted> connector::reach(const endpoint& where, std::optional<log_id> log,
                                             deadline until) const {
  const auto token = options_.token_source && !options_.log_in
                         ? options_.token_source()
                         : outcome<std::string>{options_.token};
  if (!token)
    return tl::unexpected{token.error()};
  auto line = options_.dial(where, until);
  if (!line)
    return tl::unexpected{line.error()};
  auto made = std::make_unique<channel>(std::move(*line), to_text(where));
  if (const auto known = authenticate(*made, *token, until); !known)
    return tl::unexpected{known.error()};
  auto told = greet(log, *made, until);
  if (!told)
    return tl::unexpected{told.error()};
  if (*told)
    if (const auto ours = judge(**told, *made); !ours)
      return tl::unexpected{ours.error()};
  return greeted{std::move(made), std::move(*told)};
}

// Addresses go from one cluster to another, as those of pods and virtual machines do.
outcome<> connector::judge(const wire::hello_reply& told, const channel& line) const {
  if (!options_.cluster->takes(told.cluster))
    return refuse(other_cluster,
                  "the server at this address belongs to cluster " + told.cluster +
                      ", but this client works with cluster " + options_.cluster->name() +
                      ": use addresses of one cluster, or create a new client for the other one",
                  line.node());
  for (const auto& log : told.logs)
    if (!options_.cluster->same_topic(log))
      return refuse(errc::topic_not_found,
                    "log " + std::to_string(log.log.value) +
                        " now belongs to another topic: the server was restored from an older copy "
                        "of its data",
                    line.node());
  return {};
}

// To the log's leader, or no further.
std::unique_ptr<channel> connector::go_on(greeted from, log_id log, deadline until) {
  settle();
  const auto& told = from.told;
  finds_leaders_ = told.has_value();
  look_at_ns_ = ~std::uint64_t{0};
  if (!finds_leaders_)
    return std::move(from.line);
  log_ = log;
  leader_.reset();
  if (told->leaders.empty())
    return std::move(from.line);
  look_at_ns_ = deadline::now_ns() +
                static_cast<std::uint64_t>(std::chrono::nanoseconds{options_.leader_look}.count());
  const auto& leader = told->leaders.front();
  leader_ = leader.node;
  const auto where = parse_endpoint(leader.address);
  if (leader.node == told->node || !where || to_text(*where) == from.line->node() ||
      (*where == out_of_reach_ && deadline::now_ns() < out_of_reach_until_ns_))
    return std::move(from.line);
  auto direct = reach(*where, log, deadline::earlier(until, deadline::after(leader_patience)));
  if (direct) {
    learn_from(*direct);
    return std::move(direct->line);
  }
  out_of_reach_ = *where;
  out_of_reach_until_ns_ = deadline::now_ns() + out_of_reach_ns;
  return std::move(from.line);
}

// Nothing from a server that does not know the question. Leaders are those of the log.
outcome<std::optional<wire::hello_reply>> connector::greet(std::optional<log_id> log, channel& line,
                                                           deadline until) const {
  wire::hello_request request{"lance-client/" + std::string{library_version()}, {"cluster"}, {}};
  // A byte that is not UTF-8 takes three in JSON, and servers accept 255.
  constexpr std::size_t client_id_bytes_max = 80;
  request.client_id =
      options_.client_id.empty() ? program_invocation_short_name : options_.client_id;
  request.client_id.resize(std::min(request.client_id.size(), client_id_bytes_max));
  if (log)
    request.logs.push_back(*log);
  const auto asked = wire::encode(request);
  const auto reply = line.call(wire::control_header(wire::command::hello), as_bytes(asked), until);
  if (!reply)
    return tl::unexpected{reply.error()};
  auto told = wire::decode_hello_reply(reply->payload);
  if (!reply->is(wire::command::topic_response) || !told)
    return std::nullopt;
  std::erase_if(told->leaders, [&](const auto& leader) { return leader.log != log; });
  return std::move(*told);
}

// The first of the other servers that answers; with a log, that knows its leader.
std::optional<wire::hello_reply> connector::ask_others(std::optional<log_id> log,
                                                       const channel& current) const {
  const auto until = deadline::after(leader_patience);
  for (const auto& where : servers_) {
    if (to_text(where) == current.node())
      continue;
    const auto part = deadline::earlier(until, deadline::after(leader_patience / 2));
    auto found = reach(where, log, part);
    if (found && found->told && (!log || !found->told->leaders.empty()))
      return std::move(found->told);
  }
  return std::nullopt;
}

std::optional<std::string> connector::successor(const channel& silent) {
  const auto told = finds_leaders_ ? ask_others(log_, silent) : std::nullopt;
  if (!told || told->leaders.front().node == leader_)
    return std::nullopt;
  return told->leaders.front().address;
}

bool connector::others_know(log_id log, const channel& current) const {
  return ask_others(log, current).has_value();
}

bool connector::stands_still(const channel& silent) {
  const auto where = parse_endpoint(silent.node());
  if (!where || reach(*where, {}, deadline::after(leader_patience)) || !ask_others({}, silent))
    return false;
  out_of_reach_ = *where; // no other server may send us there
  out_of_reach_until_ns_ = deadline::now_ns() + out_of_reach_ns;
  return true;
}

outcome<> connector::authenticate(channel& line, std::string_view token, deadline until) const {
  const auto exchange = [&](std::string_view payload) -> outcome<std::string> {
    const auto reply =
        line.call(wire::control_header(wire::command::authenticate), as_bytes(payload), until);
    if (!reply)
      return tl::unexpected{reply.error()};
    if (!reply->is(wire::command::authenticate_response))
      return tl::unexpected{failure_of_reply(reply->payload, line.node())};
    const auto answer = wire::decode_authenticate_reply(reply->payload);
    if (!answer || !answer->accepted)
      return refuse(errc::not_authenticated,
                    answer ? std::string{answer->message} : "cannot decode the response",
                    line.node());
    return std::string{answer->message};
  };
  if (options_.log_in)
    return options_.log_in(exchange);
  if (token.empty())
    return {};
  if (const auto accepted = exchange(token); !accepted)
    return tl::unexpected{accepted.error()};
  const std::chrono::milliseconds unix_time{
      static_cast<std::int64_t>(runtime::real_clock{}.wall_ns() / ms_in_ns)};
  if (const auto span = time_until_next_login(token, unix_time))
    line.set_next_login(deadline::after(*span));
  return {};
}

void connector::prefer(std::string_view address) {
  auto where = parse_endpoint(address);
  if (address.empty() || !where)
    return;
  const auto known = std::find(servers_.begin(), servers_.end(), *where);
  current_ = static_cast<std::size_t>(known - servers_.begin());
  if (known == servers_.end()) {
    if (servers_.size() == endpoints_max) // a leader that keeps moving to new addresses
      servers_.resize(options_.servers.size());
    current_ = servers_.size();
    servers_.push_back(std::move(*where));
  }
}

bool connector::answered(errc refusal) noexcept {
  if (refusal == errc{}) {
    leaderless_since_ns_ = 0;
    if (!std::exchange(served_, true) && current_ < servers_.size())
      options_.cluster->served_by(servers_[current_]);
  }
  if (refusal != errc::forward_failed)
    return false;
  const auto now = deadline::now_ns();
  if (leaderless_since_ns_ == 0)
    leaderless_since_ns_ = now;
  if (now - leaderless_since_ns_ < leaderless_ns)
    return false;
  leaderless_since_ns_ = 0;
  skip();
  return true;
}

void connector::skip() noexcept {
  if (!servers_.empty())
    current_ = (current_ + 1) % servers_.size();
}

} // namespace lance::client
