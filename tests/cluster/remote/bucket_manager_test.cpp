#include "cluster/remote/bucket_manager.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/remote/kept_bucket.hpp"

namespace lance::cluster::remote::bucket_manager_test {

using testing::keeping_node;
using testing::kept_bucket;
using testing::state_ns;
constexpr auto adopt = wire::bucket_action::adopt;
constexpr auto give_up = wire::bucket_action::give_up;

auto failing(store_verb verb) {
  return [verb](const store_request& request) { return request.verb == verb; };
}
bool never(const store_request& /*request*/) {
  return false;
}

TEST_CASE("owner: the next leader commits the object that the previous one has made") {
  kept_bucket bucket;
  {
    keeping_node crashed{bucket, 1};
    crashed.commits = false;
    bucket.fails = [&](const store_request& request) { // Each PUT arrives, and its answer is lost.
      return request.verb == store_verb::put && bucket.perform(request).has_value();
    };
    bucket.pass(state_ns);
    CHECK(crashed.standing() == "unknown");
  }
  REQUIRE(bucket.objects.size() == 1);
  const auto made = bucket.objects.at(owner_key);
  bucket.fails = never;
  keeping_node next{bucket, 1};
  bucket.pass(0);
  CHECK(next.standing() == "owner");
  CHECK(next.manager.watch().epoch() == 1);
  CHECK(bucket.objects.at(owner_key) == made);
  CHECK(bucket.count("state/") == 1);
}

TEST_CASE("owner: a new cluster changes nothing in a bucket that has an owner or objects") {
  kept_bucket bucket;
  bucket.upload(1, 1);
  SECTION("the owner is missing") {}
  SECTION("the owner is no valid text") {
    bucket.objects = {{owner_key, "mine"}};
  }
  SECTION("the owner is another copy of the cluster") {
    uuid same{};
    same.fill(std::byte{2});
    bucket.objects[owner_key] = owner_text({same, same});
  }
  const auto before = bucket.objects;
  keeping_node stranger{bucket, 2};
  stranger.tables.remove(stranger.tables.create("a"));
  bucket.pass(3 * state_ns);
  CHECK(stranger.standing() == "foreign");
  CHECK(stranger.change(give_up).error().code == errc::invalid_request);
  CHECK(bucket.objects == before);
  CHECK_THAT(stranger.change(adopt).error().sentence, Catch::Contains("--from-bucket"));
  CHECK(bucket.objects == before);
}

TEST_CASE(
    "adoption: takes a copy of the own prefix, but no foreign one and no unchecked empty one") {
  kept_bucket home;
  keeping_node node{home, 1};
  kept_bucket elsewhere;
  elsewhere.store_ids = 50;
  keeping_node stranger{elsewhere, 2};
  home.pass(0);
  elsewhere.pass(0);
  auto copy = std::exchange(home.objects, elsewhere.objects);
  CHECK_THAT(node.change(adopt).error().sentence, Catch::Contains("another cluster"));
  home.objects.clear();
  CHECK(node.change(adopt, true).value().is_empty);
  CHECK_THAT(node.change(adopt).error().sentence, Catch::Contains("remote segments"));
  copy.erase(owner_key);
  home.objects = copy;
  CHECK(node.change(adopt).value().done);
}

TEST_CASE("adoption: the second of two restores records the epochs of the first as foreign") {
  kept_bucket bucket;
  keeping_node original{bucket, 1};
  const log_id log{original.tables.create("a")};
  bucket.pass(0);
  auto restored = original.tables;
  const auto next = next_ids_of(restored.topics, restored.places);
  restored.apply(plan_restored_bucket(restored.table, next, {}, 1));
  restored.accept(encode(cluster_continued{original.facts.cluster}));
  restored.accept(encode(log_restored{log, batch_number{11}, 1}));
  bucket.upload(log.value, 1);
  bucket.upload(log.value, 11);
  keeping_node first{bucket, 2, restored};
  keeping_node second{bucket, 3, restored};
  CHECK(first.change(adopt, true).value().later_objects == 1);
  CHECK(first.change(adopt).value().history == 1001);
  REQUIRE(second.change(adopt));
  CHECK(second.tables.table.skipped() == std::vector{epochs_skipped{1, 2001, next}});

  original.facts.has_recovery_level = false;
  original.publish();
  CHECK_THAT(original.change(adopt).error().sentence, Catch::Contains("upgrade --finish"));
}

TEST_CASE(
    "owner: a store that rejects all conditions is claimed and adopted, unless owner changes") {
  kept_bucket bucket;
  bucket.failure.fault = store_fault::precondition;
  bool has_rival = false;
  bucket.fails = [&](const store_request& request) {
    const bool is_conditional = request.condition.absent || !request.condition.etag.empty();
    if (is_conditional && has_rival)
      bucket.objects[owner_key] = "rival";
    return is_conditional;
  };
  keeping_node node{bucket, 1};
  bucket.pass(0);
  CHECK(node.standing() == "owner");
  CHECK(node.change(adopt).value().unconditional);
  has_rival = true;
  CHECK_FALSE(node.change(adopt));
  CHECK(bucket.objects.at(owner_key) == "rival");
}

TEST_CASE("owner: the permission ends with a missing, foreign or unreadable object") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  const auto log = node.tables.create("a");
  bucket.pass(0);
  bucket.upload(log, 1);
  const auto owner = bucket.objects.at(owner_key);
  std::string_view expected = "foreign";
  SECTION("missing") {
    bucket.objects.erase(owner_key);
    expected = "missing";
  }
  SECTION("another id") {
    bucket.objects[owner_key] = owner_text({node.facts.cluster, {}});
  }
  SECTION("unreadable") {
    bucket.fails = failing(store_verb::get);
    bucket.pass(2 * state_ns);
    CHECK(node.standing() == "owner");
    expected = "unknown";
  }
  bucket.pass(state_ns);
  const auto before = bucket.objects;
  node.tables.remove(log);
  bucket.pass(3 * state_ns);
  CHECK(node.standing() == expected);
  CHECK(bucket.objects == before);

