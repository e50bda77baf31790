// `lnc support`: what a person who helps needs to know, in one text file that can be read before it
// is sent. What may stand in it is decided in support_filter.hpp.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <sys/utsname.h>

#include "client/admin/admin.hpp"
#include "client/admin/mirrors.hpp"
#include "client/admin/node_reports.hpp"
#include "client/cli/commands/child_process.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/support_filter.hpp"
#include "client/cli/commands/topic_list.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/mirror_text.hpp"
#include "client/cli/output/remote_text.hpp"
#include "client/cli/servers/cluster_look.hpp"
#include "client/cli/servers/contexts.hpp"
#include "client/cli/servers/http_get.hpp"
#include "runtime/clock.hpp"
#include "runtime/program_place.hpp"
#include "wire/remote_settings.hpp"

namespace lance::client::cli {

namespace {

namespace files = std::filesystem;

constexpr const char* usual_config = "/etc/lance/lance.toml"; // of the systemd unit
constexpr const char* standard_output = "/dev/stdout";

/// A file of some megabytes can be attached to a message. Of a log the end counts.
constexpr std::size_t log_bytes_max = 8 * MiB;
constexpr std::size_t section_bytes_max = 1 * MiB;
/// Metrics and printed settings before they are filtered.
constexpr std::size_t answer_bytes_max = 16 * MiB;
constexpr const char* journal_lines = "50000";

/// A server that is down costs this once; a diagnosis measures the disk for some seconds.
constexpr std::chrono::seconds server_wait{5};
constexpr std::chrono::seconds program_wait{30};

struct support_options {
  std::string output;
  std::string config;
  std::string metrics;
  std::string log;
};

struct section {
  std::string name;
  std::string text;
  std::string missing; ///< why there is no text
};

std::string cut_end(std::string text) {
  if (text.size() <= section_bytes_max)
    return text;
  const auto end = text.rfind('\n', section_bytes_max) + 1; // 0: one endless line
  const auto left_out = text.size() - end;
  text.resize(end);
  return text + "(cut: " + std::to_string(left_out) + " more bytes)\n";
}

class support_file {
 public:
  /// `unreachable`: why no server can be asked; else empty.
  support_file(context& shared, const support_options& options, std::string unreachable)
      : options_(options), servers_(shared.connection()), unreachable_(std::move(unreachable)) {
    servers_.request_timeout =
        std::min<std::chrono::milliseconds>(servers_.request_timeout, server_wait);
    servers_.connect_timeout = std::min(servers_.connect_timeout, servers_.request_timeout);
  }

  void collect() {
    add_versions();
    add_status();
    add_topics();
    add_mirrors();
    add_bucket();
    add_configuration();
    add_doctor();
    add_metrics();
    add_log();
  }

  [[nodiscard]] const std::vector<section>& sections() const noexcept { return sections_; }

  [[nodiscard]] std::string text() const {
    std::string head = "LANCE support file, made " +
                       show_time(runtime::real_clock{}.wall_ns() / s_in_ns) + " by lnc " +
                       std::string{library_version()} +
                       "\n\nIt names nodes, addresses, topics and directories. Keys, tokens, "
                       "records, environment variables\nand command lines are not collected; "
                       "other texts that could be secret are " +
                       std::string{withheld} + ".\n\n";
    std::string body;
    for (const auto& each : sections_) {
      if (!each.missing.empty())
        head += "not collected: " + each.name + ": " + each.missing + "\n";
      else
        body += "\n==== " + each.name + " ====\n\n" + each.text;
    }
    return head + body;
  }

 private:
  void add(const std::string& name, const std::string& text) {
    sections_.push_back({name, cut_end(printable(text)), {}});
  }
  void miss(const std::string& name, const std::string& why) {
    sections_.push_back({name, {}, printable(without_secrets(why))});
  }

  void add_versions() {
    utsname system{};
    std::string text = "lnc      " + std::string{library_version()} + "\n";
    if (::uname(&system) == 0)
      text += std::string{"system   "} + system.sysname + " " + system.release + " " +
              system.machine + "\n";
    if (unreachable_.empty())
      text += server_line();
    add("versions", text);
  }

