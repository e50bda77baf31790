#include "runtime/machine.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <optional>
#include <sstream>

#include <sched.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include "runtime/cgroup.hpp"
#include "runtime/memory_groups.hpp"
#include "runtime/numa.hpp"

namespace lance::runtime {

namespace {

namespace fs = std::filesystem;

// -- processors ------------------------------------------------------------------------------

void read_cpus(machine& into, const machine_sources& sources) {
  const fs::path base = sources.root + "/sys/devices/system/cpu";
  auto ids = parse_cpu_list(first_line(base / "online").value_or(""));
  if (ids.empty())
    ids = sources.allowed;
  for (const int id : ids) {
    const auto topology = base / ("cpu" + std::to_string(id)) / "topology";
    const auto siblings =
        parse_cpu_list(first_line(topology / "thread_siblings_list").value_or(""));
    machine_cpu cpu;
    cpu.id = id;
    cpu.core = siblings.empty() ? id : siblings.front();
    cpu.node = sources.node_of != nullptr ? sources.node_of(id) : 0;
    cpu.allowed =
        std::find(sources.allowed.begin(), sources.allowed.end(), id) != sources.allowed.end();
    into.cpus.push_back(cpu);
  }
}

std::vector<int> affinity() {
  constexpr int most = 4096;
  std::vector<int> ids;
  auto* set = CPU_ALLOC(most);
  const auto bytes = CPU_ALLOC_SIZE(most);
  CPU_ZERO_S(bytes, set);
  if (::sched_getaffinity(0, bytes, set) == 0)
    for (int id = 0; id < most; ++id)
      if (CPU_ISSET_S(static_cast<std::size_t>(id), bytes, set))
        ids.push_back(id);
  CPU_FREE(set);
  if (ids.empty())
    ids.push_back(0);
  return ids;
}

// -- limits of control groups ------------------------------------------------------------------

void least(double& limit, double found) {
  if (found > 0 && (limit == 0 || found < limit))
    limit = found;
}

// "nr_throttled 12" among the lines of cpu.stat, which both versions write alike.
void read_throttling(machine& into, const fs::path& group) {
  if (const auto count = number_after(group / "cpu.stat", "nr_throttled "))
    into.cpu_throttled = std::max(into.cpu_throttled, *count);
}

void read_cpu_quota(machine& into, const std::string& root) {
  const fs::path base = root + "/sys/fs/cgroup";
  for (const auto& mount : {base, base / "unified"})
    if (const auto group = cgroup_path(root, ""))
      each_group(mount, *group, [&](const fs::path& path) {
        const auto line = first_line(path / "cpu.max").value_or("max"); // "50000 100000"
        read_throttling(into, path);
        const auto space = line.find(' ');
        const auto quota = number_in<double>(line);
        if (space != std::string::npos && quota)
          if (const auto period = number_in<double>(line.substr(space + 1)); period > 0.0)
            least(into.cpu_quota, *quota / *period);
      });
  for (const auto* mount : {"cpu", "cpu,cpuacct"})
    if (const auto group = cgroup_path(root, "cpu"))
      each_group(base / mount, *group, [&](const fs::path& path) {
        const auto quota = number_file<double>(path / "cpu.cfs_quota_us"); // -1: none
        read_throttling(into, path);
        const auto period = number_file<double>(path / "cpu.cfs_period_us");
        if (quota && period && *period > 0)
          least(into.cpu_quota, *quota / *period);
      });
}

void read_memory_limit(machine& into, const std::string& root) {
  auto limit = std::numeric_limits<std::uint64_t>::max();
  if (const auto kib = number_after(root + "/proc/meminfo", "MemTotal:"))
    limit = *kib * 1024;
  for (const auto& group : memory_groups(root))
    limit = std::min(limit, group.limit);
  if (limit != std::numeric_limits<std::uint64_t>::max())
    into.memory_limit_bytes = limit;
}

// -- devices ---------------------------------------------------------------------------------

// The nearest `numa_node` from a device upwards; -1 where the kernel knows none.
int node_above(const fs::path& device) {
  std::error_code failed;
  auto path = fs::canonical(device, failed);
  if (failed)
    return -1;
  for (; path.has_relative_path() && path.filename() != "sys"; path = path.parent_path())
    if (const auto node = number_file<int>(path / "numa_node"))
      return *node;
  return -1;
}

// Before the first start, the nearest parent of the directory answers for it.
std::uint64_t disk_size(const std::string& data_dir) {
  std::error_code ignored;
  struct statvfs status {};
  for (auto path = fs::absolute(data_dir, ignored); ::statvfs(path.c_str(), &status) != 0;
       path = path.parent_path())
    if (path == path.parent_path())
      return 0;
  return std::uint64_t{status.f_blocks} * status.f_frsize;
}

int disk_node(const std::string& root, const std::string& data_dir) {
  // The directory may not exist before the first start: its nearest parent is on the same disk.
  std::error_code ignored;
  struct stat status {};
  for (auto path = fs::absolute(data_dir, ignored); !path.empty(); path = path.parent_path()) {
    if (::stat(path.c_str(), &status) == 0)
      break;
    if (path == path.parent_path())
      return -1;
  }
  return node_above(root + "/sys/dev/block/" + std::to_string(major(status.st_dev)) + ':' +
                    std::to_string(minor(status.st_dev)));
}

} // namespace

std::vector<int> parse_cpu_list(const std::string& text) {
  constexpr int most = 1 << 16; // no kernel numbers CPUs beyond it: a bound for a mangled file
  std::vector<int> ids;
  std::stringstream parts{text};
  for (std::string part; std::getline(parts, part, ',');) {
    const auto dash = part.find('-');
    const auto first = number_in<int>(part.substr(0, dash));
    const auto last = dash == std::string::npos ? first : number_in<int>(part.substr(dash + 1));
    if (!first || !last || *first < 0 || *last >= most)
      continue;
    for (int id = *first; id <= *last; ++id)
      ids.push_back(id);
  }
  return ids;
}

std::string show_cpu_list(const std::vector<int>& cpus) {
  std::string text;
  for (std::size_t i = 0; i < cpus.size();) {
    auto end = i + 1;
    while (end < cpus.size() && cpus[end] == cpus[end - 1] + 1)
      ++end;
    text += (text.empty() ? "" : ",") + std::to_string(cpus[i]);
    if (end - i > 1)
      text += '-' + std::to_string(cpus[end - 1]);
    i = end;
  }
  return text;
}

machine read_machine(const machine_question& question, const machine_sources& sources) {
  machine answer;
  answer.node_count = sources.node_count;
  read_cpus(answer, sources);
  read_cpu_quota(answer, sources.root);
  read_memory_limit(answer, sources.root);
  if (rlimit files{}; sources.root.empty() && ::getrlimit(RLIMIT_NOFILE, &files) == 0)
    answer.open_files = files.rlim_max;
  if (!question.nic_pci_addr.empty()) {
    const auto card = sources.root + "/sys/bus/pci/devices/" + question.nic_pci_addr;
    std::error_code ignored;
    answer.nic_found = fs::exists(card, ignored);
    answer.nic_node = node_above(card);
  }
  if (!question.data_dir.empty()) {
    answer.nvme_node = disk_node(sources.root, question.data_dir);
    answer.disk_bytes = disk_size(question.data_dir);
  }
  return answer;
}

machine read_machine(const machine_question& question) {
  return read_machine(question, {"", affinity(), numa_node_of, numa_node_count()});
}

} // namespace lance::runtime
