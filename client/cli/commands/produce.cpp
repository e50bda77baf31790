#include <algorithm>
#include <cerrno>
#include <optional>
#include <system_error>
#include <thread>

#include <fcntl.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/delivery_watch.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/record_input.hpp"
#include "client/cli/input/units.hpp"
#include "client/client.hpp"
#include "runtime/descriptor.hpp"

namespace lance::client::cli {

namespace {

struct produce_options {
  std::string topic;
  std::optional<std::string> data;
  std::optional<std::string> file;
  std::optional<std::string> key;
  std::string key_separator;
  std::vector<std::string> headers; ///< NAME=VALUE
  std::optional<std::uint32_t> partition;
  std::string batch_bytes = "64KiB";
  double linger_ms = 5;
  std::string compress;
  bool raw = false;
  bool tombstone = false;
  bool binary = false;
  bool from_json = false;
  bool ignore_unknown = false;
  bool idempotent = false;
  bool create = false;
  bool no_create = false;
};

// A slow link is no failure: finish() gives up, and not a batch for its age.
constexpr std::chrono::hours any_age{24 * 365};
constexpr std::chrono::milliseconds try_again_after{100};
// So long at most a full producer, or the end of the input, keeps from looking at what became of
// the records.
constexpr std::chrono::milliseconds look_every{200};

class produce_command {
 public:
  produce_command(context& shared, const produce_options& options)
      : shared_(shared), options_(options), admin_(shared.connection()),
        partition_(options.partition) {}

  exit_code run() {
    runtime::descriptor file;
    if (!options_.data && options_.file && *options_.file != "-") {
      file = runtime::descriptor{::open(options_.file->c_str(), O_RDONLY | O_CLOEXEC)};
      if (!file) {
        shared_.complain(*options_.file + ": " + std::generic_category().message(errno));
        return exit_code::failed;
      }
    }
    std::optional<int> input;
    if (!options_.data && !options_.tombstone)
      input = file ? file.get() : shared_.io.input;
    if (auto ready = prepare_topic(); !ready)
      return shared_.give_up(ready.error());
    watch_for_interrupts(); // what was read is sent, and told
    const auto started_ns = deadline::now_ns();
    if (options_.raw && input)
      read_first_piece(*input);
    producer sender{producer_settings()};
    delivery_watch watch{shared_, sender};
    const auto fed = feed(sender, watch, input);
    auto end = exit_code::done;
    if (!fed)
      end = shared_.give_up(fed.error()); // at once: what is on its way may take longer
    const bool stuck = !fed && fed.error().code == errc::exhausted;
    const auto closed = finish(sender, watch, stuck ? std::chrono::nanoseconds{0} : patience());
    const auto seconds = static_cast<double>(deadline::now_ns() - started_ns) / 1e9;
    if (!closed && (fed || closed.error() != fed.error()))
      end = shared_.give_up(closed.error());
    if (end == exit_code::done && !interrupted())
      return tell(sender.stats(), seconds);
    tell_counts(sender.progress());
    if (end == exit_code::done)
      end_as_interrupted();
    return end;
  }

 private:
  outcome<> prepare_topic() {
    auto log = admin_.resolve(options_.topic);
    // A new topic has one.
    const bool may_create = !options_.no_create && options_.partition.value_or(0) == 0;
    if (!log && log.error().code == errc::topic_not_found && may_create) {
      auto made = create_topic();
      if (!made && made.error().code != errc::topic_exists) { // somebody else was quicker
        made.error().sentence =
            "it does not exist and could not be created: " + made.error().sentence;
        return tl::unexpected{made.error()};
      }
      if (made)
        shared_.notice("created topic '" + options_.topic + "'");
      log = admin_.resolve(options_.topic);
    }
    if (log && options_.raw && !partition_)
      if (const auto chosen = choose_partition(); !chosen)
        return chosen;
    if (log && partition_)
      log = admin_.resolve(options_.topic, *partition_);
    if (!log)
      return tl::unexpected{log.error()};
    log_ = *log;
    return {};
  }

  // The pieces of a payload stay together.
  outcome<> choose_partition() {
    const auto logs = admin_.partitions(options_.topic);
    if (!logs)
      return tl::unexpected{logs.error()};
    partition_ = static_cast<std::uint32_t>(deadline::now_ns() % logs->size());
    return {};
  }

  // While nobody leads the metadata, or its leader goes: somebody will lead in a moment. Should it
  // have been made after all, that is what was wanted.
  outcome<wire::topic_info> create_topic() {
    const auto until = deadline::after(shared_.patience());
    while (true) {
      auto made = admin_.create_topic_with_defaults(options_.topic);
      if (made || until.left() <= try_again_after)
        return made;
      const auto why = made.error().code;
      if (!is_retriable(why) && why != errc::outcome_unknown)
        return made;
      std::this_thread::sleep_for(try_again_after);
    }
  }

