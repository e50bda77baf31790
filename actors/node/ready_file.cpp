#include "actors/node/ready_file.hpp"

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>

#include <nlohmann/json.hpp>
#include <unistd.h>

#include "runtime/user_file.hpp"

namespace lance::actors {

result<> write_ready_file(const config::config& values, const bound_addresses& at) {
  const auto& path = values.node.ready_file;
  if (path.empty())
    return {};
  nlohmann::json facts{
      {"pid", ::getpid()}, {"node", values.node.id},
      {"lwp", at.lwp},     {"peer", at.peer.empty() ? nlohmann::json{} : nlohmann::json(at.peer)},
      {"http", at.http},   {"metrics", at.metrics}};
  if (!at.kafka.empty())
    facts["kafka"] = at.kafka;
  for (const auto& each : at.listeners)
    facts["listeners"].push_back({{"name", each.name},
                                  {"protocol", each.protocol},
                                  {"address", each.address},
                                  {"advertised", each.advertised}});
  auto written = runtime::replace_user_file(path, as_bytes(facts.dump() + "\n"),
                                            {.mode = 0640, .wait_for_reader = false});
  std::error_code fault;
  if (!written && written.error().system == ENXIO && !std::filesystem::is_fifo(path, fault))
    written.error().system = ENOTSUP; // a socket: nothing will ever read it
  return written;
}

void remove_ready_file(const std::string& path) {
  std::error_code fault;
  if (!std::filesystem::is_regular_file(path, fault))
    return;
  std::ifstream file{path};
  const auto facts = nlohmann::json::parse(file, nullptr, false);
  if (!facts.is_object() || !facts.contains("pid") || !facts["pid"].is_number_integer())
    return;
  const auto pid = facts["pid"].get<pid_t>();
  if (pid == ::getpid() || (::kill(pid, 0) != 0 && errno == ESRCH))
    (void)runtime::remove_user_file(path); // what cannot be removed tells a pid that is gone
}

} // namespace lance::actors
