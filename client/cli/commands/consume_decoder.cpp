#include "client/cli/commands/consume_decoder.hpp"

#include <thread>

#include "client/cli/commands/consume.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/schemas/record_decoder.hpp"

namespace lance::client::cli {

namespace {

constexpr std::uint64_t reported_records_max = 10;

std::string decoded_place(std::uint32_t partition, const record& one) {
  return "partition " + std::to_string(partition) + ", " +
         (one.number ? "record " + std::to_string(one.number->value)
                     : "byte " + std::to_string(one.offset.value));
}

} // namespace

std::optional<decoded_record> consume_decoder::decode(record one,
                                                      const std::function<void()>& waiting) {
  if (!with_keys_)
    one.key.reset();
  std::optional<patience> left;
  while (!failure_ && !interrupted()) {
    const auto until = deadline::after(consume_slice);
    auto decoded = schemas::decode(one, topic_, &registry_, until);
    if (!decoded.registry_failure)
      return std::move(decoded.record);
    if (!left)
      left.emplace(shared_);
    if (left->ends_with(*decoded.registry_failure))
      failure_ = std::move(decoded.registry_failure);
    else
      std::this_thread::sleep_for(until.left());
    if (waiting)
      waiting();
  }
  return std::nullopt;
}

void consume_decoder::report(std::uint32_t partition, const record& one,
                             const decoded_record& decoded) {
  if (decoded.key && !decoded.key->error.empty() && ++undecoded_keys_ == 1)
    first_key_error_ = "schema " + decoded.key->schema_id + ": " + decoded.key->error;
  if (decoded.value && !decoded.value->error.empty() && ++undecoded_ <= reported_records_max)
    shared_.complain(decoded_place(partition, one) + ": cannot decode the " +
                     schemas::error_of(decoded).value_or("value"));
  if (const auto warning = schemas::warning_of(decoded);
      warning && ++warned_ <= reported_records_max)
    shared_.complain(decoded_place(partition, one) + ": warning for the " + *warning);
}

exit_code consume_decoder::finish(exit_code code) const {
  if (undecoded_keys_ > 0)
    shared_.complain("keys that look like a schema id, but were taken as they are: " +
                     std::to_string(undecoded_keys_) + "; the first has " + first_key_error_);
  if (warned_ > 0)
    shared_.complain("records that were decoded with a warning: " + std::to_string(warned_));
  if (undecoded_ > 0)
    shared_.complain("records that could not be decoded: " + std::to_string(undecoded_));
  if (failure_) {
    shared_.complain(registry_.options().url + ": " + failure_->sentence);
    return exit_code_of(*failure_);
  }
  return undecoded_ > 0 && code == exit_code::done ? exit_code::failed : code;
}

} // namespace lance::client::cli
