// `lnc import`: a file that `lnc export` wrote into a topic. The file is read twice: all of it is
// verified before anything is sent.
#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/backup/file_description.hpp"
#include "client/cli/backup/format_need.hpp"
#include "client/cli/backup/slice_file.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/output/progress.hpp"
#include "client/cli/servers/batch_sender.hpp"
#include "client/cli/servers/bucket_fit.hpp"
#include "client/cli/servers/fitting_policy.hpp"
#include "client/cli/servers/payload_limit.hpp"
#include "client/cli/servers/policy_difference.hpp"
#include "client/records/batch_trim.hpp"
#include "client/records/topic_file.hpp"
#include "runtime/shell_word.hpp"

namespace lance::client::cli {

namespace {

struct import_options {
  std::string file;
  std::string topic;
  std::optional<std::uint32_t> partition;
  std::optional<std::uint32_t> replicas;
  std::optional<std::string> mode;
  bool append = false;
};

class import_command {
 public:
  import_command(context& shared, const import_options& options)
      : shared_(shared), options_(options), admin_(shared.connection()) {}

  exit_code run() {
    if (const auto opened = file_.open(options_.file); !opened) {
      shared_.complain(options_.file + ": " + describe_error(opened.error()));
      return opened.error().system == ENOENT ? exit_code::not_found : exit_code::failed;
    }
    watch_for_interrupts();
    if (const auto whole =
            pass("verify", [](const auto&, std::uint64_t) { return exit_code::done; });
        whole != exit_code::done)
      return whole;
    if (const auto taken = check_payload_limit(shared_.connection(), content_.longest); !taken)
      return shared_.give_up(taken.error());
    if (content_.record_batches && !admin_.offers(record_batches_feature))
      return shared_.give_up(lacks_record_batches(admin_.node()));
    format_need need;
    need.add(content_);
    if (deleted_before())
      need.add_deleted_records();
    if (const auto met = need.check(admin_); !met)
      return shared_.give_up(met.error());
    if (const auto ready = prepare_topic(); ready != exit_code::done)
      return ready;
    const auto sent =
        pass("import", [this](const auto& batch, std::uint64_t gap) { return send(batch, gap); });
    if (sent != exit_code::done)
      return sent;
    if (const auto stored = sender_->finish(); !stored)
      return stopped(stored.error());
    if (const auto deleted = delete_records(); deleted != exit_code::done)
      return deleted;
    return tell();
  }

 private:
  // Returns the first record of the file that is not deleted, if deleted ones precede it.
  [[nodiscard]] std::optional<record_number> deleted_before() const {
    const auto& before = description_.deleted_before;
    if (before && *before > first_.record && *before <= finish_.record)
      return before;
    return std::nullopt;
  }

  // Behind other records, the first batch has to lose its deleted records before it is sent.
  exit_code send(const wire::fetched_batch& batch, std::uint64_t gap) {
    const auto first = appends_ ? deleted_before().value_or(record_number{}) : record_number{};
    const auto kept = trim_batch(batch, first, trimmed_);
    if (!kept) {
      shared_.complain(options_.file + ": the records of its first batch cannot be read");
      return exit_code::damaged;
    }
    trimmed_numbers_ += batch.entry.record_count - kept->entry.record_count;
    const auto gone = sender_->send(*kept, gap);
    return gone ? exit_code::done : stopped(gone.error());
  }

  // An empty partition has got the first batch whole, so that all offsets stay the same.
  exit_code delete_records() {
    const auto before = deleted_before();
    if (appends_ || !before)
      return exit_code::done;
    const record_number first{begin_.record.value + (before->value - first_.record.value)};
    const auto done = admin_.delete_records(log_, first);
    if (done)
      return exit_code::done;
    const auto end = shared_.give_up(done.error());
    shared_.complain("topic '" + options_.topic + "' has all records, but those before record " +
                     std::to_string(first.value) +
                     " were deleted in the exported topic: delete them with Kafka's DeleteRecords");
    return end;
  }

  // The user has chosen the topic, so it keeps its settings.
  outcome<> tell_of_settings() {
    wire::topic_info present;
    if (const auto logs = admin_.partitions(options_.topic, present); !logs)
      return tl::unexpected{logs.error()};
    if (present.settings_hidden)
      shared_.notice("the settings of topic '" + options_.topic +
                     "' are not compared, because an ACL denies DescribeConfigs");
    else if (const auto text = compare_policies(description_.policy, present.policy).all();
             !text.empty())
      shared_.notice("topic '" + options_.topic + "' has other settings than the exported one: " +
                     text + "; 'lnc topic set' changes them");
    return {};
  }

