#include "actors/auth/sasl_mechanism.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/bearer_mechanism.hpp"
#include "actors/auth/plain_mechanism.hpp"
#include "actors/auth/scram_mechanism.hpp"
#include "runtime/secret.hpp"

namespace lance::actors {

std::vector<std::string_view> sasl_mechanism_names(bool encrypted) {
  std::vector names{runtime::mechanism_name(runtime::scram_hash::sha_256),
                    runtime::mechanism_name(runtime::scram_hash::sha_512)};
  if (encrypted)
    names.insert(names.end(), {plain_mechanism_name, bearer_mechanism_name});
  return names;
}

result<std::unique_ptr<sasl_mechanism>> make_sasl_mechanism(std::string_view name, bool encrypted) {
  if (std::ranges::count(sasl_mechanism_names(encrypted), name) == 0)
    return fail(errc::unsupported);
  if (name == plain_mechanism_name)
    return std::make_unique<plain_mechanism>();
  if (name == bearer_mechanism_name)
    return std::make_unique<bearer_mechanism>(bearer_mechanism::framing::sasl);
  auto nonce = runtime::make_secret();
  if (!nonce)
    return tl::unexpected{nonce.error()};
  const bool is_256 = name == runtime::mechanism_name(runtime::scram_hash::sha_256);
  return std::make_unique<scram_mechanism>(
      is_256 ? runtime::scram_hash::sha_256 : runtime::scram_hash::sha_512, *std::move(nonce));
}

} // namespace lance::actors