  producer_options producer_settings() {
    producer_options settings;
    settings.connection = shared_.connection();
    settings.batch_bytes = *parse_bytes(options_.batch_bytes);
    settings.linger =
        std::chrono::microseconds{static_cast<std::int64_t>(options_.linger_ms * 1e3)};
    settings.framing = options_.raw ? framing::raw : framing::records;
    settings.idempotent = options_.idempotent || (in_pieces_ && offers_idempotence_);
    if (in_pieces_ && !settings.idempotent) { // fails rather than store a piece twice
      settings.in_flight_max = 1;
      settings.on_unknown = on_unknown::report;
    }
    settings.lz4 = options_.compress == "lz4";
    settings.delivery_timeout = any_age;
    settings.send_timeout = look_every;
    return settings;
  }

  std::chrono::nanoseconds patience() const { return shared_.patience(); }

  // Waits as long as something is answered now and then. The first failure is the answer.
  static outcome<> finish(producer& sender, delivery_watch& watch,
                          std::chrono::nanoseconds patience) {
    outcome<> first;
    std::uint64_t waiting = 0;
    auto give_up = deadline::after(patience);
    while (true) {
      auto sent = sender.flush(deadline::earlier(give_up, deadline::after(look_every)));
      const bool late = !sent && sent.error().code == errc::timed_out && sent.error().node.empty();
      if (!sent && !late && first)
        first = sent;
      if (sent)
        break;
      const auto now = sender.progress().waiting();
      if (std::exchange(waiting, now) != now)
        give_up = deadline::after(patience);
      else if (give_up.passed())
        break;
      (void)watch.all_well();
    }
    auto closed = sender.close(deadline::after({}));
    return first ? closed : first;
  }

  outcome<> feed(producer& sender, delivery_watch& watch, std::optional<int> input) {
    if (!input)
      return feed_data(sender, watch);
    const auto worth_it = [&watch] { return watch.all_well() && !interrupted(); };
    if (options_.raw)
      return feed_raw(sender, watch, line_reader{*input, worth_it});
    const auto form = options_.from_json ? record_input::form::json
                      : options_.binary  ? record_input::form::bytes
                                         : record_input::form::text;
    record_input records{*input, form, options_.ignore_unknown, worth_it};
    while (true) {
      const auto next = records.next();
      lines_ = records.lines();
      if (!next)
        return ended(sender, next.error());
      if (!*next)
        return {};
      if (const auto remark = records.take_remark(); !remark.empty())
        shared_.notice(remark);
      if (auto sent = feed_one(sender, watch, **next); !sent || stopped_ || interrupted())
        return sent;
    }
  }

  outcome<> feed_data(producer& sender, delivery_watch& watch) {
    if (options_.tombstone)
      return feed_one(sender, watch, {.value = {}, .tombstone = true});
    if (!options_.from_json)
      return feed_one(sender, watch, {as_bytes(*options_.data)});
    const auto parsed = parse_json_record(*options_.data, options_.ignore_unknown);
    if (!parsed)
      return refuse(errc::invalid_request, "--data: " + parsed.error());
    std::vector<record_header> headers;
    return feed_one(sender, watch, view_of(*parsed, headers));
  }

  // Waits for a full producer as long as something is answered now and then. `stopped_`: an
  // interrupt or a lost record ended that, and the producer has not taken this one.
  outcome<> feed_one(producer& sender, delivery_watch& watch, const input_record& record) {
    outgoing_record what{
        options_.topic, record.value,          record.key,      partition_, record.whole_payload,
        record.headers, record.record_time_ns, record.tombstone};
    if (!separator_.empty()) {
      const auto end = as_text(record.value).find(separator_);
      if (end == std::string_view::npos)
        return at_line({errc::invalid_request,
                        false,
                        {},
                        {},
                        "the key separator '" + options_.key_separator + "' is missing"});
      what.key = record.value.first(end);
      what.value = record.value.subspan(end + separator_.size());
    }
    if (!what.key && options_.key)
      what.key = as_bytes(*options_.key);
    std::vector<record_header> headers; // those of the record first
    if (!options_.headers.empty()) {
      headers.assign(record.headers.begin(), record.headers.end());
      for (const std::string_view each : options_.headers)
        headers.push_back(
            {each.substr(0, each.find('=')), as_bytes(each.substr(each.find('=') + 1))});
      what.headers = headers;
    }
    auto give_up = deadline::never();
    std::uint64_t waiting = 0;
    while (true) {
      auto sent = sender.send(
          what, any_sent_ ? delivery_callback{} : [this](const delivery& told) { placed_ = told; });
      any_sent_ |= sent.has_value();
      if (sent) {
        lines_taken_ = lines_;
        return sent;
      }
      if (sent.error().code != errc::exhausted)
        return at_line(std::move(sent.error()));
      const auto now = sender.progress().waiting();
      if (std::exchange(waiting, now) != now)
        give_up = deadline::after(patience());
      if (give_up.passed())
        return at_line(std::move(sent.error()));
      if (!watch.all_well() || interrupted()) {
        stopped_ = true;
        return ended(sender, {errc::closed, false, {}, {}, {}});
      }
    }
  }