  bucket.fails = never;
  bucket.objects[owner_key] = owner;
  bucket.pass(state_ns);
  CHECK(bucket.count(log) == 0);
}

TEST_CASE("states: each log keeps its last three, and an idle node only reads the owner") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  node.facts.group_logs = 2;
  node.publish();
  for (char name = 'a'; name < 'f'; ++name) {
    node.tables.create({name});
    ++node.group_position.value;
    bucket.pass(state_ns);
  }
  CHECK(bucket.count("state/") == 3 * states_kept);
  const state_key newest{node.facts.cluster, meta_state_log, 1, node.tables.position};
  const auto state = decode_state(as_bytes(bucket.objects.at(text_of(newest))), newest);
  CHECK(state.value().entries == node.tables.topics.snapshot());

  bucket.pass(20 * state_ns);
  bucket.requests.clear();
  bucket.pass(10 * state_ns);
  CHECK(bucket.requests == std::vector(10, store_verb::get));

  // An adoption gives the unchanged logs of groups a state of the new history.
  const auto epoch = node.change(adopt).value().history;
  CHECK(bucket.objects.contains(text_of(
      state_key{node.facts.cluster, log_id{internal_logs + 1}, epoch, node.group_position})));
  CHECK(bucket.count("state/") == 3 * states_kept);
}

TEST_CASE("states: an idle node stores vanished states again, and they age until then") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  node.facts.group_logs = 2;
  node.publish();
  bucket.pass(state_ns);
  std::erase_if(bucket.objects, [](const auto& each) { return each.first.starts_with("state/"); });
  bucket.fails = failing(store_verb::put);
  bucket.pass(70 * state_ns);
  CHECK(bucket.clock.steady_ns() - node.stored_ns.at(meta_state_log).value() >= 10 * state_ns);
  bucket.fails = never;
  bucket.pass(state_ns);
  CHECK(bucket.count("state/") == 3);
}

TEST_CASE("states: a state ages only while the bucket lacks a change, and only on its leader") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  const auto age_ns = [&] {
    return bucket.clock.steady_ns() - node.stored_ns.at(meta_state_log).value();
  };
  bucket.pass(state_ns);
  bucket.fails = [](const store_request& each) { return each.verb == store_verb::put; };
  bucket.pass(10 * state_ns);
  CHECK(age_ns() <= state_ns);

  node.tables.create("orders");
  bucket.pass(10 * state_ns);
  CHECK(age_ns() >= 10 * state_ns);
  bucket.fails = never;
  bucket.pass(state_ns);
  CHECK(age_ns() <= state_ns);

  node.facts.leads.reset();
  node.publish();
  bucket.pass(state_ns);
  CHECK_FALSE(node.stored_ns.at(meta_state_log));
}