  // Reads the file from begin to end.
  template <class Each>
  exit_code pass(const char* label, Each each) {
    progress bar{shared_, label};
    if (const auto rewound = file_.rewind(); !rewound)
      return disk_trouble(rewound.error());
    topic_file_reader reader{[this](byte_span into) { return file_.read(into); }};
    const auto broken = [&](const error& what) {
      bar.clear();
      return what.code == errc::corrupt ? damaged(reader) : disk_trouble(what);
    };
    const auto description = reader.begin();
    if (!description)
      return broken(description.error());
    description_ = parse_file_description(*description);
    std::optional<wire::log_begin> first;
    while (true) {
      const auto next = reader.next();
      if (!next)
        return broken(next.error());
      if (!*next)
        break;
      if (interrupted()) {
        bar.clear();
        shared_.complain("interrupted");
        return exit_code::failed;
      }
      const auto from = start_of(reader, (*next)->entry);
      if (!first) {
        first = from;
        content_ = {from, from};
      }
      count_batch(content_, **next, reader.gap().has_value());
      if (const auto end = each(**next, (*next)->entry.first_record.value - from.record.value);
          end != exit_code::done) {
        bar.clear();
        return end;
      }
      bar.show(reader.position(), file_.size());
    }
    finish_ = reader.finish();
    first_ = first.value_or(wire::log_begin{finish_.offset, finish_.record});
    return exit_code::done;
  }

  exit_code damaged(const topic_file_reader& reader) const {
    shared_.complain(options_.file + ": damaged at byte " + std::to_string(reader.position()) +
                     ": " + reader.problem());
    return exit_code::damaged;
  }
  exit_code disk_trouble(const error& what) const {
    shared_.complain(options_.file + ": " + describe_error(what));
    return exit_code::failed;
  }

  exit_code prepare_topic() {
    auto log = admin_.resolve(options_.topic);
    if (log && options_.topic != default_topic)
      if (const auto compared = tell_of_settings(); !compared)
        return shared_.give_up(compared.error());
    if (!log && log.error().code == errc::topic_not_found) {
      auto policy = wanted_policy();
      if (const auto fitted = fit_to_bucket(shared_, admin_, options_.topic, policy); !fitted)
        return shared_.give_up(fitted.error());
      const auto made = admin_.create_topic(options_.topic, policy, wanted_begins(policy));
      if (!made && made.error().code != errc::topic_exists)
        return not_created(made.error(), policy);
      shared_.notice("created topic '" + options_.topic + "'");
      log = admin_.resolve(options_.topic);
    } else if (log && (options_.replicas || options_.mode)) {
      shared_.notice("topic '" + options_.topic + "' exists: --replicas and --mode are ignored");
    }
    if (const auto partition = options_.partition.value_or(description_.partition);
        log && partition != 0)
      log = admin_.resolve(options_.topic, partition);
    if (!log)
      return shared_.give_up(log.error());
    log_ = *log;
    const auto start = admin_.lookup(log_, wire::lookup_kind::earliest);
    const auto end = start ? admin_.lookup(log_, wire::lookup_kind::latest) : start;
    if (!end)
      return shared_.give_up(end.error());
    begin_ = {end->offset, end->first_record};
    const bool empty =
        begin_ == wire::log_begin{} || (start->offset == begin_.offset && begin_ == first_);
    if (!empty && !options_.append) {
      shared_.complain("topic '" + options_.topic +
                       "' is not empty, so the records would get new offsets; use --append to " +
                       "add them at the end");
      return exit_code::failed;
    }
    appends_ = !empty;
    if (finish_.batches > 0 && first_ != begin_)
      shared_.notice("offsets and record numbers differ from the exported topic, which began at "
                     "offset " +
                     std::to_string(first_.offset.value) + " and record " +
                     std::to_string(first_.record.value));
    sender_.emplace(shared_.connection(), log_);
    return exit_code::done;
  }