  // Before there is a producer: a payload in pieces needs one that keeps their order.
  void read_first_piece(int input) {
    const auto hello = admin_.hello();
    const std::uint64_t told =
        hello && hello->max_frame_bytes != 0 ? hello->max_frame_bytes : wire::payload_bytes_max;
    piece_.resize(std::min<std::uint64_t>(told, wire::payload_bytes_max));
    piece_bytes_ = line_reader{input, [] { return !interrupted(); }}.fill(piece_);
    in_pieces_ = piece_bytes_ && *piece_bytes_ == piece_.size();
    offers_idempotence_ = hello && std::ranges::count(hello->features, "idempotence") != 0;
  }

  // As one payload, or as few as the server's bound allows; the topic's bytes are the same.
  outcome<> feed_raw(producer& sender, delivery_watch& watch, line_reader reader) {
    while (true) {
      if (!piece_bytes_)
        return ended(sender, {piece_bytes_.error().code,
                              false,
                              {},
                              {},
                              std::generic_category().message(piece_bytes_.error().system)});
      if (*piece_bytes_ != 0)
        if (auto sent = feed_one(sender, watch, {byte_view{piece_}.first(*piece_bytes_)});
            !sent || stopped_ || interrupted())
          return sent;
      if (*piece_bytes_ < piece_.size())
        return {};
      piece_bytes_ = reader.fill(piece_);
    }
  }

  // Why no more was read: the input itself, an interrupt, or what became of a record.
  outcome<> ended(producer& sender, failure why) const {
    if (why.code == errc::io_failed)
      why.sentence = options_.file.value_or("the input") + ": " + why.sentence;
    if (why.code != errc::closed)
      return tl::unexpected{std::move(why)};
    auto refused = sender.flush(deadline::after({}));
    const bool late = !refused && refused.error().code == errc::timed_out;
    return late ? outcome<>{} : refused;
  }

  tl::unexpected<failure> at_line(failure what) const {
    if (what.node.empty() && lines_ != 0) // of the input, not of a server
      what.sentence = "line " + std::to_string(lines_) + ": " + what.sentence;
    return tl::unexpected{std::move(what)};
  }

  void tell_counts(const producer_progress& now) const {
    if (now.taken == 0)
      return;
    shared_.complain(
        "acknowledged: " + std::to_string(now.acknowledged) + ", rejected: " +
        std::to_string(now.refused) + ", unknown outcome: " + std::to_string(now.unknown) +
        (lines_taken_ == 0 ? std::string{}
                           : "; the input was read to line " + std::to_string(lines_taken_)));
  }

  exit_code tell(const producer_stats& stats, double seconds) {
    if (!shared_.json) {
      shared_.io.out.put("acked " + std::to_string(stats.acknowledged) + "\n");
      return exit_code::done;
    }
    const auto us = [&](double quantile) {
      return static_cast<double>(stats.ack_latency.value_at(quantile)) / 1e3;
    };
    const auto logs =
        partition_ ? outcome<std::vector<log_id>>{} : admin_.partitions(options_.topic);
    const bool one = !logs || logs->size() <= 1; // it went into one partition
    nlohmann::ordered_json told{{"topic", options_.topic}};
    if (one)
      told["partition"] = partition_.value_or(0);
    else if (stats.acknowledged == 1)
      told["partition"] = placed_.partition;
    told.update({{"acked", stats.acknowledged},
                 {"batches", stats.batches},
                 {"bytes", stats.payload_bytes},
                 {"seconds", seconds},
                 {"p50_us", us(0.5)},
                 {"p99_us", us(0.99)},
                 {"max_us", us(1)}});
    if (placed_.number && (one || stats.acknowledged == 1))
      told["first_record"] = placed_.number->value;
    if (placed_.promise) {
      told["mode"] = wire::to_text(placed_.promise->mode);
      told["durability"] = wire::to_text(placed_.promise->durability);
    }
    if (one)
      if (const auto end = admin_.lookup(log_, wire::lookup_kind::latest)) {
        told["end_offset"] = end->offset.value; // of the topic: others may have produced too
        told["end_record"] = end->first_record.value;
      }
    shared_.io.out.put(told.dump() + "\n");
    return exit_code::done;
  }

