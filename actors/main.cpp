#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/auth/certificate_watch.hpp"
#include "actors/doctor/doctor.hpp"
#include "actors/kafka/topic_defaults.hpp"
#include "actors/node/bucket_restore.hpp"
#include "actors/node/choice.hpp"
#include "actors/node/dev_cluster.hpp"
#include "actors/node/dev_node.hpp"
#include "actors/node/new_cluster.hpp"
#include "actors/node/ready_file.hpp"
#include "actors/node/system.hpp"
#include "config/keys.hpp"
#include "config/peers.hpp"
#include "config/print.hpp"
#include "runtime/log.hpp"
#include "runtime/log_writer.hpp"
#include "runtime/nearest.hpp"
#include "runtime/own_terminal.hpp"
#include "runtime/program_place.hpp"
#include "runtime/standard_descriptors.hpp"
#include "runtime/user_file.hpp"
#include "storage/disk/file.hpp"

namespace {

using lance::config::loaded;
namespace runtime = lance::runtime;

struct arguments {
  std::string file;
  std::string kafka_file;
  bool kafka_environment = false;
  std::string gen_config;
  bool print_config = false;
  bool check = false;
  std::optional<lance::actors::doctor::doctor_options> doctor;
  std::optional<lance::actors::new_cluster_options> new_cluster;
  bool from_bucket = false;
  unsigned dev_nodes = 0;
  std::string dev_remote_dir;
  std::vector<std::pair<std::string, std::string>> flags;
};

/// What `lance dev` adds to a node: it keeps its data in a directory that goes with it, and ends
/// with the terminal that it was started from.
struct temporary_node {
  std::string directory;
  runtime::own_terminal terminal;
};

/// Exit codes of the program, as docs/tools.md lists them.
constexpr int exit_failed = 1;
constexpr int exit_usage = 2;
constexpr int exit_disk_full = 10; // an operator has to make room: another start alone is in vain

/// A node that gave up for want of space has little to write, and nowhere to write it.
constexpr std::uint64_t last_drain_ms = 2000;

int report_disk_full(const std::string& sentence) {
  std::cerr << "lance: " << sentence
            << "\nlance: free space on that disk (delete files outside the data directory, or "
               "enlarge the disk), then start again; no acknowledged record is lost\n";
  return exit_disk_full;
}

// A restart would begin an empty node in the place of this one: an operator decides.
int report_directory_lost(const std::string& sentence) {
  runtime::log(runtime::log_level::error, "data_directory_lost", {{"reason", sentence}});
  std::cerr << "lance: " << sentence
            << "\nlance: no more records are acknowledged. Restore the directory (or mount its "
               "disk) and start again; if it is missing, the next start creates an empty one\n";
  return exit_usage;
}

void block_signals(sigset_t& wanted) {
  sigemptyset(&wanted);
  for (const int each : {SIGTERM, SIGINT, SIGHUP, SIGQUIT})
    sigaddset(&wanted, each);
  // Before any thread is made, so that all inherit it and only the main thread hears of them.
  ::pthread_sigmask(SIG_BLOCK, &wanted, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
}

// Segments and connections take a descriptor each. The soft limit is low for the sake of programs
// that call select(), which this one does not. False: there are too few to start with.
bool raise_open_files() {
  constexpr rlim_t least = 32;
  rlimit most{};
  if (::getrlimit(RLIMIT_NOFILE, &most) != 0)
    return true;
  most.rlim_cur = most.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &most); // else it is what it was
  if (most.rlim_max >= least)
    return true;
  std::cerr << "lance: a process may open only " << most.rlim_max << " files here: allow " << least
            << " at least, with ulimit -n or LimitNOFILE= of systemd\n";
  return false;
}

void configure_log(const loaded& from) {
  runtime::configure_log(static_cast<runtime::log_level>(from.values.log.level),
                         static_cast<runtime::log_format>(from.values.log.format));
}

/// The configuration with all defaults into a file, but never over one that somebody has edited.
int write_defaults(const std::string& path) {
  const auto text = lance::config::gen_config();
  if (std::error_code none; std::filesystem::is_regular_file(path, none)) {
    std::ifstream file{path};
    const std::string there{std::istreambuf_iterator<char>{file}, {}};
    if (!there.empty() && there != text) {
      std::cerr << "lance: " << path
                << " exists and was not changed: name another file, or delete this one first\n";
      return exit_failed;
    }
  }
  const auto written = runtime::replace_user_file(path, lance::as_bytes(text));
  if (!written)
    std::cerr << "lance: cannot write " << path << ": " << lance::describe_error(written.error())
              << '\n';
  return written ? 0 : exit_failed;
}

loaded load_configuration(const arguments& given) {
  auto from = lance::config::load({given.file, lance::config::process_environment(), given.flags,
                                   lance::config::process_host(), given.kafka_file,
                                   given.kafka_environment});
  // The loader does not know the settings of topics.
  const auto& kafka = from.values.kafka;
  if (const auto read =
          lance::actors::kafka::read_topic_defaults(kafka.retention_s, kafka.topic_settings);
      !read)
    from.errors.push_back(from.placed("kafka.topic_settings") + ": " + read.error());
  return from;
}

/// Waits for signals until one of them ends the process. Its exit code.
int serve(lance::actors::server& server, const arguments& given, const loaded& from,
          const sigset_t& wanted, temporary_node* temporary) {
  constexpr long ms = 1'000'000;
  bool serves = false;
  for (unsigned turns = 0;; ++turns) {
    if (!serves && server.serves(from.values)) {
      const auto told = lance::actors::write_ready_file(from.values, server.addresses());
      if (!told && told.error().system != ENXIO) {
        std::cerr << "lance: cannot write " << from.values.node.ready_file << ": "
                  << lance::describe_error(told.error()) << '\n';
        return exit_failed;
      }
      serves = told.has_value();
      if (serves && temporary != nullptr)
        std::cout << lance::actors::greeting_of_dev_node(server.addresses(), temporary->directory)
                  << std::flush;
    }
    const timespec a_while{serves ? 1 : 0, serves ? 0 : 10 * ms};
    int signal = ::sigtimedwait(&wanted, nullptr, &a_while);
    if (temporary != nullptr && temporary->terminal.closed())
      signal = SIGTERM;
    if (signal < 0) { // nothing but time has passed
      if (serves || turns % 100 == 0)
        server.refresh(false);
      continue;
    }
    if (signal == SIGHUP) {
      const auto again = load_configuration(given);
      if (again.ok())
        configure_log(again);
      server.refresh(true);
      runtime::log(
          runtime::log_level::info, "reloaded",
          {{"log_level", runtime::name_of(static_cast<runtime::log_level>(
                             again.ok() ? again.values.log.level : from.values.log.level))},
           {"refused", again.ok() ? std::string_view{} : std::string_view{again.errors[0]}}});
      continue;
    }
    if (signal == SIGQUIT) {
      server.flush(from.values.node.drain_timeout_ms);
      runtime::flush_log();
      ::signal(SIGABRT, SIG_DFL);
      std::abort(); // the operator asked for a core
    }
    const auto gave_up = server.gave_up();
    if (server.lost_its_directory())
      return report_directory_lost(gave_up);
    runtime::log(runtime::log_level::info, "draining", {{"signal", ::strsignal(signal)}});
    const bool in_time =
        server.drain(gave_up.empty() ? from.values.node.drain_timeout_ms : last_drain_ms);
    runtime::log(in_time ? runtime::log_level::info : runtime::log_level::warning, "stopped",
                 {{"in_time", in_time}});
    if (!gave_up.empty())
      return report_disk_full(gave_up);
    return in_time ? 0 : exit_failed;
  }
}

/// Says what is wrong with the words, and which flag an unknown one may mean.
int report_usage(const CLI::App& app, const CLI::ParseError& error) {
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success))
    return app.exit(error); // help and version are answers
  std::vector<std::string> flags;
  const auto add_flags = [&flags](const CLI::App& from) {
    for (const auto* option : from.get_options())
      for (const auto& name : option->get_lnames())
        flags.push_back("--" + name);
  };
  add_flags(app);
  for (const auto* given : app.get_subcommands())
    add_flags(*given);
  std::vector<std::string> commands;
  for (const auto* command : app.get_subcommands([](const CLI::App*) { return true; }))
    commands.push_back(command->get_name());
  const auto strange = app.remaining(true);
  if (dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) // which names them in reverse
    std::cerr << "lance: unexpected argument" << (strange.size() > 1 ? "s: " : ": ")
              << CLI::detail::join(strange, " ") << '\n';
  else
    std::cerr << "lance: " << error.what() << '\n';
  for (const auto& word : strange) {
    const bool is_flag = word.starts_with('-');
    const auto name = word.substr(0, word.find('='));
    const auto meant = lance::runtime::nearest(name, is_flag ? flags : commands);
    if (!meant.empty())
      std::cerr << "lance: " << name << " is not a " << (is_flag ? "flag" : "command")
                << "; did you mean " << meant << "?\n";
  }
  std::cerr << "Try 'lance -h'.\n";
  return exit_usage;
}

