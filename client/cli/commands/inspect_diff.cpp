// `lnc segment diff`: where two copies of a segment, or of all segments below two directories,
// differ. Replicas have the same bytes, so any difference is one too many. Compacted parts are
// compared by their batches, because each replica divides its part into files in its own way.
#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/inspect_compacted.hpp"
#include "client/cli/commands/inspect_files.hpp"
#include "client/cli/commands/inspect_wal.hpp"
#include "client/cli/output/json_text.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/format/layout.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/integrity/examine.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;
using storage::examined_segment;
using storage::segment_state;

constexpr std::size_t piece_bytes = 1 * MiB;

struct difference {
  std::string a; ///< empty: this side has no such segment
  std::string b;
  std::uint64_t batch = 0;    ///< 0 when it cannot be told
  std::uint64_t position = 0; ///< of the first byte that differs, or that only one side has
  bool a_damaged = false;
  bool b_damaged = false;
  std::string reason;
};

// What counts as content: an active file is longer than what was written into it.
std::uint64_t extent(const examined_segment& found) {
  return found.closed || found.state == segment_state::damaged ? found.file_bytes
                                                               : found.batch_bytes;
}

std::uint64_t batch_at(const examined_segment& found, std::uint64_t position) {
  const auto at = std::find_if(found.batches.begin(), found.batches.end(),
                               [=](const auto& each) { return position < each.file_end(); });
  return at == found.batches.end() ? 0 : at->header.number.value;
}

// The position of the first byte in which they differ below `end`; `end` when they do not.
result<std::uint64_t> first_difference(storage::file& a, storage::file& b, std::uint64_t end) {
  std::vector<std::byte> of_a(piece_bytes), of_b(piece_bytes);
  for (std::uint64_t at = 0; at < end;) {
    const auto wanted = std::min<std::uint64_t>(piece_bytes, end - at);
    const auto got_a = a.read_now(at, {of_a.data(), wanted});
    if (!got_a)
      return tl::unexpected{got_a.error()};
    const auto got_b = b.read_now(at, {of_b.data(), wanted});
    if (!got_b)
      return tl::unexpected{got_b.error()};
    const auto both = std::min(*got_a, *got_b);
    const auto differs =
        std::mismatch(of_a.begin(), of_a.begin() + static_cast<long>(both), of_b.begin());
    if (differs.first != of_a.begin() + static_cast<long>(both))
      return at + static_cast<std::uint64_t>(differs.first - of_a.begin());
    if (both == 0)
      return at;
    at += both;
  }
  return end;
}

class comparison {
 public:
  explicit comparison(context& shared)
      : shared_(shared), door_(storage::make_posix_disk({.owner_of_directory = true})) {}

  exit_code run(const std::string& a, const std::string& b) {
    for (const auto& path : {a, b})
      if (!exists(path))
        return not_found(shared_, path);
    for (const auto& path : {a, b})
      note_waiting_wal(shared_, *door_, path);
    auto of_a = by_name(a);
    auto of_b = by_name(b);
    for (const auto& inside : compacted_logs_in(a, b)) {
      const auto log_a = normal_path(a + "/" + inside);
      const auto log_b = normal_path(b + "/" + inside);
      const auto border = compare_compacted(log_a, log_b);
      if (!border)
        return disk_trouble(shared_, log_a + ", " + log_b, border.error());
      forget_below(of_a, log_a, *border);
      forget_below(of_b, log_b, *border);
    }
    for (const auto& [name, path] : of_a) {
      const auto other = of_b.find(name);
      if (other == of_b.end())
        tell({path, {}, 0, 0, false, false, "only in " + a});
      else if (const auto compared = compare(path, other->second); !compared)
        return disk_trouble(shared_, path + ", " + other->second, compared.error());
    }
    for (const auto& [name, path] : of_b)
      if (!of_a.contains(name))
        tell({{}, path, 0, 0, false, false, "only in " + b});
    return differ_ ? exit_code::failed : exit_code::done;
  }

 private:
  // Segments by what makes them the same one: log directory and beginning of the name. A file alone
  // is compared with whatever the other side names.
  static std::map<std::string, std::string> by_name(const std::string& path) {
    const auto paths = segments_at(path);
    if (paths.size() == 1 && paths.front() == path)
      return {{"", path}};
    std::map<std::string, std::string> named;
    for (const auto& each : paths) {
      const auto inside = each.substr(path.size());
      const auto slash = inside.rfind('/');
      named[inside.substr(0, inside.find_first_of("-.", slash + 1))] = each;
    }
    return named;
  }

  // Returns the logs of both sides by their relative paths.
  static std::set<std::string> compacted_logs_in(const std::string& a, const std::string& b) {
    std::set<std::string> logs;
    for (const auto& root : {a, b})
      for (const auto& each : compacted_logs_at(root))
        logs.insert(std::filesystem::path{normal_path(each)}
                        .lexically_relative(normal_path(root))
                        .string());
    return logs;
  }

  // One side may still have segments that the other side has compacted.
  static void forget_below(std::map<std::string, std::string>& segments, const std::string& log,
                           batch_number border) {
    namespace layout = storage::layout;
    if (border == batch_number{})
      return;
    std::set<std::string> names;
    for (const auto& each : segments_at(log))
      if (auto name = layout::last_part(each); layout::parse(name).segment.first < border)
        names.insert(std::move(name));
    if (!names.empty())
      std::erase_if(segments, [&](const auto& each) {
        return names.contains(layout::last_part(each.second)) &&
               layout::parent(normal_path(each.second)) == log;
      });
  }

