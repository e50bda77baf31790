#include "actors/doctor/checks.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>

#include "actors/doctor/interrupts.hpp"
#include "actors/net/listener.hpp"
#include "config/judge.hpp"
#include "runtime/machine.hpp"
#include "storage/node/watermark.hpp"

namespace lance::actors::doctor {

namespace {

// What a check finds. The advice is a command or a line of the configuration.
struct verdict {
  status is = status::ok;
  std::string what{};
  std::string advice{};
};

verdict well(std::string what) {
  return {status::ok, std::move(what)};
}
verdict skipped(std::string what) {
  return {status::skip, std::move(what)};
}
verdict warned(std::string what, std::string advice) {
  return {status::warn, std::move(what), std::move(advice)};
}
verdict failed(std::string what, std::string advice) {
  return {status::fail, std::move(what), std::move(advice)};
}

// --- text --------------------------------------------------------------------------------------

std::string number_of(std::uint64_t n, const char* thing) {
  return std::to_string(n) + ' ' + thing + (n == 1 ? "" : "s");
}

std::string rounded(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.4g", value);
  return text;
}

std::string percent(double share) {
  return std::to_string(static_cast<int>(std::lround(share * 100))) + " %";
}

std::string mib(std::uint64_t bytes) {
  return std::to_string(bytes / MiB) + " MiB";
}

std::string us(std::uint64_t ns) {
  return std::to_string(ns / us_in_ns) + " us";
}

// --- io_uring ----------------------------------------------------------------------------------

#if defined(__aarch64__)
constexpr std::string_view install_kernel = "apt install linux-image-arm64";
#else
constexpr std::string_view install_kernel = "apt install linux-image-amd64";
#endif

std::string newer_kernel() {
  return std::string{install_kernel} + "  # Debian 12 has 6.1";
}

// 6 of "6.1.0-18-amd64"; nothing when it does not begin with two numbers.
std::optional<int> major_version(const std::string& release) {
  int major = 0;
  int minor = 0;
  return std::sscanf(release.c_str(), "%d.%d", &major, &minor) == 2 ? std::optional{major}
                                                                    : std::nullopt;
}

bool uring_wanted(const facts& known) {
  return known.wanted.values.io.backend != config::io_backend::pwritev;
}

std::string uring_advice(const facts& known) {
  if (known.chosen.capabilities.refusal == EOPNOTSUPP)
    return newer_kernel();
  if (known.kernel.io_uring_disabled.value_or(0) != 0)
    return "sysctl -w kernel.io_uring_disabled=0";
  if (known.kernel.seccomp.value_or(0) != 0)
    return "allow io_uring_setup, io_uring_enter and io_uring_register in the seccomp profile "
           "(docker run --security-opt seccomp=PROFILE.json)";
  if (known.chosen.capabilities.refusal == ENOSYS)
    return std::string{install_kernel} + "  # io_uring needs Linux 5.1, better 6.1";
  return "lance --print-config  # the fallback works; set io.backend = \"pwritev\" to choose it";
}

// --- CPUs --------------------------------------------------------------------------------------

bool may_use(const facts& known, std::int64_t id) {
  return std::ranges::any_of(known.chosen.machine.cpus,
                             [id](const auto& cpu) { return cpu.id == id && cpu.allowed; });
}

// Lanes of a kind that are pinned to CPUs of another NUMA node than this.
unsigned lanes_elsewhere(const facts& known, const std::vector<unsigned>& lanes, int node) {
  unsigned found = 0;
  for (const auto lane : lanes)
    for (const auto& cpu : known.chosen.machine.cpus)
      found += cpu.id == known.chosen.plan.lanes[lane].cpu && cpu.node != node ? 1 : 0;
  return found;
}

// How far from one NUMA node to the other; 10 is the same one. Empty where the table does not say.
std::string distance_text(const facts& known, int from, int to) {
  const auto row = static_cast<std::size_t>(from);
  const auto column = static_cast<std::size_t>(to);
  const auto& table = known.node_distances;
  return row < table.size() && column < table[row].size()
             ? " (distance " + std::to_string(table[row][column]) + ')'
             : "";
}

// --- the table ---------------------------------------------------------------------------------

struct check {
  std::string_view name;
  std::string_view why; // it matters
  verdict (*judge)(const facts&);
};

verdict judge_placement(const facts& known) {
  const auto& plan = known.chosen.plan;
  const auto& asked = known.wanted.values.lanes;
  const auto lanes_asked = asked.network + asked.ingest + asked.io;
  const auto allowed =
      std::ranges::count_if(known.chosen.machine.cpus, [](const auto& cpu) { return cpu.allowed; });
  const auto pinned =
      std::ranges::count_if(plan.lanes, [](const auto& lane) { return lane.cpu >= 0; });
  const auto what =
      number_of(static_cast<std::uint64_t>(allowed), "CPU") + " can be used; " +
      number_of(plan.lanes.size(), "lane") +
      (pinned == 0 ? ", not pinned" : ", " + std::to_string(pinned) + " of them pinned") +
      (plan.fused ? ", each for all stages" : ", each for one stage");
  if (const auto absent =
          std::ranges::find_if(asked.cpus, [&](auto id) { return !may_use(known, id); });
      absent != asked.cpus.end())
    return warned(what + "; lanes.cpus names CPU " + std::to_string(*absent) +
                      ", which this process cannot use",
                  "grep Cpus_allowed_list /proc/self/status  # the CPUs it can use; correct "
                  "lanes.cpus, or CPUAffinity= in the unit");
  if (lanes_asked > 0 && plan.lanes.size() < lanes_asked)
    return warned(what + "; " + std::to_string(lanes_asked) + " lanes are configured",
                  "lance --print-config  # explains the choice; lanes.* changes it");
  if (allowed < 2)
    return warned(what + "; all threads share one CPU",
                  "give the process at least two CPUs (taskset, cpuset.cpus)");
  return well(what);
}

verdict judge_numa(const facts& known) {
  const auto& machine = known.chosen.machine;
  if (machine.node_count < 2)
    return well("one NUMA node");
  auto what = number_of(static_cast<std::uint64_t>(machine.node_count), "NUMA node");
  if (machine.nic_node < 0 || machine.nvme_node < 0)
    return skipped(what + "; the node of the " + (machine.nic_node < 0 ? "network card" : "disk") +
                   " is not known (set numa.nic_node, numa.nvme_node or network.nic_pci_addr)");
  std::vector<unsigned> io;
  for (const auto& shard : known.chosen.plan.shards)
    if (std::ranges::find(io, shard.io_lane) == io.end())
      io.push_back(shard.io_lane);
  const auto far_network =
      lanes_elsewhere(known, known.chosen.plan.network_lanes, machine.nic_node);
  const auto far_io = lanes_elsewhere(known, io, machine.nvme_node);
  what += "; the network card is on " + std::to_string(machine.nic_node) + ", the disk on " +
          std::to_string(machine.nvme_node) +
          distance_text(known, machine.nic_node, machine.nvme_node);
  if (!known.wanted.values.numa.enabled)
    return warned(what + "; numa.enabled = false lets lanes run on any node",
                  "set numa.enabled = true");
  if (far_network + far_io > 0)
    return warned(what + "; " + number_of(far_network, "network lane") + " and " +
                      number_of(far_io, "I/O lane") + " run on another node",
                  "lscpu | grep NUMA  # then set lanes.cpus to CPUs of those nodes");
  if (machine.nic_node != machine.nvme_node)
    return warned(what + ": every record crosses between them",
                  "lspci -vv | grep -E 'Ethernet|Non-Volatile|NUMA'  # use a card and a disk on "
                  "the same node");
  return well(what);
}

verdict judge_interrupts(const facts& known) {
  constexpr auto stop_irqbalance = "systemctl disable --now irqbalance";
  const auto& card = known.card;
  if (card.interface.empty())
    return skipped("no network card was found (set network.nic_pci_addr)");
  if (card.interrupts.empty())
    return skipped("no interrupt of " + card.interface + " was found");
  auto what = number_of(card.interrupts.size(), "interrupt") + " of " + card.interface;
  const auto taken = lane_cpus(known);
  if (taken.empty())
    return skipped(what + "; lanes are not pinned, so the kernel separates them");
  what += "; lanes on CPUs " + runtime::show_cpu_list(taken);
  if (cpus_for_interrupts(known).empty())
    return warned(what + ", which are all available CPUs",
                  "set lanes.cpus so that one CPU stays free for interrupts");
  const auto moves = plan_interrupts(known);
  if (moves.empty())
    return card.balanced ? warned(what + "; none arrives there now, but irqbalance can move them",
                                  stop_irqbalance)
                         : well(what + "; none arrives there");
  std::string commands = card.balanced ? stop_irqbalance : "";
  for (const auto& one : moves)
    commands += (commands.empty() ? "echo " : "; echo ") + std::to_string(one.to) + " > " +
                affinity_path("", one.interrupt);
  return warned(what + "; " + std::to_string(moves.size()) + " can arrive there",
                commands + "  # or, as root: lance doctor --apply");
}

verdict judge_data_directory(const facts& known) {
  constexpr std::array far{"nfs",  "cifs", "smbfs",  "ceph",   "9p",    "afs",
                           "gpfs", "fuse", "lustre", "beegfs", "vboxsf"};
  const auto& disk = known.disk;
  const auto& path = known.wanted.values.node.data_dir;
  const bool there = disk.looked_at == path;
  if (disk.error != 0)
    return failed(path + (there ? "" : " does not exist, and " + disk.looked_at) +
                      " cannot be written: " + std::strerror(disk.error),
                  "install -d -o lance -g lance -m 750 " + path);
  const auto what = path + (there ? "" : " does not exist yet and can be created") +
                    (disk.file_system.empty() ? "" : " (" + disk.file_system + ')') +
                    (disk.broker_runs ? "; in use by a running server" : "");
  if (disk.file_system == "tmpfs" || disk.file_system == "ramfs")
    return warned(what + ": it is in memory, and its data is lost when the machine restarts",
                  "set node.data_dir to a directory on a disk");
  if (std::ranges::find(far, disk.file_system) != far.end())
    return warned(what + ": a network file system can lose acknowledged records",
                  "set node.data_dir to a directory on a disk of this machine");
  if (!disk.fast_commit_device.empty())
    return warned(what + ": with the feature fast_commit, ext4 may not mount after a power loss, "
                         "and its repair can lose acknowledged records",
                  "tune2fs -O ^fast_commit " + disk.fast_commit_device +
                      "  # while the file system is not mounted");
  return well(what);
}

verdict judge_disk_space(const facts& known) {
  const auto& disk = known.disk;
  const auto& marks = known.wanted.values.disk;
  if (disk.total_bytes == 0)
    return skipped("not known");
  const auto used =
      1.0 - static_cast<double>(disk.free_bytes) / static_cast<double>(disk.total_bytes);
  const auto what = percent(used) + " used, " + mib(disk.free_bytes) + " free";
  const auto make_space =
      "df -h " + disk.looked_at + "  # free disk space, or lower retention.max_bytes";
  const auto delete_files = "df -i " + disk.looked_at + "  # delete small files";
  if (used >= marks.stop_writes)
    return failed(what + ": producers are rejected from " + percent(marks.stop_writes) + " on",
                  make_space);
  if (disk.total_inodes != 0 && disk.free_inodes == 0)
    return failed(what + ", but no free inode", delete_files);
  if (disk.free_bytes < std::max(marks.ballast_bytes, storage::watermark::least_free_bytes))
    return warned(what + ": not enough for disk.ballast_bytes", make_space);
  if (used >= marks.warn)
    return warned(what + ": above disk.warn, " + percent(marks.warn), make_space);
  if (disk.total_inodes != 0 && disk.free_inodes < disk.total_inodes / 100)
    return warned(what + "; " + std::to_string(disk.free_inodes) + " inodes are left",
                  delete_files);
  return well(what);
}

verdict judge_ports(const facts& known) {
  if (known.disk.broker_runs)
    return skipped("in use by the server that runs on this data directory");
  std::string free;
  for (const auto& [key, address, error, trouble] : known.listeners) {
    if (error == 0 && trouble.empty()) {
      free += (free.empty() ? "free: " : ", ") + address;
      continue;
    }
    return failed(
        key + ": " + trouble,
        error == EADDRINUSE ? "ss -ltnp 'sport = :" + address.substr(address.rfind(':') + 1) +
                                  "'  # the process that uses the port; or change " + key
        : error == EACCES ? "setcap cap_net_bind_service=+ep $(command -v lance)  # or use a port "
                            "above 1023 in " +
                                key
                          : "ip -br address  # the addresses of this machine; correct " + key);
  }
  return free.empty() ? skipped("no port is configured") : well(free);
}

verdict judge_exposure(const facts& known) {
  const auto& values = known.wanted.values;
  std::string what;
  std::string advice;
  const auto exposed = [&](const std::string& how, const std::string& fix) {
    what += (what.empty() ? "" : "; ") + how;
    advice += (advice.empty() ? "" : "; ") + fix;
  };
  for (const auto& port : config::exposed_ports(values)) {
    const auto name = port.key + " = \"" + port.address + '"';
    const auto inside =
        "set " + port.key + " to a loopback address, or block other machines with a firewall";
    if (port.key == "network.bind" || port.key == "kafka.bind") {
      if (!port.encrypted)
        exposed(name + " is not encrypted", "set tls.cert and tls.key");
      if (!port.asks)
        exposed(name + " does not require authentication", "lnc token create NAME --file " +
                                                               values.node.data_dir +
                                                               "/tokens, and set auth.enabled");
    } else if (port.key.starts_with("listener."))
      exposed(name + (port.encrypted ? " does not require authentication"
                      : port.asks    ? " is not encrypted"
                                     : " has neither encryption nor authentication"),
              "set " + port.key.substr(0, port.key.rfind('.')) + ".protocol = \"SASL_SSL\"");
    else if (port.key == "network.peer_bind")
      exposed(name + " accepts any machine as a node of the cluster",
              "use certificates between nodes: cluster.tls = true, cluster.insecure = false");
    else if (port.key == "metrics.bind")
      exposed(name + " shows metrics without authentication", inside);
    else
      exposed(name + (port.asks ? " is not encrypted: tokens can be read on the network"
                                : " allows readiness changes without authentication"),
              inside);
  }
  if (!what.empty())
    return warned(what, advice);
  return well(!std::ranges::all_of(config::listeners_of(values), config::on_loopback,
                                   &config::listener_section::bind)
                  ? "the client port uses TLS and authentication; the others are on loopback"
                  : "all listeners are on loopback");
}

// Short judgements stand in their row.
constexpr check checks[] = {
    {"configuration", "A node starts only if all settings are valid.",
     [](const facts& known) {
       const auto& errors = known.wanted.errors;
       const auto& notices = known.wanted.notices;
       if (!errors.empty())
         return failed(std::to_string(errors.size()) + " errors, the first: " + errors[0],
                       "lance --check");
       if (!notices.empty())
         return warned(std::to_string(notices.size()) + " notices, the first: " + notices[0],
                       "lance --check");
       return well("the configuration is valid");
     }},
    {"kernel", "Linux 5.19 and 6.0 brought multishot accept and receive, which save system calls.",
     [](const facts& known) {
       const auto major = major_version(known.kernel.release);
       if (!major)
         return skipped("the kernel's version is not known");
       const auto what = "Linux " + known.kernel.release;
       return *major < 6 ? warned(what + ": older than 6.0", newer_kernel()) : well(what);
     }},
    {"io_uring",
     "Without io_uring, files and sockets need more system calls, and acknowledgements take "
     "longer.",
     [](const facts& known) {
       const auto& can = known.chosen.capabilities;
       if (!uring_wanted(known))
         return skipped("not used: io.backend = \"pwritev\"");
       if (!can.available)
         return known.wanted.values.io.backend == config::io_backend::uring
                    ? failed(why_no_ring(can.refusal) + ", and io.backend = \"uring\" requires it",
                             uring_advice(known))
                    : warned(why_no_ring(can.refusal) + "; plain system calls are used instead",
                             uring_advice(known));
       std::string missing;
       for (const auto& name : known.kernel.missing_uring_operations)
         missing += ' ' + name;
       if (!missing.empty())
         return warned("io_uring lacks" + missing, newer_kernel());
       return well(can.multishot_receive ? "io_uring works, with all operations that LANCE uses"
                                         : "io_uring works");
     }},
    {"seccomp", "Container runtimes filter system calls, and many profiles block io_uring.",
     [](const facts& known) {
       if (!known.kernel.seccomp)
         return skipped("not known: /proc/self/status has no entry");
       if (*known.kernel.seccomp == 0)
         return well("system calls are not filtered");
       return uring_wanted(known) && !known.chosen.capabilities.available
                  ? warned("system calls are filtered, and io_uring is blocked",
                           uring_advice(known))
                  : well("system calls are filtered, but all that LANCE needs are allowed");
     }},
    {"locked_memory",
     "Registered buffers make writes cheaper; they count against the limit of locked memory.",
     [](const facts& known) {
       const auto& can = known.chosen.capabilities;
       const auto needed = known.chosen.plan.memory.total;
       if (!uring_wanted(known) || !can.available)
         return skipped("not used without io_uring");
       if (!known.kernel.locked_memory)
         return skipped("not known: /proc/self/limits has no entry");
       const std::string what = "buffers can be registered with the kernel";
       if (known.kernel.may_lock_memory)
         return well(what + ": CAP_IPC_LOCK removes the limit");
       const auto soft = known.kernel.locked_memory->soft;
       const auto most = soft == limit::unlimited ? "unlimited" : mib(soft);
       if (soft < needed || !can.registered_buffers)
         return warned("the limit is " + most + ", the buffers need " + mib(needed) +
                           ": they are not registered",
                       "ulimit -l unlimited  # systemd: LimitMEMLOCK=infinity; docker: --ulimit "
                       "memlock=-1");
       return well(what + ": the limit is " + most);
     }},
    {"open_files",
     "Each connection and each open segment needs a file descriptor; without one, clients are "
     "rejected and logs cannot start a new segment.",
     [](const facts& known) {
       // Each connection is one; listeners, rings and the logs' segments and indexes take the rest.
       constexpr std::uint64_t for_files = 1024;
       constexpr std::uint64_t least = 128; // below, not even the internal logs can be opened
       if (!known.kernel.open_files)
         return skipped("not known: /proc/self/limits has no entry");
       const auto soft = known.kernel.open_files->soft;
       const std::uint64_t connections =
           connections_allowed(known.wanted.values, known.chosen.memory_limit_bytes(),
                               std::max(soft, connections_at_least + for_files));
       const auto needed = std::to_string(connections + for_files);
       const auto what = "the limit is " +
                         (soft == limit::unlimited ? "unlimited" : std::to_string(soft)) +
                         " descriptors; " + std::to_string(connections) +
                         " connections and their logs need " + needed;
       const auto raise = "ulimit -n " + needed + "  # systemd: LimitNOFILE=" + needed;
       return soft < least                     ? failed(what, raise)
              : soft < connections + for_files ? warned(what, raise)
                                               : well(what);
     }},
    {"huge_pages", "Huge pages make access to the buffers faster.",
     [](const facts& known) {
       const auto& chosen = known.kernel.huge_pages;
       const auto what = "transparent huge pages: " + chosen;
       return chosen.empty() ? skipped("this kernel has no transparent huge pages")
              : chosen == "never"
                  ? warned(what, "echo madvise > /sys/kernel/mm/transparent_hugepage/enabled")
                  : well(what);
     }},
    {"clock", "Time lookups, retention by age and certificates depend on the system clock.",
     [](const facts& known) {
       constexpr std::uint64_t error_us_most =
           100'000; // two nodes then differ by a fifth of a second
       constexpr auto synchronise = "timedatectl set-ntp true  # or: apt install chrony";
       const auto& clock = known.clock;
       if (!clock.steady)
         return failed("the monotonic clock goes backwards: all timers of the node are wrong",
                       "reboot with clocksource=hpet on the kernel's command line");
       if (!clock.synchronised)
         return skipped("the monotonic clock is steady; whether the system clock is synchronised "
                        "is not known");
       if (!*clock.synchronised)
         return warned("the system clock is not synchronised", synchronise);
       const auto what = "synchronised, within " + std::to_string(clock.error_us_max / 1000) +
                         " ms; the monotonic clock is steady";
       return clock.error_us_max > error_us_most ? warned(what, synchronise) : well(what);
     }},
    {"clock_source",
     "The time is read several times per batch; with a slow source each reading takes a "
     "microsecond.",
     [](const facts& known) {
       const auto& source = known.kernel.clock_source;
       const auto what = "the clock source is " + source;
       if (source.empty())
         return skipped("not known");
       if (source == "hpet" || source == "acpi_pm" || source == "jiffies" || source == "xen")
         return warned(what + ", a slow source", "echo tsc > /sys/devices/system/clocksource/"
                                                 "clocksource0/current_clocksource");
       return well(what);
     }},
    {"cpu_placement",
     "A lane that shares its CPU waits for others; lanes on few CPUs wait for each other.",
     judge_placement},
    {"cpu_frequency",
     "A CPU at low frequency needs tens of microseconds to speed up, which delays the first batch "
     "after a pause.",
     [](const facts& known) {
       if (known.governors.empty())
         return skipped("the CPU frequency cannot be controlled on this machine");
       for (const auto& [cpu, word] : known.governors)
         if (word != "performance")
           return warned("the governor of CPU " + std::to_string(cpu) + " is " + word,
                         "cpupower frequency-set -g performance");
       return well("all CPUs run at full speed");
     }},
    {"numa",
     "Access to the memory of another NUMA node is slower for the network card, the disk and the "
     "lanes.",
     judge_numa},
    {"interrupts", "Interrupts delay the lane on the same CPU.", judge_interrupts},
    {"cpu_limit",
     "When the CPU quota is used up, all threads stop for the rest of the period, up to a tenth of "
     "a second.",
     [](const facts& known) {
       constexpr auto lift =
           "systemctl set-property lance.service CPUQuota=  # Kubernetes: resources.limits.cpu";
       const auto& machine = known.chosen.machine;
       if (machine.cpu_quota <= 0)
         return well("no CPU limit");
       const auto what =
           "the control group has a quota of " + rounded(machine.cpu_quota) + " CPUs' time";
       if (machine.cpu_throttled > 0)
         return warned(what + ", and was throttled " + number_of(machine.cpu_throttled, "time"),
                       lift);
       return machine.cpu_quota < 1 ? warned(what + ": one busy lane uses all of it", lift)
                                    : well(what);
     }},
    {"memory_limit",
     "The kernel kills a process that exceeds the memory limit of its control group, and slows it "
     "down above memory.high (MemoryHigh=); the page cache counts too.",
     [](const facts& known) {
       // What the program itself takes beside its buffers, with room for indexes and connections.
       constexpr std::uint64_t beside = 64 * MiB;
       constexpr auto raise = "systemctl set-property lance.service MemoryMax=1G MemoryHigh=1G  # "
                              "Kubernetes: resources.limits.memory; or lower io.buffer_bytes";
       const auto most = known.chosen.machine.memory_limit_bytes;
       const auto buffers = known.chosen.plan.memory.total;
       if (most == 0)
         return skipped("not known: neither /proc/meminfo nor a control group has a limit");
       const auto what =
           mib(most) + " are available, the buffers use " + std::to_string(buffers / MiB);
       return most < buffers + beside ? failed(what, raise)
              : most < 2 * buffers    ? warned(what, raise)
                                      : well(what);
     }},
    {"data_directory", "All acknowledged records are stored here.", judge_data_directory},
    {"direct_io",
     "Writes that bypass the page cache need half the memory bandwidth, and flushes take a "
     "steadier "
     "time.",
     [](const facts& known) {
       const auto& direct = known.disk.direct;
       const auto& why_not = known.disk.why_not_direct;
       if (!known.wanted.values.io.o_direct)
         return skipped("not used: io.o_direct = false");
       if (!direct)
         return skipped("not tested: the directory is not writable");
       return *direct ? well("O_DIRECT works")
                      : warned((why_not.empty() ? "the file system does not support O_DIRECT"
                                                : why_not) +
                                   ": writes use the page cache",
                               "use a disk with ext4 or xfs, and with logical blocks of at most 4 "
                               "KiB, for node.data_dir");
     }},
    {"flush", "An acknowledgement waits for a flush of the disk; no setting makes it faster.",
     [](const facts& known) {
       constexpr std::uint64_t slow_ns = 5 * ms_in_ns; // 200 acknowledgements a second and less
       constexpr std::uint64_t stall_ns = 100 * ms_in_ns;
       const auto& disk = known.disk;
       if (disk.flushes == 0)
         return skipped("not measured: the directory is not writable");
       const auto what = "4 KiB written and flushed in " + us(disk.flush_ns_p50) + " (median of " +
                         std::to_string(disk.flushes) + "), maximum " + us(disk.flush_ns_max);
       if (known.wanted.values.durability.level != durability::fsync)
         return well(what + "; with this durability.level, acknowledgements do not wait for it");
       return disk.flush_ns_p50 >= slow_ns || disk.flush_ns_max >= stall_ns
                  ? warned(what, "cat /sys/block/*/queue/write_cache  # a disk with power-loss "
                                 "protection flushes in microseconds")
                  : well(what);
     }},
    {"disk_space",
     "Above disk.stop_writes producers are rejected; without free inodes no segment can be "
     "created.",
     judge_disk_space},
    {"ports", "A node does not start if its ports are in use.", judge_ports},
    {"backlog",
     "When many clients reconnect at once, connections above the kernel's limit are rejected, and "
     "clients retry a second later.",
     [](const facts& known) {
       constexpr auto wanted = static_cast<std::uint64_t>(listen_backlog);
       const auto& most = known.kernel.backlog_max;
       if (!most)
         return skipped("not known");
       const auto what = std::to_string(*most) +
                         " connections can wait to be accepted; LANCE uses " +
                         std::to_string(wanted);
       return *most < wanted
                  ? warned(what, "sysctl -w net.core.somaxconn=" + std::to_string(wanted))
                  : well(what);
     }},
    {"tls", "Clients reject an expired certificate.",
     [](const facts& known) {
       constexpr std::int64_t day_s = 24 * 3600;
       constexpr std::int64_t days_warned = 14;
       const auto& cert = known.tls_file.empty() ? known.wanted.values.tls.cert : known.tls_file;
       if (!known.tls_trouble.empty())
         return failed(known.tls_trouble,
                       !cert.empty() && known.tls_trouble.find("listener.") == std::string::npos &&
                               !cert.ends_with(".p12")
                           ? "openssl x509 -noout -enddate -ext subjectAltName -in " + cert
                           : "lance --check  # with the same configuration, after you have "
                             "corrected the file");
       if (!known.tls_seconds_left)
         return skipped("tls.cert is not set: connections are not encrypted");
       const auto what = "the certificate is valid for " +
                         std::to_string(*known.tls_seconds_left / day_s) + " days";
       return *known.tls_seconds_left < days_warned * day_s
                  ? warned(what, "renew the certificate in " + cert +
                                     "; the server loads it within a second")
                  : well(what);
     }},
    {"access", "A node does not start if its tokens or rules cannot be read.",
     [](const facts& known) {
       if (!known.access_trouble.empty())
         return failed(known.access_trouble,
                       "lnc token list --file FILE; lnc acl list --file FILE");
       return known.wanted.values.auth.enabled
                  ? well("tokens and rules can be read")
                  : skipped("auth.enabled = false: authentication is disabled");
     }},
    {"exposure", "Every machine that can connect to an open port can read, write and delete data.",
     judge_exposure},
};

} // namespace

std::vector<finding> judge(const facts& known) {
  std::vector<finding> findings;
  for (const auto& [name, why, judgement] : checks) {
    auto found = judgement(known);
    findings.push_back({std::string{name}, found.is, std::move(found.what), std::string{why},
                        std::move(found.advice)});
  }
  return findings;
}

} // namespace lance::actors::doctor