// The node has to read and replace what the command writes, and it seldom runs as root.
bool become_owner_of(const std::string& directory) {
  struct stat there {};
  if (::geteuid() != 0 || ::stat(directory.c_str(), &there) != 0 || there.st_uid == 0)
    return true;
  return ::setegid(there.st_gid) == 0 && ::seteuid(there.st_uid) == 0;
}

int run_new_cluster(const lance::config::config& values,
                    const lance::actors::new_cluster_options& options, bool from_bucket) {
  const auto& data_dir = values.node.data_dir;
  if (!become_owner_of(data_dir)) {
    std::cerr << "lance: new-cluster: cannot act as the owner of " << data_dir << ": "
              << std::strerror(errno) << '\n';
    return exit_failed;
  }
  ::signal(SIGPIPE, SIG_IGN); // The store may close a connection at any time.
  return from_bucket ? lance::actors::run_bucket_restore(values, options, std::cout, std::cerr)
                     : lance::actors::run_new_cluster(values, options, std::cout, std::cerr);
}

// A node with such a certificate never joins, and its failed handshakes would hide the cause. A
// configuration of LANCE gets only a notice and an event: released versions start with it, and the
// cluster may know the node by another host than replication.peers.
std::string node_certificate_refusal(const arguments& given, const lance::config::config& values) {
  if (given.kafka_file.empty() && !given.kafka_environment)
    return {};
  std::string why; // The start reports a certificate that cannot be read.
  const auto own = lance::actors::certificate_watch::make(values.tls, std::time(nullptr), why);
  return own && *own != nullptr
             ? lance::actors::flaw_of_node_certificate(values, *(*own)->source().current())
             : std::string{};
}

