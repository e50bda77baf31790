// Thousands of small questions to a broker over one connection, hundreds of them in flight: a round
// trip for each would take minutes where the broker is far away. Questions that a retry may answer
// are asked again for as long as the request time-out says. Blocks; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "client/net/connector.hpp"
#include "wire/control.hpp"

namespace lance::client {

/// `ask(n)` is the payload of question n, `take(n, answer)` gets what was said to it, once: the
/// payload of a `reply` frame, or why there is none. Errors: the broker cannot be reached, or does
/// not answer any more. Nothing is asked again once `give_up` returns true.
[[nodiscard]] outcome<>
ask_all(const connection_options& options, std::size_t count, wire::command question,
        wire::command reply, const std::function<std::vector<std::byte>(std::size_t)>& ask,
        const std::function<void(std::size_t, const outcome<byte_view>&)>& take,
        const std::function<bool()>& give_up = {});

} // namespace lance::client
