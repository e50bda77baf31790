#include "client/records/record_headers.hpp"

#include "wire/kafka/record_batch.hpp"

namespace lance::client {

std::vector<record_header> record_headers::all() const {
  std::vector<record_header> found;
  wire::kafka::record from;
  from.header_count = count_;
  from.headers = encoded_;
  wire::kafka::header_reader io{from};
  while (const auto each = io.next())
    found.push_back({each->key, each->value});
  return found;
}

} // namespace lance::client
