#include "actors/doctor/doctor.hpp"

#include <cstring>
#include <ostream>

#include "actors/auth/access_watch.hpp"
#include "actors/auth/certificate_watch.hpp"
#include "actors/doctor/bucket_trial.hpp"
#include "actors/doctor/checks.hpp"
#include "actors/doctor/interrupts.hpp"
#include "actors/doctor/probes.hpp"
#include "actors/doctor/proc_facts.hpp"
#include "actors/doctor/report.hpp"
#include "config/kafka/log_directory.hpp"
#include "runtime/clock.hpp"
#include "storage/disk/posix_disk.hpp"

namespace lance::actors::doctor {

namespace {

choice choose_below(const config::config& values, const std::string& root) {
  if (root.empty())
    return choose(values);
  runtime::machine_sources there;
  there.root = root;
  for (const auto& cpu : runtime::read_machine({}, there).cpus)
    there.allowed.push_back(cpu.id); // of another machine: all it has
  const runtime::machine_question question{values.network.nic_pci_addr, values.node.data_dir};
  return choose(values, runtime::read_machine(question, there), runtime::probe_uring());
}

void look_at_files(const config::config& values, facts& into) {
  const auto now_s = static_cast<std::int64_t>(runtime::real_clock{}.wall_ns() / s_in_ns);
  const auto report = check_certificates(values, now_s);
  into.tls_trouble = report.refusal.empty() ? report.notice : report.refusal;
  into.tls_file = report.file;
  if (into.tls_trouble.empty() && !report.file.empty())
    into.tls_seconds_left = report.ends_s - now_s;
  std::string why;
  const auto door = storage::make_posix_disk({});
  if (const auto access = access_watch::make(*door, values, why); !access)
    into.access_trouble = why;
}

std::string interface_of_clients(const config::config& values) {
  for (const auto& each : config::listeners_of(values))
    if (!config::on_loopback(each.bind))
      return interface_with(each.bind);
  return {};
}

/// False when an interrupt could not be steered.
bool apply_moves(const facts& known, const std::string& root, std::ostream& errors) {
  const auto moves = plan_interrupts(known);
  if (moves.empty())
    errors << "lance: doctor: no interrupts to move\n";
  bool done = true;
  for (const auto& one : moves) {
    errors << "lance: doctor: interrupt " << one.interrupt << " (" << one.name << "): CPUs "
           << runtime::show_cpu_list(one.from) << " -> " << one.to;
    const auto steered = steer(root, one);
    if (!steered)
      errors << ": " << std::strerror(steered.error().system)
             << (steered.error().system == EACCES ? " (needs root)" : "");
    errors << '\n';
    done = done && steered;
  }
  return done;
}

} // namespace

facts gather(const config::loaded& wanted, const std::string& root) {
  const auto& values = wanted.values;
  facts known;
  known.wanted = wanted;
  known.chosen = choose_below(values, root);
  known.kernel = read_kernel(root);
  known.kernel.missing_uring_operations =
      runtime::missing_uring_operations().value_or(std::vector<std::string>{});
  known.clock = probe_clock();
  const auto& data_dir = values.node.data_dir; // The probe writes, so it avoids Kafka's data.
  known.disk = probe_disk(config::kafka::is_log_directory(data_dir) ? data_dir + "/.." : data_dir);
  if (known.disk.file_system == "ext4")
    known.disk.fast_commit_device = read_fast_commit_device(root, known.disk.device_number);
  known.governors = read_governors(root, known.chosen.machine);
  known.node_distances = read_node_distances(root);
  known.card = read_card(root, values.network.nic_pci_addr, interface_of_clients(values));
  known.listeners = probe_listeners(values);
  look_at_files(values, known);
  return known;
}

int run_doctor(const config::loaded& wanted, const doctor_options& options, std::ostream& out,
               std::ostream& errors) {
  auto known = gather(wanted, options.root);
  bool applied = true;
  if (options.apply) {
    applied = apply_moves(known, options.root, errors);
    known.card = read_card(options.root, wanted.values.network.nic_pci_addr,
                           interface_of_clients(wanted.values));
  }
  auto findings = judge(known);
  for (auto& each : try_bucket(wanted))
    findings.push_back(std::move(each));
  out << (options.json ? as_json(findings) : as_text(findings));
  return applied ? exit_code_of(findings) : exit_not_done;
}

} // namespace lance::actors::doctor