int run(const arguments& given, temporary_node* temporary = nullptr) {
  if (!given.gen_config.empty()) {
    if (given.gen_config == "-") {
      std::cout << lance::config::gen_config();
      return 0;
    }
    return write_defaults(given.gen_config);
  }
  const auto from = load_configuration(given);
  if (given.doctor)
    return lance::actors::doctor::run_doctor(from, *given.doctor, std::cout, std::cerr);
  for (const auto& notice : from.notices)
    std::cerr << "lance: notice: " << notice << '\n';
  for (const auto& error : from.errors)
    std::cerr << "lance: " << error << '\n';
  if (!from.ok())
    return exit_usage;
  if (given.new_cluster)
    return run_new_cluster(from.values, *given.new_cluster, given.from_bucket);
  if (given.print_config) {
    std::cout << lance::config::print_config(from)
              << lance::actors::describe_placement(from.values);
    return 0;
  }
  if (const auto refusal = node_certificate_refusal(given, from.values); !refusal.empty()) {
    std::cerr << "lance: " << refusal << '\n';
    return exit_usage;
  }
  if (given.check) {
    std::string notice;
    if (const auto wrong = lance::actors::check_files(from.values, notice); !wrong.empty()) {
      std::cerr << "lance: " << wrong << '\n';
      return exit_usage;
    }
    if (!notice.empty())
      std::cerr << "lance: notice: " << notice << '\n';
    std::cout << "the configuration is valid\n";
    return 0;
  }
  sigset_t wanted;
  block_signals(wanted);
  runtime::queue_standard_error(); // a node serves and ends, whoever reads its log
  if (!raise_open_files())
    return exit_failed;
  configure_log(from);
  lance::actors::remove_ready_file(from.values.node.ready_file);
  std::string explanation;
  auto server = lance::actors::server::start(from, explanation);
  if (!server) {
    if (lance::storage::no_space(server.error()))
      return report_disk_full(explanation);
    std::cerr << "lance: " << explanation << '\n';
    return server.error().code == lance::errc::bad_config ? exit_usage : exit_failed;
  }
  const int code = serve(**server, given, from, wanted, temporary);
  lance::actors::remove_ready_file(from.values.node.ready_file);
  runtime::flush_log();
  if (code != 0 && temporary == nullptr)
    std::_Exit(code); // what is left under way belongs to peers that would not let go
  return code;
}

