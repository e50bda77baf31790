// A real log on a simulated disk finds the outcomes of its transactions.
#include <random>

#include <catch2/catch.hpp>

#include "runtime/plant.hpp"
#include "storage/format/log_files.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/producer_recovery.hpp"
#include "storage/recovery/repair.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

struct transactional_log {
  static setup small(bool replicated) {
    setup how;
    how.pool_buffers = 32;
    how.chosen.tail_cache_bytes = 128 * KiB;
    how.chosen.payload_bytes_max = 64 * KiB;
    how.chosen.segment_bytes = 128 * KiB;
    how.chosen.allocate_bytes = 160 * KiB;
    how.chosen.open_segments = 2;
    how.policy.replicated = replicated;
    return how;
  }
  explicit transactional_log(std::uint64_t seed = 1, bool replicated = false)
      : files(seed),
        bench(files, small(replicated), [this] { return files.step() || helper.run_next(); }) {
    bench.environment().helper = &helper;
    REQUIRE(bench.open());
  }

  result<sealed_batch> add(std::uint16_t flag, std::uint64_t producer, std::uint64_t sequence) {
    const auto payload = payload_of(all.size() + 1, 78);
    const byte_view piece{payload};
    bench.clock.advance_ns(1000);
    append_request request;
    request.payload = {&piece, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = 1;
    request.flags = flag | batch_flag::record_batch | batch_flag::transactional;
    request.producer_id = producer;
    request.producer_sequence = sequence;
    request.wall_ns = bench.clock.wall_ns();
    request.elapsed_ns = elapsed_ns(bench.clock);
    request.formats = formats;
    auto sealed = bench.front().append(request);
    if (sealed)
      all.push_back(sealed->header);
    bench.settle();
    return sealed;
  }
  sealed_batch send(std::uint64_t producer, std::uint32_t number = 1) {
    return add(batch_flag::counts_records, producer, sequence_in_transaction(number, 0)).value();
  }
  sealed_batch end(std::uint64_t producer, bool commit, std::uint32_t number = 1) {
    return add(batch_flag::marker, producer, sequence_in_transaction(number, commit ? 1 : 0))
        .value();
  }
  result<bool> ask(std::uint64_t batch) {
    return bench.log().is_aborted(bench.log().find_number(batch_number{batch}).value());
  }
  // A reader retries while the log rebuilds files.
  std::string outcome(std::uint64_t batch) {
    auto found = ask(batch);
    for (int tries = 0; tries < 200 && !found && found.error().code == errc::log_opening; ++tries) {
      bench.settle();
      found = ask(batch);
    }
    if (found)
      return *found ? "aborted" : "committed";
    return found.error().code == errc::corrupt ? "corrupt" : "failed";
  }
  std::uint64_t stable() {
    auto& log = bench.log();
    return log.stable_end({log.durable_next(), log.durable_end(), log.durable_records()})
        .number.value;
  }
  log_files listed() { return list_log_files(files, directory).value(); }
  void remove_outcomes() {
    for (const auto& each : listed().outcomes)
      REQUIRE(files.remove(layout::join(directory, each.name)));
  }
  void spoil(const log_file& which, std::uint64_t position) {
    REQUIRE(files.open(layout::join(directory, which.name), {})
                .value()
                ->write_now(position, as_bytes(std::string_view{"rot"})));
  }

  // The model searches all headers that the log has ever kept.
  void compare_with_model() {
    const auto start = bench.log().start_number().value;
    std::uint64_t oldest = all.size() + 1;
    for (auto at = all.begin(); at != all.end(); ++at) {
      const auto marker = std::find_if(at, all.end(), [&](const auto& each) {
        return each.producer_id == at->producer_id && each.has(batch_flag::marker);
      });
      if (marker == all.end())
        oldest = std::min(oldest, at->number.value);
      else if (at->number.value >= start)
        REQUIRE(outcome(at->number.value) ==
                (marker == at || marker->commits() ? "committed" : "aborted"));
    }
    REQUIRE(stable() == std::max(oldest, start));
  }
  std::uint32_t number_of(std::uint64_t producer) const {
    return static_cast<std::uint32_t>(std::ranges::count_if(all,
                                                            [=](const auto& each) {
                                                              return each.producer_id == producer &&
                                                                     each.has(batch_flag::marker);
                                                            }) -
                                      2);
  }
  // A replica deletes its first segment so.
  void trim() {
    auto removal = bench.log().take_before(bench.log().segment_at(0).end_number());
    REQUIRE(
        keep_producers(files, directory, log_id{7}, removal.segments, bench.log().start_number()));
    REQUIRE(removal.run(files));
    bench.log().put_back(removal);
  }
  void truncate(std::uint64_t batches) {
    const auto start = bench.log().start_number();
    all.resize(all.size() - std::min(batches, all.size() + 1 - start.value));
    bench.close();
    REQUIRE(cut_log(files, directory, {log_id{7}, batch_number{all.size() + 1}, start, {}}));
    REQUIRE(bench.open());
  }

  sim_disk files;
  patient_helper helper;
  log_bench bench;
  std::vector<batch_header> all;
  std::uint32_t formats = runtime::newest_formats;
};

} // namespace

