#include "storage/remote/manifest_job.hpp"

#include <algorithm>
#include <utility>

#include "storage/format/layout.hpp"

namespace lance::storage::remote {

namespace {

// An old entry may go unread for years. Each job therefore verifies a different part of the
// manifest, to detect corruption while other replicas can still repair it.
bool has_corrupted_entries(manifest& list) {
  constexpr std::uint64_t checked_entries = 256;
  const auto parts = (list.end() - list.first()) / checked_entries + 1;
  const auto from = list.first() + list.end() % parts * checked_entries;
  const auto found = list.entries(from, std::min(from + checked_entries, list.end()));
  return !found && found.error().code == errc::corrupt;
}

} // namespace

result<> manifest_job::run(disk& files) {
  auto done = change_manifest(files);
  if (!done && no_space(done.error()) && may_delete_index && !in_doubt) {
    (void)files.remove(layout::join(directory, layout::index_name(added.front().facts.id)));
    done = change_manifest(files);
  }
  corrupted = corrupted || (!done && done.error().code == errc::corrupt);
  return done;
}

result<> manifest_job::change_manifest(disk& files) {
  const bool is_new = first == end && !added.empty();
  auto list = is_new ? manifest::create(files, directory, log, new_manifest_name)
                     : manifest::open(files, directory, log, false);
  if (!list)
    return tl::unexpected(list.error());
  if (first == end)
    list->set_range(list->end(), list->end());
  else
    list->set_range(first, end);
  auto done = added.empty() ? list->drop_before(start) : list->append(added, local_start);
  auto summary = done ? list->summary() : tl::unexpected(done.error());
  if (!summary)
    return tl::unexpected(summary.error());
  done = list->commit();
  if (done && is_new)
    done = list->publish();
  in_doubt = list->in_doubt();
  if (!done)
    return done;
  next = std::move(*summary);
  corrupted = has_corrupted_entries(*list);
  (void)list->reclaim(); // The next job tries again.
  return {};
}

} // namespace lance::storage::remote