  std::string server_line() {
    const auto server = admin{servers_}.hello();
    if (server) {
      http_ = here(server->http);
      node_ = server->node;
    }
    if (server)
      return "server   " + server->server + " " + server->version + ", node " +
             std::to_string(server->node.value) +
             (server->backend.empty() ? "" : ", " + server->backend) +
             (server->flush_us == 0 ? "" : ", flush " + std::to_string(server->flush_us) + " us") +
             "\n";
    if (server.error().code != errc::unsupported)
      unreachable_ = to_text(server.error());
    return {};
  }

  void add_status() {
    if (!unreachable_.empty())
      return miss("cluster status", unreachable_);
    std::string notice;
    const auto found =
        look_at_cluster(servers_, deadline::after(servers_.request_timeout), true, notice);
    if (!found)
      return miss("cluster status", to_text(found.error()));
    add("cluster status", (notice.empty() ? "" : without_secrets(notice) + "\n") +
                              many_lines(*found) +
                              (found->cluster ? "\n" + table(found->cluster->nodes) : ""));
  }

  void add_topics() {
    if (!unreachable_.empty())
      return miss("topics", unreachable_);
    const auto topics = look_at_topics(servers_);
    if (!topics)
      return miss("topics", to_text(topics.error()));
    add("topics", topics->empty() ? "(none)\n" : table(*topics));
  }

  // A cluster without mirrors gets no section. A link has only the name of its credentials.
  void add_mirrors() {
    if (!unreachable_.empty())
      return;
    admin server{servers_};
    const auto list = find_mirrors(server);
    if (!list)
      return miss("mirrors", to_text(list.error()));
    if (!list->links.empty() || !list->topics.empty())
      add("mirrors", without_secrets(mirror_status_text(*list)));
  }

  // A cluster without a bucket gets no section.
  void add_bucket() {
    admin server{servers_};
    if (!unreachable_.empty() || !server.offers(wire::remote_feature))
      return;
    const auto reports = ask_remote_reports(server);
    if (!reports)
      return miss("bucket", to_text(reports.error()));
    add("bucket", without_secrets(remote_status_text(*reports)));
  }

  // --- of the node on this machine -------------------------------------------------------------

  [[nodiscard]] std::string config_file() const {
    const bool usual = options_.config.empty() && files::exists(usual_config, ignored_);
    return usual ? usual_config : options_.config;
  }
  [[nodiscard]] std::string configured_by() const {
    const auto file = config_file();
    return file.empty() ? "the built-in defaults" : file;
  }

  [[nodiscard]] std::vector<std::string> lance_with(std::vector<std::string> words) const {
    words.insert(words.begin(), runtime::program_beside("lance"));
    if (const auto file = config_file(); !file.empty())
      words.insert(words.end(), {"--config", file});
    return words;
  }

  // Where a port of the node is reached from its own machine.
  static std::optional<endpoint> here(const std::string& bound) {
    auto where = parse_endpoint(bound);
    if (bound.empty() || !where || where->port == 0)
      return std::nullopt;
    if (where->host == "0.0.0.0")
      where->host = "127.0.0.1";
    if (where->host == "::")
      where->host = "::1";
    return *where;
  }

  // What the running node goes by, whichever file, variables and flags it was started with.
  runtime::text_or_cause settings_of_node() const {
    if (!http_)
      return tl::unexpected{unreachable_.empty() ? "the server does not tell its HTTP port"
                                                 : unreachable_};
    const auto token = servers_.token_source ? servers_.token_source() : outcome<std::string>{};
    if (!token)
      return tl::unexpected{token.error().sentence};
    auto page =
        http_get(*http_, "/admin/config", deadline::after(server_wait), answer_bytes_max, *token);
    if (!page)
      return page;
    const auto object = nlohmann::json::parse(*page, nullptr, false);
    if (!object.is_object() || !object.contains("config") || !object["config"].is_string())
      return tl::unexpected{"http://" + to_text(*http_) + "/admin/config is not that of a node"};
    return object["config"].get<std::string>();
  }

