// What every command of `lnc` gets: the global options, the console, and how to end.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/cli/output/console.hpp"
#include "client/cli/output/json_text.hpp"
#include "client/cli/output/trouble.hpp"
#include "client/net/connector.hpp"
#include "client/net/secure_transport.hpp"

namespace lance::client::cli {

inline constexpr std::string_view default_server = "127.0.0.1:1992";

struct context {
  console& io;

  // The global options, filled before `action` runs.
  std::string servers{default_server};
  std::string timeout = "30s";
  bool tls = false; ///< encrypted, even where nothing below is given
  tls_options security = {};
  std::string token_file = {};
  token_function token_source = nullptr; ///< The source reads that file, or the saved login.
  std::string user = {};
  std::string password_file = {};
  login_procedure log_in = nullptr; ///< A user's login takes the place of the token.
  bool json = false;
  bool quiet = false;
  /// Of `lnc context`, whose servers are used; empty: none. Before `action` runs: --context.
  std::string saved_as = {};
  /// What chose the servers, where the command line does not name them: LANCE_SERVER, or the
  /// context. Empty: nothing did.
  std::string chosen_by = {};
  /// All connections of one command work with the same cluster.
  std::shared_ptr<known_cluster> cluster = of_one_cluster({}).cluster;

  /// When the answers of a brief command have to be there.
  std::optional<deadline> answer_by = std::nullopt;

  /// What the command line asks for; set by the command that was named.
  std::function<exit_code()> action = nullptr;
  /// Set by it as well: the action needs no server, so contexts and token files are not read.
  bool offline = false;

  /// Servers and time-outs as the global options say. The options have been checked. Each question
  /// has --timeout, for commands that go on for as long as there is progress.
  [[nodiscard]] connection_options connection() const;
  /// The same for commands that only ask and answer: all questions together have --timeout, which
  /// runs from the first call.
  [[nodiscard]] connection_options brief();
  [[nodiscard]] std::chrono::nanoseconds patience() const;
  [[nodiscard]] bool encrypted() const noexcept;

  /// A result as a line on stdout: with --json the first, else the second.
  void answer(const std::string& as_json, const std::string& text) const {
    io.out.put((json ? printable_json(as_json) : printable(text)) + "\n");
  }
  template <class Json>
  requires requires(const Json& value) { value.dump(); }
  void answer(const Json& told, const std::string& text) const {
    answer(json ? json_text(told) : std::string{}, text);
  }
  /// One line on stderr, with `lnc: ` in front.
  void complain(std::string_view text) const;
  /// The same, unless --quiet.
  void notice(std::string_view text) const;
  /// Before something is deleted: true with `yes` (the flag --yes), else asks on the terminal.
  /// Where the input is no terminal, complains that --yes is needed, and returns false.
  [[nodiscard]] bool confirmed(const std::string& deleted, bool yes) const;
  /// Asks the question on the terminal, and returns whether the answer is yes.
  [[nodiscard]] bool asks(const std::string& question) const;
  /// Tells the failure, with what is often behind it, and says how to end.
  [[nodiscard]] exit_code give_up(const failure& what) const;
  [[nodiscard]] exit_code give_up(const trouble& why) const;
  /// Of the topics there are, the one whose name is near enough to be meant; else empty. Asks the
  /// server.
  [[nodiscard]] std::string topic_like(const std::string& name) const;
  /// A wrong word that only the command itself could find.
  [[nodiscard]] exit_code wrong_usage(std::string_view text) const;
};

} // namespace lance::client::cli
