#include "client/cli/commands/consume.hpp"

#include <algorithm>
#include <memory>

#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/consume_decoder.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/json_record.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/counted_output.hpp"
#include "client/cli/output/passed_over.hpp"
#include "client/cli/output/place_notice.hpp"
#include "client/client.hpp"
#include "client/consumer/record_scan.hpp"
#include "client/records/text.hpp"
#include "client/schemas/record_decoder.hpp"
#include "runtime/clock.hpp"
#include "runtime/http_url.hpp"

namespace lance::client::cli {

namespace {

// Descriptors beside those of the connections.
constexpr std::size_t descriptors_spare = 64;

// The reason for a gap is not worth more time.
constexpr std::chrono::milliseconds reason_wait{1'000};

// What was read as text, on its way out.
class record_printer {
 public:
  record_printer(context& shared, const consume_options& options)
      : shared_(shared), options_(options) {}

  void write(std::uint32_t partition, std::span<const record> records) {
    auto& out = shared_.io.out;
    const std::function<void()> drain = [&out] { out.settle(); };
    for (const auto& one : records) {
      if (left_ == 0 || (options_.decoder != nullptr && !decode(partition, one)))
        return;
      if (!schemas::matches(options_.filter, one, decoded_))
        continue;
      append_record(out.buffer(), shared_, options_, partition, one, decoded_, drain);
      out.settle();
      --left_;
    }
  }
  void stop_after(std::uint64_t records) { left_ = std::min(left_, records); }
  /// How many more may be asked for in one go.
  [[nodiscard]] std::size_t wanted() const {
    if (!options_.filter.takes_all())
      return records_per_poll;
    return static_cast<std::size_t>(std::min<std::uint64_t>(left_, records_per_poll));
  }
  [[nodiscard]] bool through() const { return left_ == 0 || !shared_.io.out.good(); }

 private:
  // Returns false, and ends the output, if the registry has failed.
  bool decode(std::uint32_t partition, const record& one) {
    auto made = options_.decoder->decode(one, [this] { shared_.io.out.flush(); });
    if (!made) {
      left_ = 0;
      return false;
    }
    decoded_ = *std::move(made);
    options_.decoder->report(partition, one, decoded_);
    return true;
  }

  context& shared_;
  const consume_options& options_;
  decoded_record decoded_;
  std::uint64_t left_ = options_.count.value_or(~std::uint64_t{0});
};

class consume_command {
 public:
  consume_command(context& shared, const consume_options& options)
      : shared_(shared), options_(options), gaps_(shared), troubles_(shared),
        admin_(shared.connection()), reader_(settings()), printer_(shared, options) {}

  exit_code run() { return gaps_.with(read()); }

 private:
  exit_code read() {
    const auto now_ns = runtime::real_clock{}.wall_ns();
    const auto start = parse_start(options_.offset, now_ns);
    until_ = *parse_start(options_.until, now_ns);
    const auto logs = retried([this] { return admin_.partitions(options_.topic); });
    if (!logs)
      return shared_.give_up(logs.error());
    tell_of_bytes(shared_, "--offset", options_.offset);
    tell_of_bytes(shared_, "--until", options_.until);
    if (options_.follow || options_.last || (!options_.partition && logs->size() > 1))
      return read_all(*start, logs->size());
    partition_ = options_.partition.value_or(0);
    if (auto begun = reader_.subscribe(options_.topic, *start, partition_); !begun)
      return shared_.give_up(begun.error());
    return read_to_end(*start);
  }

  consumer_options settings() {
    consumer_options settings;
    settings.connection = shared_.connection();
    settings.skipped = gaps_.callback();
    settings.trouble = troubles_.callback();
    settings.framing = options_.raw ? framing::raw : framing::records;
    if (!options_.follow)
      settings.fetch_wait = std::chrono::milliseconds{0};
    return settings;
  }

  // For a process that was stopped during the first questions the time has run out without a try.
  template <class Question>
  std::invoke_result_t<Question> retried(Question question) {
    watch_for_stops();
    auto answer = question();
    while (!answer && was_stopped())
      answer = question();
    return answer;
  }

  // The number of the record that would come next.
  outcome<std::uint64_t> count_records() {
    const auto end = admin_.lookup(reader_.log(), wire::lookup_kind::latest);
    if (!end)
      return tl::unexpected{end.error()};
    return end->first_record.value;
  }

  exit_code beyond(const std::string& place, std::uint64_t end) const {
    return shared_.give_up({errc::offset_out_of_range,
                            false,
                            {},
                            options_.topic,
                            place + " is beyond the end, " + std::to_string(end)});
  }

  exit_code read_to_end(const start_position& start) {
    const auto end = reader_.end();
    if (!end)
      return shared_.give_up(end.error());
    if (reader_.position() > *end)
      return beyond("offset " + std::to_string(reader_.position().value), end->value);
    if (until_.at != start_position::kind::latest)
      return read_to(*end);
    if (start.at == start_position::kind::record && reader_.position() == *end) {
      const auto records = count_records();
      if (!records)
        return shared_.give_up(records.error());
      if (start.value > *records)
        return beyond("record " + std::to_string(start.value), *records);
    }
    while (!printer_.through() && reader_.position() < *end) {
      const auto records = reader_.poll(printer_.wanted(), deadline::after(shared_.patience()));
      if (!records)
        return shared_.give_up(records.error());
      if (records->empty() && reader_.at_end())
        break;
      if (records->empty() && is_stuck_at(reader_.position().value))
        return shared_.give_up(stuck());
      write(*records);
    }
    if (!printer_.through() && reader_.plain() && reader_.position() < *end)
      shared_.notice(std::to_string(end->value - reader_.position().value) +
                     " bytes at the end are not a complete record");
    return exit_code::done;
  }

  // Up to a place before the end. Which batch it is in is the server's to know, which record ours.
  exit_code read_to(byte_offset end) {
    const auto place = place_of(admin_, reader_.log(), until_);
    if (!place)
      return shared_.give_up(place.error());
    const auto bound = std::min(place->offset, end);
    const bool by_record = until_.at == start_position::kind::record;
    const auto before = [&](const record& one) {
      return by_record && one.number ? one.number->value < until_.value : one.offset < bound;
    };
    while (!printer_.through() && reader_.position() < end) {
      const auto records = reader_.poll(printer_.wanted(), deadline::after(shared_.patience()));
      if (!records)
        return shared_.give_up(records.error());
      const auto last = std::find_if_not(records->begin(), records->end(), before);
      write(records->first(static_cast<std::size_t>(last - records->begin())));
      if (last != records->end() || (records->empty() && reader_.at_end()))
        break;
      if (records->empty() && is_stuck_at(reader_.position().value))
        return shared_.give_up(stuck());
    }
    return exit_code::done;
  }

  // All partitions: to the end in order of time, so that it is the same each time; else as they
  // come, also from those that come later.
  exit_code read_all(const start_position& start, std::size_t partitions) {
    const auto of_one = [](const start_position& place) {
      return place.at == start_position::kind::offset || place.at == start_position::kind::record;
    };
    if (!options_.partition && partitions > 1 && (of_one(start) || of_one(until_)))
      return shared_.wrong_usage("consume: topic '" + options_.topic + "' has " +
                                 std::to_string(partitions) + " partitions, each with its own " +
                                 "offsets: choose one with --partition");
    allow_connections(options_.follow ? wire::topic_partitions_max : partitions);
    topic_reader all{settings()};
    if (auto begun =
            retried([&] { return all.subscribe(options_.topic, start, options_.partition); });
        !begun)
      return shared_.give_up(begun.error());
    if (options_.last)
      if (const auto found = begin_at_last(all); !found)
        return shared_.give_up(found.error());
    if (options_.last || !options_.follow)
      if (const auto read = replay(all); !read)
        return shared_.give_up(read.error());
    if (options_.follow)
      return follow([&, renewals = 0U](deadline until) mutable {
        auto records = all.poll(printer_.wanted(), until);
        if (std::exchange(renewals, all.renewals()) != all.renewals())
          shared_.notice("topic '" + options_.topic +
                         "' was deleted and created again: reading the new topic from its start");
        return write_all(records);
      });
    return exit_code::done;
  }

  // After a failure of the registry each record matches, so that the scan ends soon.
  std::function<bool(const record&, decoded_record&)> decoding_filter() const {
    if (options_.decoder == nullptr || options_.filter.takes_all())
      return nullptr;
    return [this](const record& one, decoded_record&) {
      const auto decoded = options_.decoder->decode(one);
      return !decoded || schemas::matches(options_.filter, one, *decoded);
    };
  }

  // A backward scan keeps only the place of each partition's oldest wanted record, so that any
  // number of records fits into memory. A partition that fails could hold any of the last records.
  outcome<> begin_at_last(topic_reader& all) {
    for (patience left{shared_};; std::this_thread::sleep_for(consume_slice)) {
      record_scan scan{shared_.connection(),
                       {.topic = options_.topic,
                        .partition = options_.partition,
                        .from = {start_position::kind::latest},
                        .backward = true,
                        .filter = options_.filter,
                        .limit = *options_.last,
                        .places_only = true,
                        .inspect = decoding_filter()}};
      if (auto opened = scan.open(); !opened)
        return opened;
      auto starts = scan.end_cursor().places;
      std::uint64_t found = 0;
      for (std::optional<scan_match> match; scan.troubles().empty() && (match = scan.next());
           ++found)
        starts[match->partition] = match->before;
      if (!scan.troubles().empty()) {
        auto why = scan.troubles().front().why;
        why.topic = options_.topic;
        why.sentence =
            "partition " + std::to_string(scan.troubles().front().partition) + ": " + why.sentence;
        if (left.ends_with(why))
          return tl::unexpected{std::move(why)};
        continue;
      }
      for (std::uint32_t partition = 0; partition < starts.size(); ++partition)
        if (const auto& start = starts[partition])
          all.begin_at(partition, {start->offset, start->record, start->record});
      if (!options_.follow)
        printer_.stop_after(found);
      return {};
    }
  }

  outcome<> replay(topic_reader& all) {
    if (auto bound = all.end_at(until_); !bound)
      return bound;
    while (!printer_.through() && !all.finished()) {
      const auto told =
          write_all(all.replay(printer_.wanted(), deadline::after(shared_.patience())));
      if (!told)
        return tl::unexpected{told.error()};
      if (*told == 0 && !all.finished() && is_stuck_at(all.progress()))
        return tl::unexpected{stuck()};
    }
    return {};
  }

  // A read has had no record for --timeout. A node answers without records while it waits for its
  // bucket, and so no request fails. Only the second such read in one place ends the command,
  // because a request without any answer fails during that one, and names a better cause.
  bool is_stuck_at(std::uint64_t progress) {
    return std::exchange(empty_at_, progress) == progress && !was_stopped();
  }

  [[nodiscard]] failure stuck() const {
    return {errc::timed_out,
            true,
            {},
            options_.topic,
            "no records within --timeout, and the end is not reached; for a tiered topic, see lnc "
            "remote status"};
  }

  outcome<std::size_t> write_all(const outcome<std::span<const partition_record>>& records) {
    if (!records)
      return tl::unexpected{records.error()};
    for (const auto& each : *records) {
      partition_ = each.partition;
      write({&each.record, 1});
    }
    return records->size();
  }

  template <class Step>
  exit_code follow(Step step) {
    watch_for_interrupts();
    patience left{shared_};
    while (!printer_.through() && !interrupted() && !reader_has_gone(shared_.io.out.descriptor())) {
      const auto until = deadline::after(consume_slice);
      const outcome<std::size_t> records = step(until);
      if (!records) {
        const bool told = left.failing() || troubles_.any();
        if (left.ends_with(records.error()))
          return shared_.give_up(records.error());
        if (!told)
          shared_.notice(to_text(records.error()) + "; retrying");
        std::this_thread::sleep_for(until.left()); // nobody there is told at once
        continue;
      }
      left.reset();
      shared_.io.out.flush();
    }
    return exit_code::done;
  }

  void write(std::span<const record> records) { printer_.write(partition_, records); }

  context& shared_;
  const consume_options& options_;
  gap_report gaps_;
  trouble_report troubles_;
  admin admin_;
  consumer reader_;
  start_position until_;
  std::uint32_t partition_ = 0; ///< of the record that is written
  record_printer printer_;
  std::optional<std::uint64_t> empty_at_; ///< The last read without records had this progress.
};

void add_options(CLI::App& command, consume_options& options) {
  add_topic_option(command, options.topic);
  command
      .add_option("-o,--offset", options.offset,
                  "start position: earliest, latest, a byte offset, record:N, @TIME")
      ->type_name("POSITION")
      ->check(is_start())
      ->capture_default_str();
  auto* until = command
                    .add_option("--until", options.until,
                                "end position (exclusive), in the same form as --offset")
                    ->type_name("POSITION")
                    ->check(is_start())
                    ->capture_default_str();
  auto* partition = command.add_option("--partition", options.partition,
                                       "read only this partition; default: all, in order of time");
  auto* group =
      command.add_option("--group", options.group, "read as a member of this consumer group")
          ->excludes(partition)
          ->excludes(until);
  command
      .add_option("--member", options.member,
                  "name of the consumer-group member; default: generated")
      ->needs(group);
  command.add_flag("--commit", options.commit, "commit offsets of printed records")->needs(group);
  command.add_option("-n,--count", options.count, "stop after this many records");
  command.add_flag("-f,--follow", options.follow, "do not stop at the end; wait for new records")
      ->excludes(until);
  auto* hex = command.add_flag("--hex", options.hex, "print values as hexadecimal digits");
  command.add_flag("--raw", options.raw, "print the topic's bytes unchanged, without line ends")
      ->excludes(hex);
  command
      .add_option("--last", options.last, "print the newest N records, the oldest of them first")
      ->excludes("--offset", "--until", "--group", "--raw");
  command.add_option("--key", options.filter.key, "print only records with exactly this key")
      ->type_name("TEXT")
      ->excludes("--group", "--raw");
  command
      .add_option("--contains", options.filter.contains,
                  "print only records with this text in key, value or a header")
      ->type_name("TEXT")
      ->excludes("--group", "--raw");
  command
      .add_option("--format", options.format_text,
                  "full, or a text with %k key, %s value, %p partition, %o Kafka's offset, %d "
                  "time, %h headers")
      ->type_name("FORMAT")
      ->excludes("--raw");
}

exit_code consume_records(context& shared, const consume_options& options) {
  if (!options.group.empty())
    return consume_in_group(shared, options);
  return consume_command{shared, options}.run();
}

// The members join the object whose line ends the text. The line keeps the record's own bytes.
void append_decoded_members(std::string& to, std::string_view name,
                            const std::optional<decoded_payload>& decoded) {
  if (!decoded)
    return;
  to.resize(to.size() - 2);
  const auto member = [&](std::string_view suffix) -> std::string& {
    return to.append(",\"").append(name).append(suffix).append("\":");
  };
  append_json_string(member("_schema_id"), decoded->schema_id);
  if (!decoded->type.empty())
    append_json_string(member("_type"), decoded->type);
  if (!decoded->branches.empty())
    member("_branches") += decoded->branches;
  if (decoded->unknown_fields > 0)
    member("_unknown_fields") += std::to_string(decoded->unknown_fields);
  if (!decoded->warning.empty())
    append_json_string(member("_warning"), decoded->warning);
  if (decoded->json.empty())
    append_json_string(member("_error"), decoded->error);
  else
    member("_decoded") += decoded->json;
  to += "}\n";
}

} // namespace

void add_decode_options(CLI::App& command, const char* flag_help, bool& decode,
                        schemas::registry_options& registry) {
  command.add_flag("--decode", decode, flag_help)->excludes("--hex", "--raw");
  const auto add = [&](const char* flag, std::string& into, const char* variable, const char* type,
                       const char* help) {
    command.add_option(flag, into, help)->envname(variable)->type_name(type);
  };
  add("--registry", registry.url, "LANCE_REGISTRY_URL", "URL", "address of the schema registry");
  add("--registry-user", registry.user, "LANCE_REGISTRY_USER", "NAME", "user of the registry");
  add("--registry-password-file", registry.password_file, "LANCE_REGISTRY_PASSWORD_FILE", "FILE",
      "file with the password of --registry-user");
  add("--registry-ca", registry.ca_file, "LANCE_REGISTRY_CA", "FILE",
      "CA certificates of the registry (PEM); default: those of the system");
}

exit_code with_decoder(context& shared, consume_options options,
                       const schemas::registry_options& registry,
                       const std::function<exit_code(const consume_options&)>& print) {
  if (!options.decode)
    return print(options);
  if (registry.url.empty())
    return shared.wrong_usage("--decode needs the address of a schema registry: --registry URL");
  if (!runtime::is_base_url(registry.url))
    return shared.wrong_usage("--registry " + std::string{runtime::base_url_rule});
  if (registry.user.empty() != registry.password_file.empty())
    return shared.wrong_usage("--registry-user and --registry-password-file need each other");
  consume_decoder decoder{shared, registry, options.topic,
                          shared.json || options.format || !options.filter.takes_all()};
  options.decoder = &decoder;
  return decoder.finish(print(options));
}

void append_record(std::string& to, const context& shared, const consume_options& options,
                   std::uint32_t partition, const record& one, const decoded_record& decoded,
                   const std::function<void()>& drain) {
  if (options.format)
    return options.format->append(to, options.topic, partition, schemas::with_json(one, decoded));
  if (shared.json) {
    append_json_record(to, options.topic, partition, one, drain);
    append_decoded_members(to, "key", decoded.key);
    return append_decoded_members(to, "value", decoded.value);
  }
  if (options.hex)
    append_hex(to, one.value);
  else if (decoded.value && !decoded.value->json.empty())
    to += decoded.value->json;
  else
    to.append(as_text(one.value));
  if (!options.raw)
    to += '\n';
}

// Retention and requests to delete records remove them from the start of a log.
std::string gap_report::reason_for(const skipped_range& what) const {
  if (what.tombstones_before)
    return "compaction removed tombstones before they were read";
  auto settings = shared_.connection();
  settings.request_timeout = settings.connect_timeout =
      std::min(settings.request_timeout, reason_wait);
  admin server{settings};
  const auto logs = server.partitions(what.topic);
  const auto begin = logs && what.partition < logs->size()
                         ? server.lookup((*logs)[what.partition], wire::lookup_kind::earliest)
                         : refuse(errc::topic_not_found, {});
  const bool behind_begin =
      begin && (what.record ? begin->first_record <= *what.record : begin->offset <= what.from);
  if (behind_begin)
    return "the server has lost them; see its log";
  return "they were removed by retention before they were read";
}

void gap_report::tell(const skipped_range& what, const std::string& reason) const {
  if (!what.record || !what.records) // Older servers and removed tombstones give no count.
    return shared_.complain(to_text(what));
  const std::vector<passed_over> all{
      {what.topic, what.partition, *what.record, *what.records, reason}};
  complain_of(shared_, all);
  if (!shared_.json)
    return;
  shared_.io.errors.put(
      nlohmann::ordered_json{{"passed_over", json_of<nlohmann::ordered_json>(all)}}.dump() + "\n");
  shared_.io.errors.flush();
}

void trouble_report::tell(const partition_trouble& what, bool over) {
  const auto which = "topic '" + what.topic + "', partition " + std::to_string(what.partition);
  if (over) {
    --told_;
    return shared_.notice(which + " is read again");
  }
  ++told_;
  auto why = what.why;
  why.topic.clear();
  shared_.notice(which + " cannot be read: " + to_text(why) + "; retrying");
}

void allow_connections(std::size_t count) {
  rlimit most{};
  if (::getrlimit(RLIMIT_NOFILE, &most) != 0 || most.rlim_cur >= count + descriptors_spare)
    return;
  most.rlim_cur = std::min<rlim_t>(most.rlim_max, count + descriptors_spare);
  (void)::setrlimit(RLIMIT_NOFILE, &most);
}

void add_consume(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand("consume", "print records, one per line");
  auto options = std::make_shared<consume_options>();
  add_options(*command, *options);
  auto registry = std::make_shared<schemas::registry_options>();
  add_decode_options(*command,
                     "print and search Avro, Protobuf and JSON Schema as JSON; needs --registry",
                     options->decode, *registry);
  command->callback([&shared, options, registry] {
    shared.action = [&shared, options, registry] {
      if (shared.json && (options->hex || options->raw))
        return shared.wrong_usage("--json cannot be combined with --hex or --raw");
      if (options->format_text) {
        if (shared.json)
          return shared.wrong_usage("--json cannot be combined with --format");
        auto format = record_format::parse(*options->format_text,
                                           {options->hex, shared.io.output_is_terminal()});
        if (!format)
          return shared.wrong_usage("--format: " + format.error().sentence);
        options->format = std::move(*format);
      }
      return with_decoder(shared, *options, *registry, [&](const consume_options& complete) {
        return consume_records(shared, complete);
      });
    };
  });
}

} // namespace lance::client::cli
