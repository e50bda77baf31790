// An operator lists and aborts the transactions of Kafka's producers through this class.
//
// Calls block as those of admin do. One thread may use an object at a time.
#pragma once

#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::client {

class transactions {
 public:
  explicit transactions(const connection_options& options) : server_(options) {}

  /// Returns the transactional ids of all coordinators, the one with the oldest open transaction
  /// first. The call fails if any coordinator does not answer.
  [[nodiscard]] outcome<std::vector<wire::transaction_info>> list(bool open_only);
  /// Returns the Unix time of the producer's last write in the transaction's partitions, by the
  /// clocks of their leaders, or 0. The call needs the right to read the topics.
  [[nodiscard]] outcome<std::uint64_t> last_write_ms(const wire::transaction_info& transaction);
  /// Aborts the ongoing transaction, as its timeout would. The error is unknown_member for an
  /// unknown id, and invalid_request if the id has no ongoing transaction.
  [[nodiscard]] outcome<> abort(const std::string& id);

 private:
  template <class Reply, class Request>
  [[nodiscard]] outcome<Reply> ask(wire::command code, const Request& request, admin::effect does);

  admin server_;
};

} // namespace lance::client
