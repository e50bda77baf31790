#include "actors/groups/topic_pattern.hpp"

#include <algorithm>

#include <re2/re2.h>

#include "cluster/metadata/metadata.hpp"

namespace lance::actors {

namespace {

RE2::Options pattern_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 * MiB); // also bounds the time of compiling
  return options;
}

} // namespace

std::optional<std::string> topic_pattern::fault_of(std::string_view text) {
  if (text.size() > text_bytes_max)
    return "a pattern has at most " + std::to_string(text_bytes_max) + " bytes";
  const RE2 compiled{std::string{text}, pattern_options()};
  if (compiled.ok())
    return std::nullopt;
  constexpr std::size_t shown_bytes_max = 200; // RE2 repeats the pattern
  return compiled.error().substr(0, shown_bytes_max);
}

// The compiled expression is not kept: it may take a megabyte, and topics change rarely.
void topic_pattern::advance(const topic_directory& topics, std::uint64_t version,
                            std::chrono::nanoseconds time) {
  if (!pass_ && version_ == version)
    return;
  if (!pass_)
    pass_ = pass{.version = version};
  const RE2 compiled{text_, pattern_options()};
  const auto until = std::chrono::steady_clock::now() + time;
  const auto& names = topics.names();
  for (auto at = names.upper_bound(pass_->last_name); at != names.end();) {
    const auto& [name, id] = *at;
    // The topic of LWP's clients that name none is not shown to Kafka's clients.
    if (id != cluster::default_topic_id && RE2::FullMatch(name, compiled))
      pass_->matches.push_back(id);
    if (++at != names.end() && std::chrono::steady_clock::now() >= until) {
      pass_->last_name = name;
      return;
    }
  }
  version_ = pass_->version;
  matches_ = std::move(pass_->matches);
  std::ranges::sort(matches_);
  pass_.reset();
}

std::size_t topic_pattern::memory_bytes() const noexcept {
  const auto ids = matches_.capacity() + (pass_ ? pass_->matches.capacity() : 0);
  return sizeof *this + text_.size() + ids * sizeof(topic_id);
}

} // namespace lance::actors
