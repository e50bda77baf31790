#include "storage/log/front_part.hpp"

#include "storage/segments/segment_list.hpp"

namespace lance::storage {

result<batch_glance> front_part::glance_at(byte_offset offset) {
  return find_offset(offset).map([](const located_batch& found) {
    return batch_glance{found.number, found.entry.appended(), found.entry.in_term};
  });
}

result<located_batch> front_part::find_time_from_border(segment_list& segments,
                                                        std::uint64_t time_ns,
                                                        const moment& now) const {
  const auto found = segments.find_time(time_ns, now);
  return found && found->number < border().number ? segments.find_number(border().number) : found;
}

} // namespace lance::storage
