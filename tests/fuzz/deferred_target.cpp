// The file `deferred`: a run that is read encodes to the same bytes.
#include "storage/format/wal_format.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/checksum.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 4 * MiB;

void one_input(byte_view input) {
  const auto read = storage::decode_deferred_run(input);
  if (!read) {
    LANCE_CHECK(read.error().code == errc::bad_format, static_cast<int>(read.error().code));
    return;
  }
  LANCE_CHECK(same(storage::encode(*read), input), input.size());
}

} // namespace lance::fuzz

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
  using namespace lance;
  return fuzz::mutate_and_repair(data, size, size_max, seed, [](byte_span bytes) {
    if (bytes.size() < wire::checksum_bytes)
      return;
    const auto summed = bytes.first(bytes.size() - wire::checksum_bytes);
    store_le(bytes.data() + summed.size(), wire::castagnoli(summed));
  });
}
