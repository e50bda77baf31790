#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <thread>

#include <sys/stat.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/child_process.hpp"
#include "client/cli/commands/support_filter.hpp"
#include "client/cli/servers/http_get.hpp"
#include "tests/client/run_lnc.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::cli;
using namespace lance::client::testing;

namespace {

// As runtime::make_secret() makes them.
constexpr std::string_view token = "b8Xz0Tq1mJ5vR2nK7cW4yL9sD6gF3hA1pQeUiOoZxCv";

bool stands_in(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

deadline in_time() {
  return deadline::after(std::chrono::seconds{20});
}

} // namespace

TEST_CASE("support: an issuer shows its keys, but not its address or its parameters") {
  CHECK(harmless_settings("[[auth.issuer]]\n"
                          "url = \"https://sso.example.com\"\n"
                          "prefix = \"sso:\"\n"
                          "refresh_s = 3600\n"
                          "parameters = {\"key\" = \"a  # b\"}\n"
                          "[log]\n"
                          "level = \"info\"  # default\n") == "[[auth.issuer]]\n"
                                                              "url = (withheld)\n"
                                                              "prefix = \"sso:\"\n"
                                                              "refresh_s = 3600\n"
                                                              "parameters = (withheld)\n"
                                                              "[log]\n"
                                                              "level = \"info\"  # default\n");
}

TEST_CASE("support: a listener shows its protocol, but not its files") {
  const std::string shown = "[listener.A_B]\nprotocol = \"SSL\"  # a.toml:2\nkey_password_file = ";
  CHECK(harmless_settings(shown + "\"hunter2\"  # a.toml:3\n") ==
        shown + "(withheld)  # a.toml:3\n");
}

TEST_CASE("settings: numbers and addresses stay, other texts say only that they are set") {
  const auto kept = harmless_settings("[node]\n"
                                      "id = 3  # a.toml:2\n"
                                      "data_dir = \"/var/lib/lance\"  # LANCE_NODE_DATA_DIR\n"
                                      "\n[auth]\n"
                                      "enabled = true  # default\n"
                                      "token_file = \"hunter2\"  # a.toml:5\n"
                                      "acl = \"\"  # default\n"
                                      "new_key = \"hunter2\"  # default\n"
                                      "\n[replication]\n"
                                      "peers = [\"1@a:1993\"]  # a.toml:9\n"
                                      "hunter2\n"
                                      "\n# chosen for this machine\n");
  CHECK(kept == "[node]\n"
                "id = 3  # a.toml:2\n"
                "data_dir = \"/var/lib/lance\"  # LANCE_NODE_DATA_DIR\n"
                "\n[auth]\n"
                "enabled = true  # default\n"
                "token_file = (withheld)  # a.toml:5\n"
                "acl = \"\"  # default\n"
                "new_key = (withheld)  # default\n"
                "\n[replication]\n"
                "peers = [\"1@a:1993\"]  # a.toml:9\n"
                "\n# chosen for this machine\n");
}

TEST_CASE("events keep the fields that a node fills itself") {
  const std::string head = "time=2026-01-31T12:00:00.000000Z level=info event=";
  const auto one = [&](const std::string& rest) { return harmless_events(head + rest).lines; };
  CHECK(one("listening lwp=127.0.0.1:1992 peer=\"\"") ==
        head + "listening lwp=127.0.0.1:1992 peer=\"\"\n");
  CHECK(one("log_state log=7 from=open to=fenced") ==
        head + "log_state log=7 from=open to=fenced\n");
  CHECK(one("tee_started tee=1 to=https://me:hunter2@sink/x") ==
        head + "tee_started tee=1 to=(withheld)\n");
  CHECK(one("setting_changed key=tee.targets to=\"\\\"hunter2\\\"\"") ==
        head + "setting_changed key=tee.targets to=(withheld)\n");
  CHECK(one("access_not_reloaded reason=\"line 1: hunter2\"") ==
        head + "access_not_reloaded reason=(withheld)\n");
  CHECK(stands_in(one("log_fenced log=7 reason=\"a write failed\""), "reason=\"a write failed\""));
  CHECK(
      stands_in(harmless_events("Jan 31 host lance[1]: " + head + "stopped in_time=true\r\n").lines,
                "event=stopped in_time=true\n"));

  const auto json = harmless_events(
      R"({"time":"2026-01-31T12:00:00Z","level":"warning","event":"tee_retries","tee":1,"problem":"hunter2","password":12345})");
  const auto object = nlohmann::json::parse(json.lines);
  CHECK(object["tee"] == 1);
  CHECK(object["problem"] == withheld);
  CHECK(object["password"] == withheld);
}

TEST_CASE("lines that are no events are left out and counted") {
  const auto kept = harmless_events("password=hunter2\nlance: cannot read \"hunter2\"\n"
                                    "time=x level=info event=\"hunter2 x\"\n"
                                    "{\"event\":\"hunter 2\"}\n{\"event\":7}\n"
                                    "time=1 level=info event=a b=\"unfinished\n");
  CHECK(kept.lines.empty());
  CHECK(kept.left_out == 6);
  const std::string assertion =
      "storage/log/reader.cpp:42: assertion failed: a < b (values 3, 2)\n";
  CHECK(harmless_events(assertion).lines == assertion);
}

TEST_CASE("tokens and credentials are found by their look") {
  CHECK(without_secrets(token) == withheld);
  CHECK(without_secrets("Bearer " + std::string{token} + ".") == "Bearer (withheld).");
  CHECK(without_secrets("to https://me:pw@host/a and http://host:80/") ==
        "to https://(withheld)@host/a and http://host:80/");
  for (const auto* plain : {"4a1c9f6e-0b1d-4c3e-8f00-1234567890ab", "/var/lib/lance/segments/7",
                            "127.0.0.1:1992", "replication_quorum_timeout_in_milliseconds"})
    CHECK(without_secrets(plain) == plain);
}

TEST_CASE("metrics of others, and findings that quote the configuration, stay out") {
  CHECK(harmless_metrics("# HELP lance_up Whether.\nlance_up 1\nsecret_total{k=\"hunter2\"} 1\n") ==
        "# HELP lance_up Whether.\nlance_up 1\n");
  const auto kept = harmless_findings(
      R"({"checks":[{"name":"configuration","status":"fail","what":"a = hunter2","fix":"hunter2"},)"
      R"({"name":"clock","status":"warn","what":"not synchronised","fix":"timedatectl"}, 7]})");
  CHECK(stands_in(kept, "fail  configuration: run: lance --check\n"));
  CHECK(stands_in(kept, "warn  clock: not synchronised\n      fix: timedatectl\n"));
  CHECK_FALSE(stands_in(kept, "hunter2"));
  CHECK(harmless_findings("no report").empty());
}

TEST_CASE("programs that are missing, slow or talkative") {
  const auto told = output_of({"sh", "-c", "echo out; echo err >&2; exit 3"}, in_time(), MiB);
  REQUIRE(told);
  CHECK(told->text == "out\n");
  CHECK(told->exit_code == 3);
  CHECK(stands_in(output_of({"/no/such/program"}, in_time(), MiB).error(), "No such file"));
  CHECK(stands_in(
      output_of({"sleep", "60"}, deadline::after(std::chrono::milliseconds{50}), MiB).error(),
      "did not end in time"));
  CHECK(stands_in(output_of({"cat", "/dev/zero"}, in_time(), MiB).error(), "more than 1 MiB"));
  // It has closed its output, and runs on.
  CHECK(stands_in(output_of({"sh", "-c", "exec >&-; exec sleep 60"},
                            deadline::after(std::chrono::milliseconds{50}), MiB)
                      .error(),
                  "did not end in time"));
}

TEST_CASE("a program that ignores the signal to end is killed after a time") {
  const auto log = std::filesystem::temp_directory_path() /
                   ("lance-running-program-" + std::to_string(::getpid()));
  const auto start = [&](const char* script) {
    auto started = running_program::start({"sh", "-c", script}, log);
    REQUIRE(started);
    // It has set its trap when it has written a line.
    for (const auto until = in_time(); !until.passed() && std::filesystem::file_size(log) == 0;)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    return std::move(*started);
  };
  auto stubborn = start("trap '' TERM; echo $$; while :; do sleep 0.01; done");
  CHECK(stubborn.running());
  CHECK_FALSE(stubborn.end(SIGTERM, deadline::after(std::chrono::milliseconds{50})));
  CHECK_FALSE(stubborn.running());
  std::filesystem::remove(log);

  auto willing = start("trap 'exit 7' TERM; echo $$; while :; do sleep 0.01; done");
  CHECK(willing.end(SIGTERM, in_time()) == 7);
  CHECK(willing.end(SIGTERM, in_time()) == 7);
  std::filesystem::remove(log);
}

TEST_CASE("pages that are no pages are refused with their address") {
  const auto get = [](const std::string& answer, std::size_t most = MiB) {
    const fake_server there{[&](peer& from, int) {
      static_cast<void>(from.something_within(5'000));
      from.send_bytes(as_bytes(answer));
    }};
    return http_get(there.where(), "/metrics", in_time(), most);
  };
  CHECK(get("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc") == std::string{"abc"});
  CHECK(stands_in(get("HTTP/1.1 401 Unauthorized\r\n\r\n").error(),
                  "/metrics: answered HTTP/1.1 401"));
  CHECK(stands_in(get("LWP").error(), "not HTTP"));
  CHECK(stands_in(get("HTTP/1.1 200 OK\r\n\r\n" + std::string(MiB, 'a'), 1'000).error(),
                  "too large"));
}

TEST_CASE("a support file is written while the server is down, and says what is missing") {
  std::string where;
  {
    const fake_server gone{[](peer&, int) {}};
    where = to_text(gone.where());
  }
  const auto path = "/tmp/lnc-support-" + std::to_string(::getpid()) + ".txt";
  const auto log = path + ".log";
  std::ofstream{log} << "time=2026-01-31T12:00:00Z level=info event=stopped in_time=true\n"
                     << "token " << token << "\n";
  std::ofstream{path} << "an older one that others may read";
  std::filesystem::permissions(path, std::filesystem::perms{0644});
  const auto told = lnc({"--json", "-s", where, "--timeout", "1s", "support", "-o", path, "--log",
                         log, "--metrics", where});
  INFO(told.errors);
  CHECK(told.code == exit_code::done);
  const auto object = nlohmann::json::parse(told.out);
  CHECK(object["file"] == path);
  CHECK(object["missing"][0]["name"] == "cluster status");
  struct stat facts {};
  REQUIRE(::stat(path.c_str(), &facts) == 0);
  CHECK((facts.st_mode & 0777U) == 0600);
  std::ifstream in{path};
  const std::string text{std::istreambuf_iterator<char>{in}, {}};
  CHECK(object["bytes"] == text.size());
  CHECK(stands_in(text, "not collected: cluster status: "));
  CHECK(stands_in(text, "not collected: metrics: "));
  CHECK(stands_in(text, "event=stopped in_time=true\n"));
  CHECK(stands_in(text, "left out: 1\n"));
  CHECK_FALSE(stands_in(text, token));
  std::filesystem::remove(path);
  std::filesystem::remove(log);
  CHECK(lnc({"-s", where, "--timeout", "1s", "support", "-o", "/no/such/directory/a", "--log", log,
             "--metrics", where})
            .code == exit_code::failed);
}
