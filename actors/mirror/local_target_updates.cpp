#include "actors/mirror/local_target_updates.hpp"

#include <utility>

#include "actors/messages/group_logs.hpp"
#include "runtime/check.hpp"

namespace lance::actors::mirror {

namespace {

// The class fills one request after the other. Each request begins as a copy of `blank`.
template <class Request>
class mirror_packer {
 public:
  explicit mirror_packer(Request blank) : blank_(std::move(blank)), parts_{blank_} {}

  template <class Element>
  void add(std::vector<Element> Request::*list, const Element& element) {
    // The other half is reserved for one large element, and for the fields of `blank_`.
    constexpr std::size_t bytes_max = wire::mirror_call_bytes_max / 2;
    constexpr std::size_t elements_max = 4096;
    const auto bytes = wire::encode_mirror_call(element).size();
    if (elements_ > 0 && (bytes_ + bytes > bytes_max || elements_ == elements_max)) {
      parts_.push_back(blank_);
      bytes_ = elements_ = 0;
    }
    (parts_.back().*list).push_back(element);
    bytes_ += bytes;
    ++elements_;
  }
  template <class Element>
  void add_all(std::vector<Element> Request::*list, const Request& from) {
    for (const auto& each : from.*list)
      add(list, each);
  }
  [[nodiscard]] std::vector<Request> take() { return std::move(parts_); }

 private:
  Request blank_;
  std::vector<Request> parts_;
  std::size_t bytes_ = 0;
  std::size_t elements_ = 0;
};

} // namespace

std::vector<wire::mirror_update> split_update(const wire::mirror_update& whole) {
  using wire::mirror_update;
  mirror_packer<mirror_update> packer{{.link = whole.link, .source_cluster = whole.source_cluster}};
  packer.add_all(&mirror_update::marked, whole);
  packer.add_all(&mirror_update::unmarked, whole);
  packer.add_all(&mirror_update::saved, whole);
  packer.add_all(&mirror_update::rows, whole);
  packer.add_all(&mirror_update::replaced, whole);
  packer.add_all(&mirror_update::shapes, whole);
  packer.add_all(&mirror_update::asked, whole);
  return packer.take();
}

std::vector<wire::mirror_report> split_report(const wire::mirror_report& whole) {
  using wire::mirror_report;
  mirror_packer<mirror_report> packer{{.link = whole.link, .node = whole.node}};
  // The additions go first: the leader assumes that they are current once it has `facts` and the
  // source's high watermarks.
  packer.add_all(&mirror_report::additions, whole);
  packer.add_all(&mirror_report::facts, whole);
  packer.add_all(&mirror_report::refused_names, whole);
  packer.add_all(&mirror_report::excess, whole);
  // A partition with an error takes 1 KiB, so one topic may need several requests.
  constexpr std::size_t partitions_max = 256;
  for (const auto& topic : whole.topics) {
    wire::mirror_topic_report part{topic.name, topic.revision, topic.jumped};
    for (const auto& each : topic.partitions) {
      if (part.partitions.size() == partitions_max) {
        packer.add(&mirror_report::topics, part);
        part.partitions.clear();
      }
      part.partitions.push_back(each);
    }
    packer.add(&mirror_report::topics, part);
  }
  return packer.take();
}

std::vector<wire::mirror_groups_request>
split_group_changes(const std::string& link, std::span<const wire::mirror_group_change> changes,
                    std::uint32_t logs) {
  using wire::mirror_groups_request;
  LANCE_CHECK(logs > 0);
  std::vector<mirror_packer<mirror_groups_request>> packers;
  packers.reserve(logs);
  for (std::uint32_t number = 0; number < logs; ++number)
    packers.emplace_back(mirror_groups_request{.log = group_log_at(number), .link = link});
  for (const auto& change : changes)
    packers[log_of_group(change.group, logs).value - group_log_at(0).value].add(
        &mirror_groups_request::changes, change);
  std::vector<mirror_groups_request> requests;
  for (auto& packer : packers)
    for (auto& request : packer.take())
      requests.push_back(std::move(request));
  return requests;
}

} // namespace lance::actors::mirror
