// `lnc consume --group`: what was printed is committed, no more. Whoever reads the output may stop
// at any time, as `head -3` does, or take its time, which the group must not take for the member's
// end.
#include <algorithm>
#include <csignal>
#include <deque>
#include <map>
#include <thread>

#include "client/cli/commands/consume.hpp"
#include "client/cli/commands/consume_decoder.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/output/counted_output.hpp"
#include "client/client.hpp"

namespace lance::client::cli {

namespace {

// So many records go out one by one, each when the one before was taken: who wants a few has taken
// no others then. Those of a longer run are written as the pipe has room.
constexpr std::size_t single_records = 1'000;
// So long the end waits for a reader that takes nothing. What is in the pipe then belongs to the
// reader, if that is still there.
constexpr std::chrono::milliseconds taking_max{1'000};
constexpr std::chrono::microseconds taking_look{50};
constexpr std::uint64_t commit_every_ns = s_in_ns;
constexpr std::uint64_t missing_look_ns = 2 * s_in_ns;
constexpr std::size_t text_bytes = 256 * KiB;

class group_reading {
 public:
  group_reading(context& shared, const consume_options& options)
      : shared_(shared), options_(options), gaps_(shared), troubles_(shared),
        out_(shared.io.out.descriptor()), reader_(settings()),
        coordinator_(looking(shared.connection())),
        left_(options.count.value_or(~std::uint64_t{0})),
        single_(options.commit ? single_records : 0) {}

  exit_code run() {
    auto give_up_at = deadline::after(shared_.patience());
    patience left{shared_};
    while (left_ > 0 && !interrupted() && out_.good() && !out_.gone()) {
      const auto until = deadline::after(consume_slice);
      const auto found = reader_.poll(
          static_cast<std::size_t>(std::min<std::uint64_t>(left_, records_per_poll)), until);
      if (!found) {
        const bool told = left.failing();
        if (left.ends_with(found.error())) {
          problem_ = found.error();
          break;
        }
        if (!told)
          shared_.notice(to_text(found.error()) + "; retrying");
        std::this_thread::sleep_for(until.left()); // nobody there is told at once
        continue;
      }
      left.reset();
      print(*found);
      if (deadline::now_ns() >= next_commit_ns_)
        (void)commit_to(out_.taken()); // what is refused now is so at the end, or another member's
      if (options_.follow)
        look_for_topic();
      if (!found->records.empty() || options_.follow)
        give_up_at = deadline::after(shared_.patience());
      else if (reader_.at_end() || has_no_share())
        break;
      else if (give_up_at.passed())
        problem_ =
            failure{errc::timed_out,
                    true,
                    {},
                    options_.topic,
                    "no records within --timeout, and not all partitions are read to their end"};
      if (problem_)
        break;
    }
    return end();
  }

 private:
  // Who is asked how the group is may not keep the member from saying that it lives.
  static connection_options looking(connection_options connection) {
    constexpr std::chrono::milliseconds most{500};
    connection.request_timeout = std::min(connection.request_timeout, most);
    connection.connect_timeout = std::min(connection.connect_timeout, most);
    return connection;
  }

  /// Where a record ends in all that was printed, and what then comes next in its partition.
  struct printed {
    std::uint64_t end = 0;
    std::uint32_t partition = 0;
    byte_offset next;
    std::optional<record_number> record;
  };

  group_consumer_options settings() {
    group_consumer_options settings;
    settings.connection = shared_.connection();
    settings.framing = options_.raw ? framing::raw : framing::records;
    settings.group = options_.group;
    settings.member = options_.member;
    settings.topics = {options_.topic};
    settings.reset = wire::parse_word<wire::group_reset>(options_.offset);
    settings.auto_commit = false; // it would take what was returned for printed
    if (!options_.follow)
      settings.fetch_wait = std::chrono::milliseconds{0};
    settings.skipped = gaps_.callback();
    settings.left_out = gaps_.notice("the consumer group had no committed offset, and its reset "
                                     "policy is latest");
    settings.trouble = troubles_.callback();
    settings.revoked = [this](const auto& gone) {
      (void)let_take();
      (void)commit_to(out_.taken()); // else others read it again
      forget(gone);
    };
    settings.lost = [this](const auto& gone) { forget(gone); };
    return settings;
  }

  // Should the partitions come back, other members may have committed more of them.
  void forget(const std::vector<topic_partition>& gone) {
    for (const auto& each : gone) {
      done_.erase(each.partition);
      std::erase_if(printed_, [&](const printed& one) { return one.partition == each.partition; });
    }
  }

  void print(const group_records& found) {
    const auto& records = found.records;
    const auto behind = reader_.position(found.from);
    std::size_t before = 0; // The position end_ already counts this many bytes of text_.
    const std::function<void()> drain = [&] {
      if (text_.size() < text_bytes)
        return;
      end_ += text_.size() - std::exchange(before, 0);
      write_out();
    };
    for (std::size_t i = 0; i < records.size() && out_.good() && !interrupted();
         ++i) { // whole ones
      decoded_record decoded;
      if (options_.decoder != nullptr) {
        auto made = options_.decoder->decode(records[i], [this] { (void)reader_.keep_alive(); });
        if (!made) {
          left_ = 0; // The record is neither printed nor committed.
          break;
        }
        decoded = *std::move(made);
        options_.decoder->report(found.from.partition, records[i], decoded);
      }
      before = text_.size();
      append_record(text_, shared_, options_, found.from.partition, records[i], decoded, drain);
      end_ += text_.size() - before;
      const bool last = i + 1 == records.size();
      if (options_.commit && (!last || behind))
        printed_.push_back({end_, found.from.partition, last ? behind->next : records[i + 1].offset,
                            last ? behind->record : records[i + 1].number});
      --left_;
      if (single_ > 0) {
        write_out();
        single_ = let_take() ? single_ - 1 : 0;
      } else if (text_.size() >= text_bytes) {
        write_out();
      }
    }
    write_out();
  }

  // Waits as long as the reader takes, after an interrupt as long as it takes any. The member stays
  // one meanwhile.
  void write_out() {
    std::string_view rest{text_};
    auto until = deadline::after(taking_max);
    while (!rest.empty() && !cut_ && out_.good() && !(interrupted() && until.passed())) {
      const auto written = out_.write(rest, deadline::after(consume_slice));
      if (written > 0 || !interrupted())
        until = deadline::after(taking_max);
      rest.remove_prefix(written);
      (void)reader_.keep_alive();
    }
    cut_ = cut_ || !rest.empty();
    text_.clear();
  }

  // Whether all that was written has been taken, by a reader that is busy with it.
  bool let_take() {
    auto taken = out_.taken();
    auto until = deadline::after(taking_max);
    auto pause = taking_look;
    while (taken < out_.written() && !out_.gone() && !until.passed() && !interrupted()) {
      std::this_thread::sleep_for(pause);
      pause = std::min(2 * pause, 100 * taking_look);
      (void)reader_.keep_alive();
      if (const auto now = out_.taken(); now != taken) {
        taken = now;
        until = deadline::after(taking_max);
      }
    }
    return taken >= out_.written();
  }

  // `taken`: so much of all text.
  outcome<> commit_to(std::uint64_t taken) {
    next_commit_ns_ = deadline::now_ns() + commit_every_ns;
    if (!options_.commit)
      return {};
    for (; !printed_.empty() && printed_.front().end <= taken; printed_.pop_front())
      done_[printed_.front().partition] = printed_.front();
    std::vector<group_position> positions;
    positions.reserve(done_.size());
    for (const auto& [partition, one] : done_)
      positions.push_back({{options_.topic, partition}, one.next, one.record});
    auto made = reader_.commit(positions);
    if (made)
      done_.clear();
    return made;
  }

  // The others have all partitions, and none of them is on its way here.
  bool has_no_share() {
    if (!reader_.partitions().empty())
      return false;
    const auto told = coordinator_.describe(options_.group);
    if (!told ||
        !std::ranges::contains(told->members, reader_.member(), &wire::group_member_info::name) ||
        std::ranges::any_of(told->partitions, [&](const wire::group_partition_info& each) {
          return each.owner == reader_.member() || each.target == reader_.member();
        }))
      return false;
    if (!std::ranges::contains(told->partitions, options_.topic,
                               &wire::group_partition_info::topic)) {
      problem_ = failure{errc::topic_not_found, false, {}, options_.topic, "it was deleted"};
      return true;
    }
    shared_.notice(
        "other members of the consumer group read all partitions; none is assigned to this one");
    return true;
  }

  // A member that stays hears of a deletion by having nothing to read any more.
  void look_for_topic() {
    if (!reader_.partitions().empty()) {
      missed_ = false;
      return;
    }
    const auto now = deadline::now_ns();
    if (missed_ || now < next_look_ns_)
      return;
    next_look_ns_ = now + missing_look_ns;
    const auto told = coordinator_.describe(options_.group);
    if (!told ||
        std::ranges::contains(told->partitions, options_.topic, &wire::group_partition_info::topic))
      return;
    missed_ = true;
    shared_.notice("topic '" + options_.topic +
                   "' was deleted: waiting until it is created again, to read it from its start");
  }

  // The group's other members, and the next run, are not to wait until a session ends.
  exit_code end() {
    if (options_.commit)
      (void)let_take();
    const auto committed = commit_to(out_.gone() ? out_.taken() : out_.written());
    const auto left = reader_.close();
    if (!out_.good() && !out_.gone()) {
      shared_.complain("the output could not be written");
      return exit_code::failed;
    }
    if (problem_)
      return shared_.give_up(*problem_);
    if (options_.commit && (!committed || !left))
      return shared_.give_up(committed ? left.error() : committed.error());
    return gaps_.with(exit_code::done);
  }

  context& shared_;
  const consume_options& options_;
  gap_report gaps_;
  trouble_report troubles_;
  counted_output out_;
  group_consumer reader_;
  groups coordinator_;
  std::uint64_t left_;    ///< records still wanted
  std::size_t single_;    ///< so many more go out one by one
  std::string text_;      ///< on its way out
  std::uint64_t end_ = 0; ///< of all text so far
  bool cut_ = false;      ///< Some text was not written, so no later text may follow it.
  std::deque<printed> printed_;
  std::map<std::uint32_t, printed> done_; ///< by partition, to be committed
  std::uint64_t next_commit_ns_ = 0;
  std::uint64_t next_look_ns_ = 0;
  bool missed_ = false; ///< it was said that the topic is gone
  std::optional<failure> problem_;
};

} // namespace

exit_code consume_in_group(context& shared, const consume_options& options) {
  if (!wire::parse_word<wire::group_reset>(options.offset))
    return shared.wrong_usage("with --group, --offset must be earliest or latest: it applies "
                              "to partitions without a committed offset");
  allow_connections(wire::topic_partitions_max); // it may come to read all of them
  watch_for_interrupts();
  std::signal(SIGPIPE, SIG_IGN); // it leaves the group first
  return group_reading{shared, options}.run();
}

} // namespace lance::client::cli