  // HTTP takes only tokens. The client port also knows a user by its password or certificate.
  runtime::text_or_cause reported_settings() const {
    admin servers{servers_};
    const auto reports = ask_nodes(servers, {.kind = "configuration", .nodes = {*node_}});
    if (!reports)
      return tl::unexpected{to_text(reports.error())};
    if (reports->empty())
      return tl::unexpected{std::string{"the node has sent no report"}};
    if (reports->front().status != wire::report_status::ok)
      return tl::unexpected{reports->front().body};
    return reports->front().body;
  }

  void add_configuration() {
    auto of_node = settings_of_node();
    if (of_node)
      return add("configuration", "Of the running node, from http://" + to_text(*http_) +
                                      "/admin/config\n\n" + harmless_settings(*of_node));
    if (node_ && !servers_.token_source) {
      const auto reported = reported_settings();
      if (reported)
        return add("configuration",
                   "Of the running node, from its client port\n\n" + harmless_settings(*reported));
      of_node.error() += "; on the client port: " + reported.error();
    }
    const auto printed =
        output_of(lance_with({"--print-config"}), deadline::after(program_wait), answer_bytes_max);
    if (!printed)
      return miss("configuration", printed.error());
    if (printed->exit_code != 0)
      return miss("configuration",
                  "lance does not accept it: run lance --check with the same --config");
    metrics_bind_ = setting_in(printed->text, "metrics", "bind");
    add("configuration", "Of " + configured_by() +
                             ", which a running node may not have been started with. The node was "
                             "not asked: " +
                             without_secrets(of_node.error()) + "\n\n" +
                             harmless_settings(printed->text));
  }

  void add_doctor() {
    const auto told = output_of(lance_with({"doctor", "--json"}), deadline::after(program_wait),
                                answer_bytes_max);
    if (!told)
      return miss("doctor", told.error());
    const auto lines = harmless_findings(told->text);
    if (lines.empty())
      return miss("doctor", "lance doctor ended with " + std::to_string(told->exit_code) +
                                " and without a report");
    add("doctor", "With the configuration of " + configured_by() +
                      ". While the node runs, its own ports are reported as taken.\n\n" + lines);
  }

  void add_metrics() {
    const auto address = options_.metrics.empty() ? metrics_bind_ : options_.metrics;
    const auto where = options_.metrics.empty() && http_ ? http_ : here(address);
    if (!where)
      return miss("metrics", address.empty()
                                 ? "no address is known: name it with --metrics HOST:PORT"
                                 : "metrics.bind is " + address +
                                       ": name the port that the node listens on with --metrics "
                                       "HOST:PORT");
    const auto page = http_get(*where, "/metrics", deadline::after(server_wait), answer_bytes_max);
    if (!page)
      return miss("metrics", page.error());
    const auto lines = harmless_metrics(*page);
    if (lines.empty())
      return miss("metrics", "http://" + to_text(*where) + "/metrics has no metrics of LANCE");
    add("metrics", lines);
  }

  void add_log() {
    std::string log;
    if (!options_.log.empty()) {
      if (const auto why = read_end(options_.log, log); !why.empty())
        return miss("log", options_.log + ": " + why);
    } else {
      auto journal = output_of({"journalctl", "--unit", "lance", "--output", "cat", "--no-pager",
                                "--quiet", "--lines", journal_lines},
                               deadline::after(program_wait), 4 * answer_bytes_max);
      if (!journal)
        return miss("log", journal.error() + "; name the log with --log FILE");
      log = std::move(journal->text);
      if (journal->exit_code != 0 || log.empty())
        return miss("log", "the journal has no entries of the unit lance that you may read; name "
                           "the log with --log FILE");
    }
    auto events = harmless_events(log);
    events.lines = printable(events.lines);
    if (events.lines.size() > log_bytes_max)
      events.lines.erase(0, events.lines.find('\n', events.lines.size() - log_bytes_max) + 1);
    sections_.push_back({"log",
                         "Lines that are no events of a node, and left out: " +
                             std::to_string(events.left_out) + "\n\n" + events.lines,
                         {}});
  }

