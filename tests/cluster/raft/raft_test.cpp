// What stories do not show of a raft core: when a new log's first leader campaigns.
#include "cluster/raft/raft.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::cluster;

namespace {

raft_start new_log(std::uint16_t self, bool eager) {
  raft_start start;
  start.log = log_id{7};
  start.self = node_id{self};
  start.first_members = {{}, {{node_id{1}, node_id{2}, node_id{3}}, {}}};
  start.eager = eager;
  return start;
}

std::size_t asks(const raft_output& out) {
  return static_cast<std::size_t>(std::ranges::count_if(
      out.send, [](const auto& each) { return std::holds_alternative<vote_request>(each.body); }));
}

} // namespace

TEST_CASE("the member that is to lead a new log campaigns at once, and until somebody leads") {
  const raft_options chosen;
  raft_output out;
  raft first{chosen, new_log(1, true), {0, 0}};
  first.tick({0, 0}, out);
  CHECK(asks(out) == 2);
  std::uint64_t now = 0;
  std::size_t campaigns = 0;
  for (; now < chosen.election_ns; now += chosen.heartbeat_ns / 10) {
    first.tick({now, 0}, out);
    campaigns += asks(out) > 0 ? 1 : 0;
  }
  CHECK(campaigns >= 10); // nobody else has the log yet
  CHECK(first.current_term() == term{});

  // Once somebody leads it is a member like the others.
  message beat_of_other{log_id{7}, node_id{2}, node_id{1}, term{1}, beat{batch_number{1}, 1}};
  first.receive({now, 0}, beat_of_other, out);
  CHECK(first.leader() == node_id{2});
  const auto heard = now;
  for (; now < heard + chosen.election_ns; now += chosen.heartbeat_ns / 10) {
    first.tick({now, 0}, out);
    REQUIRE(asks(out) == 0);
  }
}

TEST_CASE("the others of a new log wait as always") {
  const raft_options chosen;
  raft_output out;
  raft other{chosen, new_log(2, false), {0, 0}};
  for (std::uint64_t now = 0; now < chosen.election_ns; now += chosen.heartbeat_ns / 10) {
    other.tick({now, 0}, out);
    REQUIRE(asks(out) == 0);
  }
}

TEST_CASE("a leader whose connections broke is waited for a few heartbeats only") {
  const raft_options chosen;
  const message beat_of_leader{log_id{7}, node_id{1}, node_id{2}, term{1},
                               beat{batch_number{1}, 1}};
  const message question{log_id{7}, node_id{3}, node_id{2}, term{2},
                         vote_request{true, false, log_terms{}.last()}};
  const auto grants = [&](raft& asked, std::uint64_t now) {
    raft_output out;
    asked.receive({now, 0}, question, out);
    return std::get<vote_reply>(out.send.at(0).body).granted;
  };
  const auto campaigns_at = [&](raft& one, std::uint64_t from) {
    raft_output out;
    auto now = from;
    for (; asks(out) == 0; now += chosen.heartbeat_ns / 10)
      one.tick({now, 0}, out);
    return now - from;
  };
  raft_output out;
  const auto start = 5 * chosen.election_ns;
  raft follower{chosen, new_log(2, false), {start, 0}};
  follower.receive({start, 0}, beat_of_leader, out);
  follower.unlinked({start, 0}, node_id{3}); // somebody else
  CHECK_FALSE(grants(follower, start));
  follower.unlinked({start, 0}, node_id{1});
  CHECK(grants(follower, start));
  follower.receive({start, 0}, beat_of_leader, out); // it lives
  CHECK_FALSE(grants(follower, start));
  CHECK(campaigns_at(follower, start) >= chosen.election_ns);

  raft other{chosen, new_log(2, false), {start, 0}};
  other.receive({start, 0}, beat_of_leader, out);
  other.unlinked({start, chosen.heartbeat_ns}, node_id{1});
  const auto waited = campaigns_at(other, start);
  CHECK(waited >= 2 * chosen.heartbeat_ns);
  CHECK(waited <= 3 * chosen.heartbeat_ns); // the next node waits longer
}

