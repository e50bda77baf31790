#include "client/cli/output/context.hpp"

#include <algorithm>

#include "client/admin/admin.hpp"
#include "client/cli/input/line_reader.hpp"
#include "client/cli/input/units.hpp"
#include "runtime/check.hpp"
#include "runtime/nearest.hpp"

namespace lance::client::cli {

namespace {

// Why a server closed the connection is worth so much time.
constexpr std::chrono::milliseconds cause_wait{2000};

// A server that closes plain connections and takes part in a handshake.
bool requires_tls(const std::string& node) {
  const auto where = parse_endpoint(node);
  return where && speaks_tls(*where, deadline::after(cause_wait));
}

// The other way round. Nothing secret is sent.
bool speaks_plainly(const std::string& node) {
  const auto where = parse_endpoint(node);
  connection_options plain;
  if (where)
    plain.servers = {*where};
  return where && connector{plain}.connect(deadline::after(cause_wait));
}

} // namespace

std::chrono::nanoseconds context::patience() const {
  const auto ns = parse_duration_ns(timeout);
  LANCE_CHECK(ns.has_value());
  return std::chrono::nanoseconds{static_cast<std::int64_t>(*ns)};
}

connection_options context::connection() const {
  const auto parsed = parse_endpoints(servers);
  LANCE_CHECK(parsed.has_value());
  connection_options options;
  options.servers = *parsed;
  options.request_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(patience());
  options.connect_timeout = std::min(options.connect_timeout, options.request_timeout);
  options.token_source = token_source;
  options.log_in = log_in;
  options.cluster = cluster;
  if (encrypted())
    options.dial = secure_dialer(security, options.dial);
  return options;
}

connection_options context::brief() {
  auto options = connection();
  if (!answer_by)
    answer_by = deadline::after(patience());
  options.until = *answer_by;
  return options;
}

bool context::encrypted() const noexcept {
  return tls || !security.ca.empty() || !security.cert.empty() || !security.key.empty() ||
         !security.server_name.empty();
}

void context::complain(std::string_view text) const {
  io.out.flush(); // on a terminal the data comes first
  io.errors.put("lnc: ");
  io.errors.put(printable(text)); // servers and users have a part in it
  io.errors.put("\n");
  io.errors.flush();
}

void context::notice(std::string_view text) const {
  if (!quiet)
    complain(text);
}

bool context::confirmed(const std::string& deleted, bool yes) const {
  if (yes)
    return true;
  if (!io.input_is_terminal()) {
    complain("deleting " + deleted + " needs --yes when the input is not a terminal");
    return false;
  }
  return asks("Delete " + deleted);
}

bool context::asks(const std::string& question) const {
  const auto where = saved_as.empty() ? std::string{} : " (context " + saved_as + ")";
  io.errors.put(question + where + "? [y/N] ");
  io.errors.flush();
  line_reader input{io.input}; // the line is a view into it
  const auto line = input.next();
  if (!line || !*line)
    return false;
  const auto answer = as_text(**line);
  return answer == "y" || answer == "Y" || answer == "yes" || answer == "Yes" || answer == "YES";
}

std::string context::topic_like(const std::string& name) const {
  constexpr std::chrono::milliseconds worth_waiting{2000};
  auto settings = connection();
  settings.request_timeout = std::min(settings.request_timeout, worth_waiting);
  std::vector<std::string> names;
  if (const auto topics = admin{settings}.list_topics())
    for (const auto& one : *topics)
      names.push_back(one.name);
  const auto meant = runtime::nearest(name, names);
  return meant == name ? std::string{} : meant;
}

exit_code context::give_up(const failure& what) const {
  complain(to_text(what));
  if (what.code == errc::topic_not_found && !what.topic.empty())
    if (const auto meant = topic_like(what.topic); !meant.empty())
      notice("did you mean topic '" + meant + "'?");
  const auto end = exit_code_of(what);
  if (what.code == errc::not_authenticated && !user.empty())
    notice("lnc tried to log in as the user '" + user + "'");
  if (what.code == errc::not_authenticated && !token_file.empty())
    notice("lnc used the token in " + token_file);
  if (end == exit_code::unavailable && !saved_as.empty())
    notice("the servers are those of the context '" + saved_as + "': see 'lnc context list'");
  if (what.code == errc::closed && !encrypted() && requires_tls(what.node))
    notice("the server requires TLS: use --tls (system CAs) or --tls-ca FILE");
  else if (what.code == errc::closed && encrypted() && speaks_plainly(what.node))
    notice("the server does not use TLS on this port: leave out --tls and --tls-ca, or use the "
           "port that has TLS");
  else if (end == exit_code::unavailable && servers == default_server)
    notice("this is the default address; use --server or LANCE_SERVER for another");
  return end;
}

exit_code context::give_up(const trouble& why) const {
  complain(why.what);
  return why.end;
}

exit_code context::wrong_usage(std::string_view text) const {
  complain(text);
  return exit_code::usage;
}

} // namespace lance::client::cli
