// The rare requests: topics by name, where they begin and end, who the server is. One connection of
// its own, opened when first needed and again when lost.
//
// Every call blocks, for connection_options::request_timeout at most, however many requests it
// needs. Requests that change nothing
// are sent again when the connection is lost under them (a few times: some servers close every one)
// or the server calls the failure transient; so are those that say how something is to be, such as
// a policy or a node that is to drain. Other changes are not, once they have been sent: then the
// failure says that the outcome is unknown. One thread at a time.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/net/connector.hpp"
#include "wire/access_commands.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/control_json.hpp"
#include "wire/storage_commands.hpp"
#include "wire/tee_commands.hpp"

namespace lance::client {

/// The topic of id 0, which takes records though nobody created it, is called by its id. Clients of
/// LWP v1 write there unless they are told otherwise. It is in no list, and cannot be changed.
inline constexpr std::string_view default_topic = "0";

class admin {
 public:
  explicit admin(const connection_options& options);

  /// Who answers. Errors: unsupported from a server that speaks LWP v1 only.
  [[nodiscard]] outcome<wire::hello_reply> hello();
  [[nodiscard]] outcome<wire::cluster_status> cluster_status();
  /// Returns the replicas of the node that answers, as far as the client may see their topics.
  [[nodiscard]] outcome<wire::node_storage> describe_storage();

  /// Errors: topic_exists, invalid_name. `begins`: where the log of each partition begins that
  /// continues another one; the others begin at 0. unsupported, before the servers write format
  /// level 2. A topic with cleanup.policy=compact is compacted if the servers write format level 4,
  /// unless `policy.compact` is false. The reply has `compact` if it is.
  [[nodiscard]] outcome<wire::topic_info>
  create_topic(const std::string& name, const wire::topic_policy& policy = {},
               const std::vector<wire::log_begin>& begins = {});
  /// As create_topic(). On servers with kafka.inherit_defaults, the topic also inherits what
  /// `policy` leaves out, like a topic of Kafka's clients.
  [[nodiscard]] outcome<wire::topic_info>
  create_topic_with_defaults(const std::string& name, wire::topic_policy policy = {});
  [[nodiscard]] outcome<std::vector<wire::topic_info>> list_topics();
  /// From the list of all: every server can tell. Errors: topic_not_found.
  [[nodiscard]] outcome<wire::topic_info> find_topic(const std::string& name);
  /// With every partition's extent. Errors: topic_not_found, unsupported (v1).
  [[nodiscard]] outcome<wire::topic_description> describe_topic(const std::string& name);
  /// The logs of its partitions, by their numbers: what a producer asks for. Errors as above, but
  /// for v1, where a topic is one log.
  [[nodiscard]] outcome<std::vector<log_id>> partitions(const std::string& name);
  /// The same, and what the topic promises, as far as the server tells it.
  [[nodiscard]] outcome<std::vector<log_id>> partitions(const std::string& name,
                                                        wire::topic_policy& policy);
  /// This overload fills in the whole topic, which also says whether an ACL hides its settings.
  [[nodiscard]] outcome<std::vector<log_id>> partitions(const std::string& name,
                                                        wire::topic_info& topic);
  /// The operator's word that the disk is well: a log that was fenced after a failed write is
  /// recovered and takes writes again. Refusals: invalid_request (it is not fenced), corrupt (it is
  /// damaged).
  [[nodiscard]] outcome<wire::topic_description> unfence_topic(const std::string& name);
  /// Changes what is set in `policy`, keeps the rest. If that shortens the retention, `deletes` of
  /// the answer says what will be lost, and how much time there is to undo it. Errors:
  /// topic_not_found.
  [[nodiscard]] outcome<wire::topic_info> set_topic(const std::string& name,
                                                    const wire::topic_policy& policy);
  /// Data and name are gone on return. Errors: topic_not_found.
  [[nodiscard]] outcome<> delete_topic(const std::string& name);

