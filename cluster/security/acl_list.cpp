#include "cluster/security/acl_list.hpp"

#include <utility>

namespace lance::cluster {

bool acl_list::contains(const wire::acl& entry) const {
  const auto found = partition_point([&](const wire::acl& each) { return each < entry; });
  return found != end() && *found == entry;
}

void acl_list::toggle(const std::set<wire::acl>& acls) {
  for (auto next = acls.begin(); next != acls.end();) {
    if (pages_.empty())
      pages_.push_back(std::make_shared<const page>());
    // The last page takes the ACLs that follow all others.
    const auto last = std::prev(pages_.end());
    const auto old = std::partition_point(
        pages_.begin(), last, [&](const shared_page& each) { return each->back() < *next; });
    const auto& before = **old;
    const auto until = old == last ? acls.end() : acls.upper_bound(before.back());
    page after;
    std::set_symmetric_difference(before.begin(), before.end(), next, until,
                                  std::back_inserter(after));
    replace_page(old, std::move(after));
    next = until;
  }
}

void acl_list::replace_page(std::vector<shared_page>::iterator old, page acls) {
  auto place = pages_.erase(old);
  if (acls.size() < page_acls_max / 4 && place != pages_.end()) {
    acls.insert(acls.end(), (*place)->begin(), (*place)->end());
    place = pages_.erase(place);
  }
  const auto count = (acls.size() + page_acls_max - 1) / page_acls_max;
  const auto start_of = [&](std::size_t number) {
    return std::make_move_iterator(acls.begin() +
                                   static_cast<std::ptrdiff_t>(acls.size() * number / count));
  };
  for (std::size_t number = 0; number < count; ++number) {
    auto fresh = std::make_shared<const page>(start_of(number), start_of(number + 1));
    place = std::next(pages_.insert(place, std::move(fresh)));
  }
}

} // namespace lance::cluster