  // A new topic with one partition begins where the exported one did. Servers that cannot do that
  // yet begin at 0, which is said.
  std::vector<wire::log_begin> wanted_begins(const wire::topic_policy& policy) {
    if (first_ == wire::log_begin{} || policy.partitions.value_or(1) != 1)
      return {};
    const auto status = admin_.cluster_status();
    if (status && status->formats >= begins_level)
      return {first_};
    shared_.notice("the server cannot keep the offsets before its upgrade is finished (lnc cluster "
                   "upgrade --finish)");
    return {};
  }

  // The exported topic's own policy, as far as it is not said here.
  wire::topic_policy wanted_policy() const {
    auto policy = description_.policy;
    // A topic that kept everything does so here, whatever its cleanup.policy says.
    policy.compact = policy.compact.value_or(false);
    if (options_.replicas)
      policy.replicas = options_.replicas;
    if (options_.mode)
      policy.mode = wire::parse_ack_mode(*options_.mode);
    return policy;
  }

  exit_code not_created(const failure& why, const wire::topic_policy& policy) {
    const auto end = shared_.give_up(why);
    const auto fitting =
        why.code == errc::unsupported ? options_that_fit(admin_, policy) : std::string{};
    if (!fitting.empty())
      shared_.complain("the exported topic needs more nodes than there are here: import it with " +
                       fitting + ", or create the topic first: " +
                       runtime::lnc_command("topic create", options_.topic,
                                            "--partitions " +
                                                std::to_string(policy.partitions.value_or(1)) +
                                                " " + fitting));
    return end;
  }

  exit_code stopped(failure why) const {
    why.topic = options_.topic;
    const auto end = shared_.give_up(why);
    shared_.complain("stopped at offset " +
                     std::to_string(begin_.offset.value + sender_->stored()) + " of the topic");
    return end;
  }

  exit_code tell() {
    const auto end = admin_.lookup(log_, wire::lookup_kind::latest);
    if (!end)
      return shared_.give_up(end.error());
    const auto numbers = finish_.record.value - first_.record.value - trimmed_numbers_;
    const auto records =
        records_of({first_, {finish_.offset, finish_.record}, {content_}, {}, deleted_before()});
    const auto next = begin_.offset.value + sender_->stored();
    const auto record = begin_.record.value + numbers;
    if (end->offset.value != next || end->first_record.value != record) {
      shared_.complain("the topic ends at offset " + std::to_string(end->offset.value) +
                       ", not at " + std::to_string(next) + ": another client writes to it");
      return exit_code::failed;
    }
    const nlohmann::ordered_json told{{"topic", options_.topic},
                                      {"file", options_.file},
                                      {"batches", finish_.batches},
                                      {"records", records},
                                      {"bytes", next - begin_.offset.value},
                                      {"start_offset", begin_.offset.value},
                                      {"end_offset", next},
                                      {"end_record", record}};
    shared_.answer(told, "imported " + std::to_string(records) + " records in " +
                             std::to_string(finish_.batches) + " batches, offsets " +
                             std::to_string(begin_.offset.value) + " to " + std::to_string(next));
    return exit_code::done;
  }

  context& shared_;
  const import_options& options_;
  admin admin_;
  file_reader file_;
  file_description description_;
  wire::log_begin first_; ///< of the file
  topic_file_end finish_;
  saved_slice content_;
  log_id log_;
  wire::log_begin begin_; ///< of the import, in the topic
  std::optional<batch_sender> sender_;
  bool appends_ = false; ///< The partition had records before the import.
  std::vector<std::byte> trimmed_;
  std::uint64_t trimmed_numbers_ = 0;
};

} // namespace

void add_import(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand("import", "load an exported file into a topic");
  auto options = std::make_shared<import_options>();
  command
      ->add_option("file", options->file,
                   "file that 'lnc export' has written; - for standard input")
      ->required();
  add_topic_option(*command, options->topic);
  command->add_option("--partition", options->partition,
                      "target partition; default: the number of the exported one");
  command
      ->add_option("--replicas", options->replicas,
                   "replicas of each partition, if import creates the topic; default: as exported")
      ->check(CLI::Range(1U, wire::topic_replicas_max));
  command
      ->add_option("--mode", options->mode,
                   "acknowledgement mode, if import creates the topic; default: as exported")
      ->check(CLI::IsMember({"L1", "L2"}, CLI::ignore_case));
  command->add_flag("--append", options->append,
                    "add the records at the end of a topic that is not empty");
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return import_command{shared, *options}.run(); };
  });
}

} // namespace lance::client::cli
