#include "actors/node/dev_cluster.hpp"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <optional>
#include <sstream>

#include <arpa/inet.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "config/keys.hpp"
#include "runtime/log_writer.hpp"
#include "runtime/own_terminal.hpp"

namespace lance::actors {

namespace {

constexpr auto start_limit = std::chrono::seconds{60};

// Free now: somebody else may take them before the nodes do, and then a node says so and ends.
std::vector<unsigned> free_ports(unsigned count) {
  std::vector<unsigned> ports;
  std::vector<int> held; // together, so that they differ
  for (unsigned i = 0; i < count; ++i) {
    const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* any = reinterpret_cast<sockaddr*>(&address);
    if (socket < 0 || ::bind(socket, any, size) != 0 || ::getsockname(socket, any, &size) != 0)
      break;
    held.push_back(socket);
    ports.push_back(ntohs(address.sin_port));
  }
  for (const int each : held)
    ::close(each);
  return ports;
}

std::string ready_file(const std::string& directory, std::size_t number) {
  return directory + "/node-" + std::to_string(number) + ".json";
}

pid_t launch(std::vector<std::string> words, const sigset_t& blocked) {
  const auto parent = ::getpid();
  const auto child = ::fork();
  if (child != 0)
    return child;
  ::sigprocmask(SIG_SETMASK, &blocked, nullptr);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL); // nobody would remove what it keeps
  if (::getppid() != parent)
    ::_exit(1);
  ::setenv("LANCE_CLUSTER_INSECURE", "true", 1);
  ::setenv("LANCE_LOG_LEVEL", "warning", 0);
  std::vector<char*> raw;
  for (auto& word : words)
    raw.push_back(word.data());
  raw.push_back(nullptr);
  ::execv("/proc/self/exe", raw.data());
  ::_exit(1);
}

// Returns the address of this name, as the node wrote it down once it served.
std::optional<std::string> address_in(const std::string& path, const std::string& name) {
  std::ifstream file{path};
  std::stringstream text;
  text << file.rdbuf();
  const auto key = '"' + name + "\":\"";
  const auto all = text.str();
  const auto from = all.find(key);
  if (!file || from == std::string::npos)
    return std::nullopt;
  const auto begin = from + key.size();
  return all.substr(begin, all.find('"', begin) - begin);
}

} // namespace

std::vector<std::string> words_of_dev_member(std::size_t number,
                                             const std::vector<unsigned>& peer_ports,
                                             const std::string& directory,
                                             const flag_values& given) {
  std::string peers;
  for (std::size_t i = 0; i < peer_ports.size(); ++i)
    peers +=
        (i == 0 ? "" : ",") + std::to_string(i + 1) + "@127.0.0.1:" + std::to_string(peer_ports[i]);
  const auto own = std::to_string(number);
  std::vector<std::string> words{"lance",
                                 "--node-id",
                                 own,
                                 "--data-dir",
                                 directory + "/node-" + own,
                                 "--ready-file",
                                 ready_file(directory, number),
                                 "--listen",
                                 "127.0.0.1:0",
                                 "--http",
                                 "127.0.0.1:0",
                                 "--metrics",
                                 "127.0.0.1:0",
                                 "--peer-listen",
                                 "127.0.0.1:" + std::to_string(peer_ports[number - 1]),
                                 "--peers",
                                 peers};
  for (const auto& [path, text] : given)
    if (const auto index = config::find_key(path); index) {
      words.push_back(config::keys()[*index].flag_name());
      words.push_back(text);
    }
  return words;
}

std::string greeting_of_dev_cluster(const std::vector<std::string>& nodes, const std::string& http,
                                    const std::string& directory) {
  std::string text = "# a temporary cluster of " + std::to_string(nodes.size()) +
                     " nodes; Ctrl-C stops it and deletes " + directory + '\n';
  std::string all;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    text += "# node " + std::to_string(i + 1) + "   " + nodes[i] + '\n';
    all += (i == 0 ? "" : ",") + nodes[i];
  }
  return text + "# console  http://" + http + "/\nexport LANCE_SERVER=" + all + '\n';
}

int run_dev_cluster(unsigned nodes, const flag_values& given) {
  for (const auto& [path, text] : given)
    if (path != "replication.mode" && path != "remote.url") {
      std::cerr
          << "lance: dev -n " << nodes << " chooses " << path
          << " for each node itself: only --mode, --remote-dir and --remote-url can be given\n";
      return 2;
    }
  runtime::own_terminal terminal;
  sigset_t wanted;
  sigemptyset(&wanted);
  for (const int each : {SIGTERM, SIGINT, SIGHUP, SIGCHLD})
    sigaddset(&wanted, each);
  sigset_t before;
  ::sigprocmask(SIG_BLOCK, &wanted, &before);
  const auto ports = free_ports(nodes);
  auto directory = throwaway_directory::make();
  if (!directory || ports.size() != nodes) {
    std::cerr << "lance: dev: cannot create a directory in $TMPDIR, or no port is free\n";
    return 1;
  }
  std::vector<pid_t> members;
  for (std::size_t i = 1; i <= nodes; ++i)
    members.push_back(launch(words_of_dev_member(i, ports, directory->path(), given), before));
  runtime::queue_standard_error(); // the nodes are ended, whoever reads
  const auto deadline = std::chrono::steady_clock::now() + start_limit;
  bool greeted = false;
  int code = 0;
  for (;;) {
    std::vector<std::string> addresses;
    for (std::size_t i = 1; !greeted && i <= nodes; ++i)
      if (const auto address = address_in(ready_file(directory->path(), i), "lwp"))
        addresses.push_back(*address);
    if (addresses.size() == nodes) {
      greeted = true;
      const auto http = address_in(ready_file(directory->path(), 1), "http").value_or("");
      std::cout << greeting_of_dev_cluster(addresses, http, directory->path()) << std::flush;
    }
    const timespec a_while{greeted ? 1 : 0, greeted ? 0 : 20'000'000};
    const int signal = ::sigtimedwait(&wanted, nullptr, &a_while);
    if (signal == SIGTERM || signal == SIGINT || terminal.closed())
      break;
    if (signal == SIGHUP) // the nodes read their files again
      for (const auto member : members)
        ::kill(member, SIGHUP);
    if (signal == SIGCHLD || (!greeted && std::chrono::steady_clock::now() > deadline)) {
      std::cerr << "lance: dev: a node stopped, or did not connect to the others; see above\n";
      code = 1;
      break;
    }
  }
  for (const auto member : members)
    ::kill(member, SIGTERM);
  for (const auto member : members)
    while (::waitpid(member, nullptr, 0) < 0 && errno == EINTR) {
    }
  return code;
}

} // namespace lance::actors