  // Returns the greater border, or 0 if neither log has a compacted part.
  result<batch_number> compare_compacted(const std::string& a, const std::string& b) {
    const auto loaded_a = sound_list(a, {.a = a, .b = {}, .reason = {}});
    const auto loaded_b = sound_list(b, {.a = {}, .b = b, .reason = {}});
    if (!loaded_a || !loaded_b)
      return tl::unexpected{(loaded_a ? loaded_b : loaded_a).error()};
    const auto& of_a = *loaded_a;
    const auto& of_b = *loaded_b;
    if (!storage::covers_batches(of_a) && !storage::covers_batches(of_b))
      return batch_number{};
    const auto state_of = [](const storage::compacted_list& list) {
      return std::tuple{list.border, list.clean_end, list.mapped_end, list.removed_tombstones_end};
    };
    if (!exists(a) || !exists(b)) {
      tell({exists(a) ? a : "", exists(b) ? b : "", 0, 0, false, false,
            "the other side lacks the log"});
    } else if (state_of(of_a) != state_of(of_b) || of_a.mapped_end != of_a.clean_end) {
      shared_.notice(
          a + ", " + b +
          ": the compacted parts are not compared, because their passes have not come equally far");
    } else {
      const auto found = storage::first_compacted_difference(*door_, a, of_a, b, of_b);
      if (!found)
        return tl::unexpected{found.error()};
      if (*found)
        tell_compacted(a, b, **found);
    }
    return std::max(of_a.border.number, of_b.border.number);
  }

  // A damaged list is reported as a difference of its `side`, and counts as empty.
  result<storage::compacted_list> sound_list(const std::string& log, difference side) {
    const auto problem = storage::problem_of_compacted_list(*door_, log);
    const auto list = storage::load_compacted_list(*door_, log);
    if (!problem || !list)
      return tl::unexpected{problem ? list.error() : problem.error()};
    if (problem->empty())
      return list->value_or(storage::compacted_list{});
    side.reason = "the compacted part is damaged: " + *problem;
    tell(side);
    return {};
  }

  void tell_compacted(const std::string& a, const std::string& b, record_number record) {
    differ_ = true;
    const std::string reason = "the compacted parts differ";
    const json report{{"a", a}, {"b", b}, {"reason", reason}, {"record", record.value}};
    shared_.io.out.put(shared_.json ? json_text(report) + "\n"
                                    : a + " " + b + ": " + reason + " from record " +
                                          std::to_string(record.value) + " on\n");
  }

  result<> compare(const std::string& a, const std::string& b) {
    const auto found_a = storage::examine(*door_, a);
    if (!found_a)
      return tl::unexpected{found_a.error()};
    const auto found_b = storage::examine(*door_, b);
    if (!found_b)
      return tl::unexpected{found_b.error()};
    const auto file_a = door_->open(a, {.read_only = true});
    if (!file_a)
      return tl::unexpected{file_a.error()};
    const auto file_b = door_->open(b, {.read_only = true});
    if (!file_b)
      return tl::unexpected{file_b.error()};
    const auto common = std::min(extent(*found_a), extent(*found_b));
    const auto at = first_difference(**file_a, **file_b, common);
    if (!at)
      return tl::unexpected{at.error()};
    if (*at == common && extent(*found_a) == extent(*found_b))
      return {};
    difference found{a,
                     b,
                     0,
                     *at,
                     found_a->state == segment_state::damaged,
                     found_b->state == segment_state::damaged,
                     *at == common ? "one is longer" : "they differ"};
    found.batch = std::max(batch_at(*found_a, *at), batch_at(*found_b, *at));
    tell(found);
    return {};
  }

  void tell(const difference& found) {
    differ_ = true;
    if (shared_.json) {
      json told{{"a", found.a}, {"b", found.b}, {"reason", found.reason}};
      if (!found.a.empty() && !found.b.empty()) {
        told["position"] = found.position;
        if (found.batch != 0)
          told["batch"] = found.batch;
        told["damaged"] = json::array();
        if (found.a_damaged)
          told["damaged"].push_back("a");
        if (found.b_damaged)
          told["damaged"].push_back("b");
      }
      shared_.io.out.put(json_text(told) + "\n");
      return;
    }
    if (found.a.empty() || found.b.empty()) {
      shared_.io.out.put(found.a + found.b + ": " + found.reason + "\n");
      return;
    }
    auto text = found.a + " " + found.b + ": " + found.reason + " from byte " +
                std::to_string(found.position) + " on";
    if (found.batch != 0)
      text += ", batch " + std::to_string(found.batch);
    if (found.a_damaged)
      text += "; " + found.a + " is damaged";
    if (found.b_damaged)
      text += "; " + found.b + " is damaged";
    shared_.io.out.put(text + "\n");
  }

  context& shared_;
  std::unique_ptr<storage::disk> door_;
  bool differ_ = false;
};

} // namespace

void add_diff(CLI::App& segment, context& shared) {
  auto* command = segment.add_subcommand("diff", "show where two copies of segments differ");
  auto paths = std::make_shared<std::pair<std::string, std::string>>();
  command->add_option("a", paths->first, "a segment file, or a directory to search")->required();
  command->add_option("b", paths->second, "the other copy")->required();
  command->callback([&shared, paths] {
    shared.action = [&shared, paths] {
      return comparison{shared}.run(paths->first, paths->second);
    };
  });
}

} // namespace lance::client::cli