  static std::string read_end(const std::string& path, std::string& to) {
    std::error_code fault;
    const auto kind = files::status(path, fault).type();
    if (kind == files::file_type::not_found)
      return "no such file";
    if (kind != files::file_type::regular)
      return "not a regular file";
    std::ifstream file{path, std::ios::binary};
    const auto size = files::file_size(path, fault);
    const bool part = size > log_bytes_max;
    file.seekg(part ? static_cast<std::streamoff>(size - log_bytes_max) : 0);
    if (!file)
      return "cannot be read";
    to.resize(log_bytes_max);
    file.read(to.data(), static_cast<std::streamsize>(to.size()));
    to.resize(static_cast<std::size_t>(file.gcount()));
    if (part)
      to.erase(0, to.find('\n') + 1); // it began before
    return {};
  }

  // A text of `lance --print-config`.
  static std::string setting_in(const std::string& printed, const std::string& of,
                                const std::string& name) {
    const auto begin = printed.find("[" + of + "]\n");
    const auto line =
        begin == std::string::npos ? begin : printed.find("\n" + name + " = \"", begin);
    if (line == std::string::npos)
      return {};
    const auto value = printed.find('"', line) + 1;
    return printed.substr(value, printed.find('"', value) - value);
  }

  const support_options& options_;
  connection_options servers_;
  std::vector<section> sections_;
  std::string unreachable_;      ///< why no server answers, or is asked
  std::optional<endpoint> http_; ///< of the node that answered
  std::optional<node_id> node_;  ///< This node has answered.
  std::string metrics_bind_;
  mutable std::error_code ignored_;
};

exit_code make_support_file(CLI::App& app, context& shared, const support_options& options) {
  auto path = options.output;
  if (path.empty()) {
    path = "lance-support-" + show_time(runtime::real_clock{}.wall_ns() / s_in_ns) + ".txt";
    std::erase(path, ':');
  }
  const auto chosen = choose_servers(app, shared);
  support_file made{shared, options, chosen ? std::string{} : chosen.error().what};
  made.collect();
  const auto text = made.text();
  if (path == "-" || path == standard_output) {
    shared.io.out.put(text);
    return exit_code::done;
  }
  if (std::error_code none; files::is_regular_file(path, none))
    shared.notice("replaces " + path + ", which had " + show_bytes(files::file_size(path, none)));
  if (const auto written = replace_private_file(path, text); !written) {
    shared.complain(path + ": cannot write the support file: " + describe_error(written.error()));
    return exit_code::failed;
  }
  nlohmann::ordered_json told{{"file", path}, {"bytes", text.size()}};
  told["collected"] = told["missing"] = nlohmann::ordered_json::array();
  for (const auto& each : made.sections()) {
    if (each.missing.empty()) {
      told["collected"].push_back(each.name);
      continue;
    }
    told["missing"].push_back({{"name", each.name}, {"reason", each.missing}});
    shared.notice("not collected: " + each.name + ": " + each.missing);
  }
  shared.notice("read the file before you send it: it names nodes, addresses and topics");
  shared.answer(told, path);
  return exit_code::done;
}

} // namespace

void add_support(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand(
      "support",
      "collect status, configuration without secrets, doctor's findings, metrics and log "
      "in one file");
  const auto options = std::make_shared<support_options>();
  command
      ->add_option("-o,--output", options->output,
                   "file to write, - for standard output; default: lance-support-TIME.txt")
      ->type_name("FILE");
  command
      ->add_option("--config", options->config,
                   std::string{"configuration of the node on this machine; default: "} +
                       usual_config + " if it exists")
      ->type_name("FILE");
  command
      ->add_option("--metrics", options->metrics,
                   "metrics port of the node; default: metrics.bind of its configuration")
      ->type_name("HOST:PORT");
  command
      ->add_option("--log", options->log,
                   "log file of the node; default: the journal of the systemd unit lance")
      ->type_name("FILE");
  command->callback([&app, &shared, options] {
    shared.action = [&app, &shared, options] { return make_support_file(app, shared, *options); };
    shared.offline = true; // a context or token that cannot be read is a part of the report
  });
}

} // namespace lance::client::cli
