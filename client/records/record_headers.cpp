#include "client/records/record_headers.hpp"

#include "wire/kafka/record_batch.hpp"

namespace lance::client {

std::vector<record_header> record_headers::all() const {
  return first(size());
}

std::vector<record_header> record_headers::first(std::size_t count) const {
  std::vector<record_header> found;
  wire::kafka::record from;
  from.header_count = count_;
  from.headers = encoded_;
  wire::kafka::header_reader io{from};
  for (auto each = io.next(); each && found.size() < count; each = io.next())
    found.push_back({each->key, each->value});
  return found;
}

} // namespace lance::client