TEST_CASE("outcomes: they match a model through power cuts, truncations and retention") {
  const auto seed = GENERATE(range(1U, 13U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  transactional_log here{seed, true};
  auto& bench = here.bench;
  here.send(1, here.number_of(1));
  for (int step = 0; step < 200; ++step) {
    const auto producer = 1 + random() % 4;
    const auto choice = random() % 100;
    if (choice < 45) {
      here.send(producer, here.number_of(producer));
    } else if (choice < 65) {
      here.end(producer, choice % 2 == 0, here.number_of(producer));
    } else if (choice < 77 && bench.log().has_active()) {
      bench.end_segment();
    } else if (choice < 81) {
      bench.stop();
      here.files.crash();
      REQUIRE(bench.open());
    } else if (choice < 84) {
      bench.close();
      REQUIRE(bench.open());
    } else if (choice < 88) {
      here.truncate(random() % 8);
    } else if (choice < 92 && bench.log().segment_count() > 3) {
      here.trim();
    } else if (choice == 92) {
      here.remove_outcomes();
    }
    bench.settle();
    if (step % 5 == 0)
      here.compare_with_model();
  }
  CHECK(here.listed().outcomes.size() <= bench.log().segment_count());
}

TEST_CASE("outcomes: a file that is deleted or corrupted is rebuilt beside the lane") {
  transactional_log here;
  here.send(5);
  here.end(5, false);
  here.bench.close();
  if (GENERATE(true, false))
    here.remove_outcomes();
  else
    here.spoil(here.listed().outcomes.at(0), 49);
#ifdef LANCE_PLANTS
  REQUIRE(here.bench.open());
  runtime::planted_now = runtime::plant::missing_aborts_as_empty;
  CHECK(here.outcome(1) == "committed");
  runtime::planted_now = runtime::plant::none;
  here.bench.close();
#endif
  REQUIRE(here.bench.open());
  const auto first = here.ask(1);
  CHECK((!first && first.error().code == errc::log_opening));
  CHECK_FALSE(here.bench.log().at_rest());
  CHECK(here.outcome(1) == "aborted");
  here.bench.close();
  REQUIRE(here.bench.open());
  CHECK(here.ask(1).value());
}

TEST_CASE("outcomes: a marker is found many segments later, and plain segments get no file") {
  transactional_log here;
  const auto plain_segment = [&] {
    here.bench.append_durably(1, 10);
    here.bench.end_segment();
  };
  plain_segment();
  CHECK(here.listed().outcomes.empty());
  here.send(5);
  for (int n = 0; n < 140; ++n)
    plain_segment();
  here.end(5, false);
  CHECK_FALSE(here.ask(2));
  CHECK(here.ask(2).value());
}

TEST_CASE("outcomes: a corrupted marker never turns a commit into an abort") {
  transactional_log here;
  here.send(5);
  here.send(6);
  if (GENERATE(true, false))
    here.bench.end_segment();
  here.send(6);
  const auto marker = here.end(5, true);
  here.send(6);
  here.end(6, true);
  here.bench.close();
  const auto last = here.listed().segments.back();
  here.spoil(last, marker.position + 90);
  const bool files_kept = GENERATE(true, false);
  if (!files_kept) {
    here.remove_outcomes();
    REQUIRE(here.files.remove(directory + "/producers"));
  }
  const bool repaired = GENERATE(true, false);
  if (repaired)
    REQUIRE(repair(here.files, plan_repair(here.files, layout::join(directory, last.name)).value(),
                   "data/quarantine"));
  REQUIRE(here.bench.open());
  if (!files_kept) {
    CHECK(here.bench.log().damage().size() == (repaired ? 0U : 1U));
    CHECK(here.stable() == 1);
    here.end(5, false); // The leader aborts what the coordinator has forgotten.
  }
  CHECK(here.outcome(1) == (files_kept ? "committed" : "corrupt"));
  CHECK(here.outcome(2) == "committed");
}

TEST_CASE("outcomes: a corrupted marker is reported although the producers' file covers it") {
  transactional_log here{1, true}; // A replica's last segment stays active when it stops.
  here.send(5);
  const auto marker = here.end(5, true);
  here.send(6);
  const bool closed = GENERATE(false, true);
  if (closed)
    here.bench.end_segment();
  here.bench.close();
  here.spoil(here.listed().segments.front(), marker.position + 90);
  here.remove_outcomes();
  REQUIRE(here.bench.open());
  CHECK(here.outcome(1) == "corrupt");
  auto& damage = here.bench.log().damage();
  if (closed)
    CHECK(damage.take_doubted() == batch_number{1});
  else
    CHECK(damage.find(marker.header.number) != nullptr);
}

TEST_CASE("outcomes: a new start in the middle of a transaction holds readers until its marker") {
  transactional_log here{1, true};
  here.send(5);
  const log_start start{log_id{7}, batch_number{9}, byte_offset{900}, record_number{8}, {}, {}, 0};
  const auto known = encode_producers(start.log, start.next_number, here.bench.log().producers());
  here.bench.close();
  REQUIRE(begin_log_at(here.files, directory, start, known));
  CHECK(here.listed().outcomes.empty());
  REQUIRE(here.bench.open());
  here.bench.append_durably(1, 10);
  here.send(5);
  CHECK(here.stable() == 9);
  here.end(5, false);
  CHECK(here.stable() == 12);
  CHECK(here.outcome(10) == "aborted");
}

TEST_CASE("outcomes: markers get space that batches do not get") {
  transactional_log here;
  here.bench.log().hold_space(true);
  for (std::uint32_t number = 1; number <= 800; ++number)
    here.end(5, false, number);
  CHECK(here.stable() == 801);
  CHECK(here.bench.log().segment_count() == 2);
  const auto refused = here.bench.append_next(8 * KiB);
  CHECK((!refused && refused.error().code == errc::read_only));
}

TEST_CASE("outcomes: transactions need format level 4") {
  transactional_log here;
  here.formats = 3;
  const auto refused = here.add(batch_flag::marker, 5, 0);
  CHECK((!refused && refused.error().code == errc::unsupported));
}