  /// The log of a topic's partition, remembered until forget(). Errors: topic_not_found, also for
  /// a partition the topic does not have.
  [[nodiscard]] outcome<log_id> resolve(const std::string& topic, std::uint32_t partition = 0);
  /// The topic was refused as unknown: it may be another one by now.
  void forget(const std::string& topic);

  /// Errors: unsupported (v1), but for the end, which every server tells.
  [[nodiscard]] outcome<wire::offset_lookup_reply> lookup(log_id log, wire::lookup_kind kind,
                                                          std::uint64_t value = 0);

  /// Where a log begins and ends: offsets, and the numbers of the records there.
  struct extent {
    wire::offset_lookup_reply first;
    wire::offset_lookup_reply last;
  };
  /// Of many logs with one request for each 2,048; of one that cannot be told, why. Errors:
  /// unsupported (a server that only answers lookup()).
  /// Unless `confirmed`, the leaders do not ask their followers first, so a replaced one may tell
  /// an earlier end. That needs format level 4.
  [[nodiscard]] outcome<std::vector<outcome<extent>>> extents(std::span<const log_id> logs,
                                                              bool confirmed = true);
  /// extents() and lookup() end at the oldest open transaction. These two go on to the committed
  /// end, behind which the next batch will be appended.
  [[nodiscard]] outcome<std::vector<outcome<extent>>>
  uncommitted_extents(std::span<const log_id> logs);
  [[nodiscard]] outcome<wire::offset_lookup_reply>
  uncommitted_lookup(log_id log, wire::lookup_kind kind, std::uint64_t value = 0);
  /// Deletes the records before this one. The caller needs the right `admin` on the topic. Below
  /// format level 3 only whole segments are deleted.
  [[nodiscard]] outcome<> delete_records(log_id log, record_number before);
  /// Who leads them, as far as the server knows; none of a server that runs alone. A log whose
  /// number belongs to another topic by now is left out, too, and told in `replaced`.
  [[nodiscard]] outcome<std::vector<wire::log_leader>> leaders(std::span<const log_id> logs,
                                                               std::vector<log_id>& replaced);

  /// Whether the server that answers now offers this feature (Hello).
  [[nodiscard]] bool offers(std::string_view feature);

  /// Nodes and, if asked for, logs: all of them, however many replies that takes. Errors:
  /// unsupported from a server that knows no clusters.
  [[nodiscard]] outcome<wire::cluster_description>
  describe_cluster(wire::describe_cluster_request what = {});
  /// Errors of these: unsupported as above, topic_not_found, invalid_request with the reason.
  [[nodiscard]] outcome<wire::leadership_transfer>
  transfer_leadership(const wire::leadership_transfer& wanted);
  [[nodiscard]] outcome<wire::drain_node_reply> drain_node(const wire::drain_node_request& wanted);
  /// Newer formats may be written from now on; older programs cannot open the data any more.
  [[nodiscard]] outcome<wire::cluster_status> finish_upgrade();
  [[nodiscard]] outcome<wire::named_node> add_node(const wire::add_node_request& wanted);
  [[nodiscard]] outcome<wire::named_node> remove_node(const wire::named_node& wanted);
  /// The log as it is when the move begins.
  [[nodiscard]] outcome<wire::cluster_log> move_replicas(const wire::move_replicas_request& wanted);

  /// Tokens and rules that the servers keep, beside those in the files of each.
  [[nodiscard]] outcome<wire::access_description> describe_access();
  /// Returns the stored ACLs that match. Servers before 0.4.0 have none.
  [[nodiscard]] outcome<std::vector<wire::acl>> describe_acls(const wire::acl_filter& filter = {});
  /// Errors: invalid_request (also when it would lock the caller out), invalid_name, topic_exists
  /// (a token of this name), unknown_member, unsupported (nobody is asked who he is).
  [[nodiscard]] outcome<> change_access(const wire::access_change& wanted);
  /// Errors of these: topic_not_found, unknown_member (no such tee), invalid_request with the
  /// reason.
  [[nodiscard]] outcome<wire::tee_info> create_tee(const wire::create_tee_request& wanted);
  /// Those of one topic, or all.
  [[nodiscard]] outcome<wire::tee_list> list_tees(const std::string& topic = {});
  [[nodiscard]] outcome<wire::tee_info> change_tee(const wire::change_tee_request& wanted);
  [[nodiscard]] outcome<> delete_tee(const wire::named_tee& wanted);
  /// Of nodes only. Errors: fenced (it is another tee by now).
  [[nodiscard]] outcome<> report_tee(const wire::tee_report& report);

