// SASL PLAIN (RFC 4616): the client shows a user and its secret in one message.
#pragma once

#include "actors/auth/sasl_mechanism.hpp"

namespace lance::actors {

class plain_mechanism final : public sasl_mechanism {
 public:
  [[nodiscard]] sasl_step step(byte_view message, const sasl_context& with) override;
};

} // namespace lance::actors