int run_dev(arguments given) {
  if (given.kafka_environment || !given.kafka_file.empty()) {
    std::cerr << "lance: dev chooses its own ports and directory: use Kafka's configuration "
                 "without dev\n";
    return exit_usage;
  }
  if (given.dev_nodes > lance::config::peers_max || given.dev_nodes == 0) {
    std::cerr << "lance: dev -n takes 1 to " << lance::config::peers_max << " nodes\n";
    return exit_usage;
  }
  if (!given.dev_remote_dir.empty())
    if (const auto why = lance::actors::add_remote_folder(given.dev_remote_dir, given.flags);
        !why.empty()) {
      std::cerr << "lance: dev: " << why << '\n';
      return exit_usage;
    }
  if (given.dev_nodes > 1)
    return lance::actors::run_dev_cluster(given.dev_nodes, given.flags);
  temporary_node temporary;
  sigset_t wanted;
  block_signals(wanted); // from here on there is something to remove
  auto directory = lance::actors::throwaway_directory::make();
  if (!directory) {
    std::cerr << "lance: dev: cannot create a directory in $TMPDIR: "
              << lance::describe_error(directory.error()) << '\n';
    return exit_failed;
  }
  std::string refusal;
  given.flags = lance::actors::flags_of_dev_node(given.flags, directory->path(), refusal);
  if (!refusal.empty()) {
    std::cerr << "lance: " << refusal << '\n';
    return exit_usage;
  }
  temporary.directory = directory->path();
  const int code = run(given, &temporary);
  if (code != 0) {
    directory->remove();
    runtime::flush_log();
    std::_Exit(code); // as above
  }
  return code;
}

// `lnc` has the demonstration, as it has the client. It is installed beside this program.
int run_demo(std::vector<std::string> words) {
  words.insert(words.begin(), {runtime::program_beside("lnc"), "demo"});
  std::vector<char*> arguments;
  for (auto& word : words)
    arguments.push_back(word.data());
  arguments.push_back(nullptr);
  ::execvp(arguments[0], arguments.data());
  std::cerr << "lance: cannot run lnc, which has the demonstration: " << std::strerror(errno)
            << '\n';
  return exit_failed;
}

} // namespace