  context& shared_;
  const produce_options& options_;
  const std::string separator_ = unescaped(options_.key_separator);
  admin admin_;
  std::optional<std::uint32_t> partition_; ///< of all records; none: the producer chooses
  log_id log_;
  std::vector<std::byte> piece_; ///< of --raw, as large as the server's bound
  result<std::size_t> piece_bytes_{0};
  bool in_pieces_ = false; ///< the input is larger than one piece, or as large
  bool offers_idempotence_ = false;
  std::uint64_t lines_ = 0;       ///< with the one that is being sent
  std::uint64_t lines_taken_ = 0; ///< up to the last one that the producer took
  bool stopped_ = false;          ///< the input has more than was taken
  bool any_sent_ = false;
  delivery placed_; ///< of the first record
};

void add_options(CLI::App& command, produce_options& options) {
  add_topic_option(command, options.topic);
  auto* data = command.add_option("--data", options.data, "send one record with this text");
  auto* file = command.add_option("--file", options.file,
                                  "send each line of this file as a record; - is stdin");
  data->excludes(file)->type_name("TEXT");
  file->type_name("PATH");
  auto* key = command.add_option("--key", options.key, "key of every record")->type_name("TEXT");
  auto* header = command
                     .add_option("--header", options.headers,
                                 "header of every record; may be given several times")
                     ->type_name("NAME=VALUE")
                     ->allow_extra_args(false)
                     ->check(CLI::Validator{[](std::string& text) {
                                              const auto end = text.find('=');
                                              return end != 0 && end != std::string::npos
                                                         ? std::string{}
                                                         : "'" + text + "' is not NAME=VALUE";
                                            },
                                            ""});
  command.add_option("--partition", options.partition,
                     "send to this partition; default: chosen by key, or in turn without a key");
  auto* raw = command.add_flag("--raw", options.raw,
                               "send the whole input as one payload, without record framing");
  raw->excludes(key)->excludes(header);
  auto* from_json = command
                        .add_flag("--from-json", options.from_json,
                                  "lines are JSON objects, as 'lnc consume --json' prints them")
                        ->excludes(raw);
  command
      .add_option("-K,--key-separator", options.key_separator,
                  "each line is a key, this text, and a value; \\t is a tab")
      ->type_name("TEXT")
      ->check(CLI::Validator{
          [](std::string& text) { return std::string{text.empty() ? "must not be empty" : ""}; },
          ""})
      ->excludes(key)
      ->excludes(raw)
      ->excludes(from_json);
  command
      .add_flag("--tombstone", options.tombstone,
                "delete --key in its partition; add --partition if librdkafka wrote the key")
      ->needs(key)
      ->excludes(data)
      ->excludes(file)
      ->excludes(from_json);
  command
      .add_flag("--ignore-unknown", options.ignore_unknown,
                "accept JSON objects with unknown members, and drop these members")
      ->needs(from_json);
  command
      .add_flag("--binary", options.binary,
                "send lines unchanged: keep byte-order marks and CR at line ends")
      ->excludes(raw)
      ->excludes(from_json);
  command
      .add_option("--batch-bytes", options.batch_bytes, "maximum payload of a batch, up to 16MiB")
      ->type_name("SIZE")
      ->check(is_bytes())
      ->check(CLI::Validator{[](std::string& text) {
                               const auto bytes = parse_bytes(text);
                               const bool good =
                                   bytes && *bytes >= 1 && *bytes <= wire::payload_bytes_max;
                               return good ? std::string{}
                                           : std::string{"must be a size from 1 to 16MiB"};
                             },
                             ""})
      ->capture_default_str();
  command.add_option("--linger-ms", options.linger_ms, "how long a batch waits for more records")
      ->check(CLI::Range(0.0, 60'000.0))
      ->capture_default_str();
  command.add_flag("--idempotent", options.idempotent,
                   "store each record once, even if a batch is sent again");
  command.add_option("--compress", options.compress, "compress batches on the network")
      ->check(CLI::IsMember({"lz4", "none"}));
  auto* create = command.add_flag("--create", options.create,
                                  "create the topic if it does not exist (the default)");
  command.add_flag("--no-create", options.no_create, "fail if the topic does not exist")
      ->excludes(create);
}

} // namespace

void add_produce(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand("produce", "send records: text, lines of a file, or stdin");
  auto options = std::make_shared<produce_options>();
  add_options(*command, *options);
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return produce_command{shared, *options}.run(); };
  });
}

} // namespace lance::client::cli