  /// The server asked last; empty before the first.
  [[nodiscard]] std::string node() const { return channel_ ? channel_->node() : std::string{}; }

  /// While it lives all calls together take request_timeout at most, or what is left to the one
  /// that was made before.
  class one_deadline {
   public:
    explicit one_deadline(admin& of);
    ~one_deadline() { of_.until_ = before_; }
    one_deadline(const one_deadline&) = delete;
    one_deadline& operator=(const one_deadline&) = delete;

   private:
    admin& of_;
    const deadline before_;
  };

  /// For what of this library asks other things: one request, sent again as told above. The reply
  /// is valid until the next call.
  /// `sets`: says how something is to be, and may be said twice.
  enum class effect { none, sets, changes };
  struct request {
    wire::command code;
    byte_view payload;
    wire::command reply;
    effect does = effect::none;
    std::string_view topic = {}; ///< for failures
    bool settles = true;         ///< who answers it is the cluster that we work with
  };
  [[nodiscard]] outcome<reply_frame> call(const request& what);
  /// The same, and decodes the reply. Errors: bad_frame, too.
  template <class T>
  [[nodiscard]] outcome<T> ask(const request& what, result<T> (*decode)(byte_view)) {
    const auto reply = call(what);
    if (!reply)
      return tl::unexpected{reply.error()};
    if (auto value = decode(reply->payload))
      return *std::move(value);
    return refuse(errc::bad_frame, "cannot decode the server's response", node(), what.topic);
  }
  void find_leader();

 private:
  [[nodiscard]] outcome<reply_frame> try_once(const request& what, deadline until, bool& sent);
  [[nodiscard]] outcome<> ensure_connected(deadline until);
  [[nodiscard]] outcome<reply_frame> ask_other_clusters(const request& what, failure why);
  /// Returns whether the format level of the servers explains why they refused `compact`.
  [[nodiscard]] bool lacks_compaction(const failure& refusal);
  [[nodiscard]] outcome<wire::topic_info> create_published(const std::string& name,
                                                           const wire::topic_policy& policy);
  [[nodiscard]] outcome<wire::topic_info> set_published(const std::string& name,
                                                        const wire::topic_policy& policy);
  [[nodiscard]] outcome<wire::offset_lookup_reply> published_end(log_id log);
  /// `uncommitted`: a log ends behind its open transactions, and not before them.
  [[nodiscard]] outcome<std::vector<outcome<extent>>>
  find_extents(std::span<const log_id> logs, bool confirmed, bool uncommitted);
  [[nodiscard]] outcome<> add_extents(std::span<const log_id> logs, bool confirmed,
                                      bool uncommitted, std::vector<outcome<extent>>& to);
  void complete(std::vector<wire::partition_info>& partitions);
  [[nodiscard]] std::vector<outcome<extent>> places_of(const std::vector<log_id>& logs);
  [[nodiscard]] outcome<extent> place_of(log_id log);
  template <class T>
  [[nodiscard]] outcome<T> change_cluster(wire::command code, const std::string& payload,
                                          std::string_view topic, result<T> (*decode)(byte_view),
                                          effect does = effect::changes);

  connection_options options_;
  deadline until_; ///< of the calls that are under way
  std::uint64_t leaders_awaited_ns_ = 0;
  connector connector_;
  backoff backoff_;
  std::unique_ptr<channel> channel_;
  std::map<std::pair<std::string, std::uint32_t>, log_id> resolved_;
};

} // namespace lance::client