int main(int count, char** values) {
  runtime::open_standard_descriptors();
  arguments given;
  CLI::App app{"LANCE: a log broker. Takes, keeps and serves records over LWP.", "lance"};
  app.set_version_flag("-V,--version", "lance " LANCE_VERSION);
  app.add_option("-c,--config", given.file, "TOML file; without it the built-in defaults hold");
  app.add_option("--kafka-config", given.kafka_file,
                 "Kafka's server.properties; flags and LANCE_* variables override it")
      ->check(CLI::ExistingFile);
  app.add_flag("--kafka-env", given.kafka_environment,
               "read the KAFKA_* variables of Kafka's images; without any, serve 0.0.0.0:9092");
  app.add_flag(
      "--print-config", given.print_config,
      "print the effective values with their origin, and the settings chosen for this machine");
  app.add_flag("--check", given.check, "validate the configuration and exit");
  app.add_option("--gen-config", given.gen_config,
                 "write a commented file with all keys and their defaults to this path (- for "
                 "standard output)");
  for (const auto& key : lance::config::keys())
    if (!key.flag.empty())
      app.add_option_function<std::string>(
          std::string{key.flag},
          [&given, path = key.path()](const std::string& text) {
            given.flags.emplace_back(path, text);
          },
          std::string{key.comment});
  app.fallthrough(); // keys' flags may stand behind a command
  lance::actors::doctor::doctor_options doctor;
  auto* diagnosis = app.add_subcommand(
      "doctor", "check this machine and the configuration, and suggest fixes; exit code 0: no "
                "problems, 1: warnings, 2: the node would not start");
  diagnosis->add_flag("--json", doctor.json, "print JSON instead of text");
  diagnosis->add_flag(
      "--apply", doctor.apply,
      "move the network card's interrupts away from the CPUs of the lanes (as root)");
  diagnosis->add_option("--root", doctor.root, "read /proc and /sys below this directory")
      ->check(CLI::ExistingDirectory);
  diagnosis->callback([&] { given.doctor = doctor; });
  lance::actors::new_cluster_options new_cluster;
  auto* beginning = app.add_subcommand(
      "new-cluster", "after the other nodes of a cluster are lost for good: show what this stopped "
                     "node has, and with --yes make it the first node of a new cluster");
  auto* from_bucket = beginning->add_flag(
      "--from-bucket", given.from_bucket,
      "all nodes are lost: restore the cluster from the bucket of [remote] into an "
      "empty data directory; the bucket is only read");
  beginning
      ->add_option("--cluster", new_cluster.cluster,
                   "restore the cluster with this uuid; default: the owner of the prefix")
      ->needs(from_bucket);
  beginning->add_flag("--skip-unreadable", new_cluster.skip_unreadable,
                      "restore without objects that the store refuses, such as archived ones, and "
                      "without missing last objects; without --from-bucket: continue although the "
                      "bucket cannot be read");
  beginning
      ->add_option("--rewind", new_cluster.rewind,
                   "let this consumer group repeat the input whose results may be lost")
      ->needs(from_bucket);
  auto* rewind_all = beginning
                         ->add_flag("--rewind-all", new_cluster.rewind_all,
                                    "rewind all consumer groups that the report names")
                         ->needs(from_bucket);
  beginning
      ->add_flag("--keep-offsets", new_cluster.keep_offsets,
                 "keep the offsets of the groups that are not rewound, without a warning")
      ->needs(from_bucket)
      ->excludes(rewind_all);
  beginning->add_flag("--yes", new_cluster.yes, "do it; without this flag nothing is changed");
  beginning->add_flag("--json", new_cluster.json, "print JSON instead of text");
  beginning->callback([&] { given.new_cluster = new_cluster; });
  unsigned dev_nodes = 1;
  auto* dev = app.add_subcommand(
      "dev", "run a temporary node, or a cluster, on free ports of 127.0.0.1; prints its addresses "
             "and the line that connects lnc to it, and deletes its data when it ends");
  dev->add_option("-n", dev_nodes, "number of nodes; more than one form a cluster");
  dev->add_option("--remote-dir", given.dev_remote_dir,
                  "use this directory as the bucket of tiered storage; it is not deleted");
  dev->callback([&] { given.dev_nodes = dev_nodes; });
  auto* demo =
      app.add_subcommand("demo", "start a broker in a temporary directory, produce a file, "
                                 "kill the broker, and read everything back");
  std::vector<std::string> demo_words;
  demo->add_option("file", demo_words, "a text file; default: /var/lib/dpkg/status")
      ->expected(0, 1);
  app.require_subcommand(0, 1);
  try {
    app.parse(count, values);
  } catch (const CLI::ParseError& error) {
    return report_usage(app, error);
  }
  if (demo->parsed())
    return run_demo(std::move(demo_words));
  return dev->parsed() ? run_dev(std::move(given)) : run(given);
}
