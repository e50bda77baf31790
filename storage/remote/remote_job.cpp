#include "storage/remote/remote_job.hpp"

#include <algorithm>
#include <utility>

#include "storage/format/layout.hpp"

namespace lance::storage {

namespace {

// No reader may need an old row for years. So each job verifies another part of the list, while
// other replicas can still replace a corrupted one.
bool has_corrupted_rows(remote_list& list) {
  constexpr std::uint64_t checked_rows = 256;
  const auto parts = (list.end() - list.first()) / checked_rows + 1;
  const auto from = list.first() + list.end() % parts * checked_rows;
  const auto found = list.rows(from, std::min(from + checked_rows, list.end()));
  return !found && found.error().code == errc::corrupt;
}

} // namespace

result<> remote_job::run(disk& files) {
  auto done = change_list(files);
  if (!done && no_space(done.error()) && may_delete_index && !in_doubt) {
    (void)files.remove(layout::join(directory, layout::index_name(added.front().facts.id)));
    done = change_list(files);
  }
  corrupted = corrupted || (!done && done.error().code == errc::corrupt);
  return done;
}

result<> remote_job::change_list(disk& files) {
  const bool is_new = first == end && !added.empty();
  auto list = is_new ? remote_list::create(files, directory, log, new_remote_list_name)
                     : remote_list::open(files, directory, log, false);
  if (!list)
    return tl::unexpected(list.error());
  if (first == end)
    list->set_range(list->end(), list->end());
  else
    list->set_range(first, end);
  auto done = added.empty() ? list->drop_before(start) : list->append(added, border);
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
  corrupted = has_corrupted_rows(*list);
  (void)list->reclaim(); // The next job tries again.
  return {};
}

} // namespace lance::storage