TEST_CASE("a leader is sure of the time for which a majority has answered") {
  const raft_options chosen;
  const auto beat_ns = chosen.heartbeat_ns;
  raft_output out;
  raft leader{chosen, new_log(1, true), {0, 0}};
  leader.tick({0, 0}, out);
  for (const bool pre : {true, false}) // nobody enters a term that is only talked about
    leader.receive(
        {0, 0},
        {log_id{7}, node_id{2}, node_id{1}, pre ? term{} : term{1}, vote_reply{pre, true, term{1}}},
        out);
  REQUIRE(leader.now() == role::leader);
  const auto begun = [&] { // the round of the beats that just left
    for (const auto& each : out.send)
      if (const auto* sent = std::get_if<beat>(&each.body))
        return sent->round;
    return std::uint64_t{0};
  };
  const auto answer = [&](std::uint64_t now, std::uint64_t round) {
    leader.receive({now, 0},
                   {log_id{7}, node_id{2}, node_id{1}, term{1},
                    beat_reply{round, batch_number{1}, batch_number{1}}},
                   out);
  };
  answer(beat_ns / 2, begun());
  CHECK(leader.confirmed_ns() == 0); // when that round was begun, whenever it was answered
  leader.tick({beat_ns, 0}, out);
  const auto second = begun();
  leader.tick({2 * beat_ns, 0}, out); // nobody has answered yet
  const auto third = begun();
  REQUIRE(third > second);
  CHECK(leader.confirmed_ns() == 0);
  answer(2 * beat_ns + 1, third); // vouches for the second, too
  CHECK(leader.confirmed_ns() == beat_ns);
  leader.tick({3 * beat_ns, 0}, out);
  answer(3 * beat_ns + 1, begun());
  CHECK(leader.confirmed_ns() == 3 * beat_ns);
}

TEST_CASE(
    "a follower answers new batches when they are durable, and at once only who waits for it") {
  raft_output out;
  raft follower{raft_options{}, new_log(2, false), {0, 0}};
  const auto hear = [&](auto body) {
    follower.receive({0, 0}, {log_id{7}, node_id{1}, node_id{2}, term{1}, std::move(body)}, out);
  };
  append sent;
  const auto hear_batches = [&](std::uint64_t from, std::uint64_t end, term before = term{1}) {
    ++sent.sequence;
    sent.from = batch_number{from};
    sent.end = batch_number{end};
    sent.previous_term = before;
    sent.runs = {{batch_number{from}, term{1}}};
    hear(sent);
  };
  const auto said = [&] { return std::get<append_reply>(out.send.at(0).body); };
  hear_batches(1, 2, term{});
  CHECK(said().received_end == batch_number{2}); // the leader waits for it with all others
  hear_batches(2, 4);
  CHECK(out.write.has_value());
  CHECK(out.send.empty());
  hear(beat{batch_number{1}, 1}); // that they came is not kept back
  CHECK(std::get<beat_reply>(out.send.at(0).body).received_end == batch_number{4});
  CHECK(std::get<beat_reply>(out.send.at(0).body).durable_end == batch_number{1});
  follower.durable({0, 0}, {batch_number{4}, 0, 0}, out);
  CHECK(said().durable_end == batch_number{4});
  CHECK(said().sequence == 2);
  hear_batches(2, 4); // once more: nothing is to be written
  CHECK(out.send.size() == 1);
  hear_batches(6, 7); // one between was lost
  CHECK_FALSE(said().accepted);
  hear_batches(4, 6); // the leader asks again how far both agree
  CHECK(said().received_end == batch_number{6});
}

TEST_CASE("a leader whose disk takes no more hands over without what it never wrote") {
  const raft_options chosen;
  raft_output out;
  raft leader{chosen, new_log(1, true), {0, 0}};
  leader.tick({0, 0}, out);
  const auto hear = [&](std::uint64_t now, decltype(message::body) body) {
    leader.receive({now, 0}, {log_id{7}, node_id{2}, node_id{1}, leader.current_term(), body}, out);
  };
  hear(0, vote_reply{true, true, term{1}});
  hear(0, vote_reply{false, true, term{1}});
  REQUIRE(leader.now() == role::leader);
  const auto append = [&](std::uint64_t from, std::optional<control_batch> control) {
    leader.appended({0, 0}, {batch_number{from}, batch_number{from + 1}, term{1}, 100, control},
                    out);
  };
  append(1, control_batch{});
  leader.durable({0, 0}, {batch_number{2}, leader.generation(), 0}, out);
  hear(0, append_reply{1, true, batch_number{2}, batch_number{2}, {}, 0});
  append(2, std::nullopt); // neither durable here nor anywhere else

  const auto told = [&](successor_needs what, std::uint64_t now) {
    REQUIRE(leader.transfer({now, 0}, node_id{2}, out, what));
    std::optional<batch_number> end;
    const auto note_output = [&] {
      for (const auto& each : out.send)
        if (const auto* body = std::get_if<timeout_now>(&each.body); body != nullptr)
          end = body->end;
    };
    for (const auto until = now + chosen.election_ns; now < until; now += chosen.heartbeat_ns) {
      hear(now, beat_reply{1, batch_number{2}, batch_number{2}});
      note_output();
      leader.tick({now, 0}, out);
      note_output();
    }
    leader.tick({now, 0}, out); // it gives up
    return end;
  };
  CHECK(told(successor_needs::everything, 0) == std::nullopt);
  CHECK(told(successor_needs::what_is_durable, 2 * chosen.election_ns) == batch_number{2});
}
