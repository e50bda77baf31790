// What clients, operators and a cluster's own duties want of its tables, at random. Many requests
// do not fit, as they do not from real ones.
#include "cluster/metadata/duties.hpp"
#include "tests/sim/sim_journal.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

std::string word(std::string_view begin, std::uint64_t number) {
  return std::string{begin} + std::to_string(number);
}

// Small numbers, so that requests meet.
struct some {
  random_stream& chance;

  [[nodiscard]] node_id node() const {
    return node_id{static_cast<std::uint16_t>(chance.between(1, 7))};
  }
  [[nodiscard]] std::uint32_t topics_back(std::uint32_t newest) const {
    return newest - static_cast<std::uint32_t>(chance.below(std::min(newest, 12U) + 1));
  }
  [[nodiscard]] node_row row() const {
    const auto id = node();
    node_row made{id,
                  {},
                  node_state::active,
                  word("peer-", id.value) + ":1993",
                  word("client-", chance.below(3)) + ":1992",
                  word("rack-", id.value % 3)};
    made.uuid[0] = std::byte{1};
    made.uuid[1] = chance.below(16) == 0 ? std::byte{2} : std::byte{1}; // wiped
    return made;
  }
  [[nodiscard]] wire::topic_policy policy() const {
    wire::topic_policy members;
    if (chance.coin())
      members.max_age_secs = chance.below(4);
    if (chance.coin())
      members.max_bytes = chance.below(4);
    if (chance.coin())
      members.durability = static_cast<durability>(chance.below(3));
    if (chance.coin())
      members.mode = chance.coin() ? ack_mode::l2 : ack_mode::l1;
    if (chance.below(3) == 0)
      members.replicas = static_cast<std::uint32_t>(chance.below(7));
    if (chance.below(3) == 0)
      members.partitions = static_cast<std::uint32_t>(chance.below(5));
    return members;
  }
};

template <class Entry>
std::vector<std::byte> bytes_of(const result<Entry>& planned) {
  return planned ? encode(*planned) : std::vector<std::byte>{};
}
template <class Entry>
std::vector<std::byte> bytes_of(const std::optional<Entry>& planned) {
  return planned ? encode(*planned) : std::vector<std::byte>{};
}

std::vector<std::byte> of_topics(const metadata& topics, some any) {
  const topic_id id{any.topics_back(topics.next_id())};
  switch (any.chance.below(6)) {
  case 0:
  case 1:
  case 2: {
    const auto name = word(any.chance.below(16) == 0 ? "__" : "topic-", any.chance.below(12));
    return bytes_of(
        topics.plan_create({.name = name, .policy = any.policy()}, any.chance.below(99)));
  }
  case 3:
    return bytes_of(topics.plan_delete(id));
  case 4:
    return bytes_of(topics.plan_set_retention(id, any.chance.below(4), any.chance.below(4)));
  default:
    return bytes_of(topics.plan_set_policy(id, any.policy()));
  }
}

// What the leader sees to by itself.
std::vector<std::byte> of_duties(const actors::journal_contents& tables, some any) {
  const auto& places = tables.places;
  const auto* topic = tables.topics.find(topic_id{any.topics_back(tables.topics.next_id())});
  const std::vector away{any.node()};
  switch (any.chance.below(6)) {
  case 0: {
    const std::vector<node_row> seen{any.row(), any.row()};
    return bytes_of(node_to_keep(places, seen));
  }
  case 1:
    return bytes_of(log_to_move(places, away));
  case 2:
    return bytes_of(node_to_give_up(places, any.node(), away));
  case 3:
    return topic == nullptr ? std::vector<std::byte>{}
                            : bytes_of(log_to_refill(places, *topic, away));
  default:
    return topic == nullptr ? std::vector<std::byte>{}
                            : bytes_of(log_to_place(places, *topic, away));
  }
}

std::vector<std::byte> of_places(const topology& places, some any) {
  log_id log{static_cast<std::uint32_t>(any.chance.below(40))};
  if (!places.logs().empty())
    log = std::next(places.logs().begin(),
                    static_cast<std::ptrdiff_t>(any.chance.below(places.logs().size())))
              ->first;
  if (any.chance.below(8) == 0)
    log = log_id{internal_logs};
  const auto start = batch_number{places.start_of(log).value + any.chance.below(20)};
  switch (any.chance.below(8)) {
  case 0:
    return bytes_of(places.plan_join(any.row()));
  case 1:
    return bytes_of(places.plan_drain(any.node()));
  case 2: {
    // The controller removes no running node, so at least its own row stays. Here the first one
    // does.
    const auto node = any.node();
    if (!places.nodes().empty() && places.nodes().begin()->first == node)
      return {};
    return bytes_of(places.plan_remove(node));
  }
  case 3: {
    const auto moves = places.plan_moves(any.node(), 2);
    return moves.empty() ? std::vector<std::byte>{} : encode(moves.front());
  }
  case 4:
    return bytes_of(places.plan_replicas(log, any.chance.between(1, 5)));
  case 5:
    return bytes_of(places.plan_places(log, {any.node(), any.node()}));
  case 6:
    return bytes_of(places.plan_left(log, {{any.node()}, {}}));
  default:
    return bytes_of(places.plan_start(log, start));
  }
}

std::vector<std::byte> of_rights(const security& rights, some any) {
  const auto name = word("t", any.chance.below(6));
  std::string why;
  switch (any.chance.below(6)) {
  case 0: {
    token_row row{name, {}, any.chance.below(99), any.chance.below(2) * 99};
    row.hash[0] = static_cast<std::byte>(any.chance.below(256));
    if (any.chance.below(2) == 0)
      row.scram = runtime::scram_keys{.iterations = 4096};
    return bytes_of(rights.plan_token(row));
  }
  case 3:
    return bytes_of(rights.plan_withdraw(
        {"token:" + name, static_cast<std::uint8_t>(any.chance.between(1, all_rights)), {"y-*"}}));
  case 4:
    return bytes_of(rights.plan_quota("token:" + name, {.ingest = any.chance.below(9)}));
  case 1:
    return bytes_of(rights.plan_remove_token(name));
  case 2:
    return bytes_of(rights.plan_allow({"token:" + name,
                                       static_cast<std::uint8_t>(any.chance.between(1, all_rights)),
                                       {word("x", any.chance.below(4)), "y-*"}},
                                      why));
  default:
    return bytes_of(rights.plan_deny("token:" + name));
  }
}

std::vector<std::byte> of_consumers(const consumer_offsets& book, some any) {
  const log_id log{static_cast<std::uint32_t>(any.chance.below(9))};
  if (any.chance.below(32) == 0)
    return encode(offset_entry{offsets_dropped{log}});
  return bytes_of(book.plan_commit(log, any.chance.below(4), byte_offset{any.chance.below(1000)}));
}

} // namespace

std::vector<std::byte> some_request(const actors::journal_contents& now, random_stream& chance) {
  const some any{chance};
  switch (chance.below(8)) {
  case 0:
  case 1:
    return of_topics(now.topics, any);
  case 2:
  case 3:
    return of_duties(now, any);
  case 4:
    return of_places(now.places, any);
  case 5:
    return of_rights(now.rights, any);
  default:
    return of_consumers(now.offsets, any);
  }
}

} // namespace lance::sim
