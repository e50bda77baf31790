#include "actors/mirror/mirror_metrics.hpp"

#include <algorithm>
#include <string_view>

#include "actors/ops/gauge_lines.hpp"
#include "runtime/types.hpp"
#include "wire/mirror_rows.hpp"

namespace lance::actors::mirror {

namespace {

struct mirror_series {
  std::string_view name;
  std::string_view help;
  std::uint64_t mirror_figures::*figure;
};

constexpr std::array mirror_series_table{
    mirror_series{"lance_mirror_lag_records",
                  "Offsets by which the partitions that this node leads lag behind the source.",
                  &mirror_figures::lag_records},
    mirror_series{"lance_mirror_copied_bytes_total",
                  "Bytes of batches that this node has copied from the source.",
                  &mirror_figures::copied_bytes},
    mirror_series{"lance_mirror_forwarded_bytes_total",
                  "Bytes of batches that this node has forwarded to the source.",
                  &mirror_figures::forwarded_bytes},
    mirror_series{"lance_mirror_retries_total",
                  "Times this node had to retry the copy of a partition, or a broker.",
                  &mirror_figures::retries},
    mirror_series{"lance_mirror_gap_records_total",
                  "Offsets that the source deleted before this node had copied them.",
                  &mirror_figures::gap_records},
    mirror_series{"lance_mirror_jumped_records_total",
                  "Acknowledged records that producers skipped on this node after a fail-over.",
                  &mirror_figures::jumped_records},
};

} // namespace

void mirror_metrics::change(const std::string& link,
                            const std::function<void(mirror_figures&)>& edit) {
  const std::lock_guard lock{guard_};
  edit(links_[link]);
}

void mirror_metrics::remove(const std::string& link) {
  const std::lock_guard lock{guard_};
  links_.erase(link);
}

std::string mirror_metrics::text(std::uint64_t now_ns) const {
  const std::lock_guard lock{guard_};
  std::string out;
  const auto sample = [&](std::string_view name, const std::string& link, auto value,
                          const std::string& more = {}) {
    append_sample(out, name, "link=" + label_value(link) + more, static_cast<double>(value));
  };

  constexpr std::string_view age = "lance_mirror_age_seconds";
  append_gauge_head(out, age, "Age of the oldest copy among the partitions that this node leads.");
  for (const auto& [link, figures] : links_)
    sample(age, link,
           static_cast<double>(now_ns - std::min(now_ns, figures.oldest_ns.value_or(now_ns))) /
               static_cast<double>(s_in_ns));

  for (const auto& series : mirror_series_table) {
    out.append("# HELP ").append(series.name).append(" ").append(series.help);
    out.append("\n# TYPE ").append(series.name);
    out.append(series.name.ends_with("_total") ? " counter\n" : " gauge\n");
    for (const auto& [link, figures] : links_)
      sample(series.name, link, figures.*series.figure);
  }

  constexpr std::string_view topics = "lance_mirror_topics";
  constexpr auto states = words_of(wire::mirror_state{});
  static_assert(states.size() == std::tuple_size_v<decltype(mirror_figures::topics)>);
  append_gauge_head(out, topics, "Mirrored topics by state, on the leader of the metadata.");
  for (const auto& [link, figures] : links_)
    for (std::size_t at = 0; figures.leads_meta && at < states.size(); ++at)
      sample(topics, link, figures.topics[at], ",state=" + label_value(states[at]));

  constexpr std::string_view beyond = "lance_mirror_beyond_fork_records";
  append_gauge_head(out, beyond,
                    "Offsets that the source has beyond the forks, on the leader of the metadata.");
  for (const auto& [link, figures] : links_)
    if (figures.leads_meta)
      sample(beyond, link, figures.beyond_fork_records);
  return out;
}

} // namespace lance::actors::mirror
