// A sorted list of ACLs that is cheap to copy and to change. The ACLs lie in pages that copies of
// the list share, and a change replaces only the pages that it touches.
//
// The list is a value. Any thread may read a list that no thread changes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <set>
#include <vector>

#include "wire/acl.hpp"

namespace lance::cluster {

class acl_list {
  using page = std::vector<wire::acl>;
  using shared_page = std::shared_ptr<const page>;

 public:
  /// No page is empty, and each page but the last has at least a quarter of this size.
  static constexpr std::size_t page_acls_max = 128;

  /// A change of the list invalidates its iterators.
  class iterator {
   public:
    using iterator_category = std::bidirectional_iterator_tag;
    using value_type = wire::acl;
    using difference_type = std::ptrdiff_t;
    using pointer = const wire::acl*;
    using reference = const wire::acl&;

    iterator() = default;
    iterator(const shared_page* in_page, std::size_t at) noexcept : page_(in_page), at_(at) {}

    reference operator*() const noexcept { return (**page_)[at_]; }
    pointer operator->() const noexcept { return &**this; }
    iterator& operator++() noexcept {
      if (++at_ == (*page_)->size()) {
        ++page_;
        at_ = 0;
      }
      return *this;
    }
    iterator& operator--() noexcept {
      if (at_ == 0)
        at_ = (*--page_)->size();
      --at_;
      return *this;
    }
    iterator operator++(int) noexcept {
      const auto before = *this;
      ++*this;
      return before;
    }
    iterator operator--(int) noexcept {
      const auto before = *this;
      --*this;
      return before;
    }
    friend bool operator==(const iterator&, const iterator&) = default;

   private:
    const shared_page* page_ = nullptr;
    std::size_t at_ = 0;
  };

  [[nodiscard]] iterator begin() const noexcept { return {pages_.data(), 0}; }
  [[nodiscard]] iterator end() const noexcept { return {pages_.data() + pages_.size(), 0}; }
  [[nodiscard]] bool empty() const noexcept { return pages_.empty(); }

  /// Returns the first ACL for which `is_before` is false. It must be false for all later ACLs.
  template <class Predicate>
  [[nodiscard]] iterator partition_point(Predicate is_before) const {
    const auto found = std::ranges::partition_point(
        pages_, [&](const shared_page& each) { return is_before(each->back()); });
    if (found == pages_.end())
      return end();
    const auto& acls = **found;
    const auto at = std::ranges::partition_point(acls, is_before) - acls.begin();
    return {&*found, static_cast<std::size_t>(at)};
  }
  [[nodiscard]] bool contains(const wire::acl& entry) const;

  /// Inserts those of the ACLs that are not in the list, and erases those that are.
  void toggle(const std::set<wire::acl>& acls);

 private:
  /// Puts `acls` in the place of a page, as any number of pages.
  void replace_page(std::vector<shared_page>::iterator old, page acls);

  std::vector<shared_page> pages_;
};

} // namespace lance::cluster
