#include "actors/peers/append_copies.hpp"

#include <memory>
#include <utility>
#include <variant>

namespace lance::actors {

// A leader never changes its log within a term, so log, term and range identify the bytes.
shared_batches append_copies::share(const cluster::message& what, std::span<const byte_view> beside,
                                    std::size_t bytes) {
  const auto* sent = std::get_if<cluster::append>(&what.body);
  if (sent == nullptr || bytes < bytes_min)
    return nullptr;
  if (what.log != log_ || what.in_term != term_)
    clear();
  log_ = what.log;
  term_ = what.in_term;
  for (const auto& each : copies_)
    if (each.from == sent->from && each.end == sent->end && each.batches->size() == bytes)
      return each.batches;
  auto made = std::make_shared<std::vector<std::byte>>();
  made->reserve(bytes);
  for (const auto& piece : beside)
    made->insert(made->end(), piece.begin(), piece.end());
  copies_.push_back({sent->from, sent->end, std::move(made)});
  return copies_.back().batches;
}

} // namespace lance::actors
