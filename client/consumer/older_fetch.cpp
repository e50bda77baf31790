#include "client/consumer/older_fetch.hpp"

#include "wire/batch_commands.hpp"
#include "wire/control.hpp"

namespace lance::client {

namespace {

template <class Request>
fetch_command command_of(wire::command code, const Request& request) {
  const auto payload = wire::encode(request);
  return {code, {payload.begin(), payload.end()}};
}

} // namespace

fetch_command command_for(fetch_form form, const wire::fetch_partitions_request& request) {
  if (form == fetch_form::partitions)
    return {wire::command::fetch_partitions, wire::encode(request)};
  const auto& only = request.partitions.front();
  if (form == fetch_form::batches)
    return command_of(wire::command::fetch_batches,
                      wire::fetch_batches_request{
                          only.log, only.start, only.max_bytes, request.max_wait_ms,
                          request.min_bytes, request.formats, request.uncommitted, request.gaps});
  return command_of(wire::command::fetch,
                    wire::fetch_request{only.log, only.start, only.max_bytes});
}

outcome<partition_cursor::progress> take_published(const reply_frame& reply, partition_cursor& to) {
  if (reply.is(wire::command::fetch_response))
    return to.take_stream(reply.payload);
  const auto end = wire::decode_catching_up(reply.payload);
  return reply.is(wire::command::catching_up) && end ? to.beyond(*end)
                                                     : partition_cursor::no_answer();
}

} // namespace lance::client