TEST_CASE("sweep: objects go only when a stored state says so, and late ones follow") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  const auto log = node.tables.create("a");
  const auto deleted = node.tables.create("b", 2);
  bucket.pass(20 * state_ns);
  for (std::uint64_t first = 1; first < 30'000; first += 10)
    bucket.upload(log, first);
  const auto of_other_epoch = bucket.upload(log, 5, 7);
  const auto across_start = bucket.upload(log, 15, 7);
  const auto folder = storage::remote::folder_of_log(log_id{deleted});
  bucket.upload(deleted, 1);
  bucket.upload(first_partition_log, 1);
  bucket.objects[folder + "notes.txt"] = "no node has written this";
  const auto of_later_topic = bucket.upload(deleted + 1, 1);

  bucket.fails = failing(store_verb::put);
  const auto before = bucket.objects;
  node.tables.move_start(log, 21);
  node.tables.remove(deleted);
  bucket.pass(3 * state_ns);
  CHECK(bucket.objects == before);

  bucket.fails = never;
  bucket.listed = 0;
  bucket.pass(state_ns);
  CHECK(bucket.count(log) == 3000 - 2 + 1);
  CHECK(bucket.objects.contains(across_start));
  CHECK_FALSE(bucket.objects.contains(of_other_epoch));
  CHECK(bucket.count(deleted) == 1);
  CHECK(bucket.count(first_partition_log) == 0);
  CHECK(bucket.objects.contains(of_later_topic));
  CHECK(bucket.listed < 50);

  const auto swept = bucket.objects;
  for (const auto wait_ns : {11 * state_ns, full_listing_ns}) {
    bucket.upload(log, 11);
    bucket.upload(first_partition_log, 1);
    bucket.pass(wait_ns);
    CHECK(bucket.objects == swept);
    bucket.pass(30 * state_ns);
  }

  node.tables.move_start(log, 25'001);
  bucket.pass(state_ns);
  CHECK(bucket.count(log) == 500);
}

TEST_CASE("sweep: objects that the store refuses to delete hold back no other log") {
  kept_bucket bucket;
  keeping_node node{bucket, 1};
  const auto topic = node.tables.create("a", 30);
  bucket.pass(0);
  for (std::uint32_t number = 0; number < 29; ++number)
    bucket.upload(first_partition_log + number, 1);
  const auto last = storage::remote::folder_of_log(log_id{first_partition_log + 28});
  bucket.fails = [&](const store_request& request) {
    return request.verb == store_verb::remove && !request.key.starts_with(last);
  };
  node.tables.remove(topic);
  bucket.pass(5 * state_ns);
  CHECK(bucket.count("logs/") == 28);

  // The next leader finds the rest by its first listing.
  bucket.fails = never;
  keeping_node next{bucket, 1, node.tables};
  node.facts.leads.reset();
  node.publish();
  bucket.pass(0);
  CHECK(bucket.count("logs/") == 0);
}

TEST_CASE("adoption: a new cluster only reads before it, and keeps what it does not know") {
  kept_bucket bucket;
  keeping_node old{bucket, 1};
  const auto with_gap = old.tables.create("a");
  const auto known = old.tables.create("b");
  bucket.pass(0);
  for (const std::uint64_t first : {1U, 21U, 31U})
    bucket.upload(with_gap, first);
  bucket.upload(known, 1);
  auto restored = old.tables;
  const auto later = old.tables.create("c", 2);
  bucket.upload(later, 1);
  bucket.upload(first_partition_log, 1);
  bucket.pass(state_ns);

  restored.apply(plan_restored_bucket(restored.table, next_ids_of(restored.topics, restored.places),
                                      std::vector{log_id{later}}, 1));
  restored.accept(encode(older_objects_kept{log_id{with_gap}, batch_number{21}}));
  restored.move_start(with_gap, 31);
  restored.remove(known);
  keeping_node drill{bucket, 2, restored};
  const auto before = bucket.objects;
  bucket.pass(3 * state_ns);
  const auto planned = drill.change(adopt, true).value();
  CHECK(drill.standing() == "restored");
  CHECK(bucket.objects == before);
  CHECK(planned.previous_owner == to_text(old.facts.cluster));
  CHECK(planned.kept_folders == 2);
  CHECK_FALSE(planned.done);

  // The history of an adoption that has failed behind its PUT is not used again.
  drill.commits = false;
  CHECK_FALSE(drill.change(adopt));
  drill.commits = true;
  CHECK(drill.change(adopt).value().history == 1 + 2 * adoption_epoch_step);
  CHECK(drill.standing() == "owner");
  CHECK(next_ids_of(drill.tables.topics, drill.tables.places) ==
        next_ids{later + 1, first_partition_log + 1});
  old.tables.remove(later);
  bucket.pass(3 * state_ns);
  CHECK(old.standing() == "foreign");
  CHECK(bucket.count(known) == 0);
  CHECK(bucket.count(with_gap) == 2);
  CHECK(bucket.count("logs/") == 4);
  CHECK(drill.kept_folders == 3);

  const auto counted = drill.change(give_up, true).value();
  CHECK(counted.objects == 3);
  CHECK(counted.bytes == 12);
  CHECK(bucket.count("logs/") == 4);
  CHECK(drill.change(give_up).value().done);
  CHECK(bucket.count("logs/") == 1);
  CHECK(bucket.count(folder_of_states(old.facts.cluster)) == 0);
  CHECK(drill.kept_folders == 0);
}

TEST_CASE("adoption: tables that were set back find the newer state, and only read") {
  kept_bucket bucket;
  keeping_node original{bucket, 1};
  const auto log = original.tables.create("a");
  bucket.pass(0);
  auto cloned = original.tables;
  original.tables.create("b");
  bucket.upload(log, 1);
  bucket.pass(state_ns);

  cloned.remove(log);
  keeping_node clone{bucket, 1, cloned};
  const auto before = bucket.objects;
  bucket.pass(3 * state_ns);
  CHECK(clone.standing() == "copied");
  CHECK(original.standing() == "owner");
  CHECK(bucket.objects == before);
}

} // namespace lance::cluster::remote::bucket_manager_test
