// SASL SCRAM (runtime/scram.hpp) verifies a client against the tokens and users of the book.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/auth/sasl_mechanism.hpp"
#include "runtime/scram.hpp"

namespace lance::actors {

class scram_mechanism final : public sasl_mechanism {
 public:
  /// The nonce must never have been used. Without a hash the mechanism chooses one for which the
  /// user has keys, and puts its name and a blank before the challenge.
  scram_mechanism(std::optional<runtime::scram_hash> hash, std::string nonce)
      : exchange_(hash.value_or(runtime::scram_hash::sha_256), std::move(nonce)),
        chooses_hash_(!hash) {}

  [[nodiscard]] sasl_step step(byte_view message, const sasl_context& with) override;

 private:
  [[nodiscard]] sasl_step challenge(std::string_view message, const sasl_context& with);
  [[nodiscard]] sasl_step check_proof(std::string_view message, const sasl_context& with);

  runtime::scram_exchange exchange_;
  bool chooses_hash_;
  std::string user_;
  std::optional<runtime::scram_password> password_; ///< The challenge was made from these keys.
};

} // namespace lance::actors
