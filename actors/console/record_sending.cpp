// The planner sends one record to a topic.
#include "actors/console/change_plan.hpp"
#include "client/admin/admin.hpp"
#include "client/consumer/record_scan.hpp"
#include "client/producer/partitioner.hpp"
#include "client/producer/producer.hpp"
#include "client/records/units.hpp"
#include "client/schemas/record_decoder.hpp"
#include "cluster/security/rights.hpp"

namespace lance::actors::console {

namespace {

/// A preview looks for schema ids in so many of the newest records. The very newest one may be a
/// tombstone, or a text that was sent by mistake.
constexpr std::uint64_t sampled_records_max = 20;
constexpr std::chrono::seconds sampling_time{2};

struct typed_record {
  std::string topic{};
  std::optional<std::string> key{};
  std::string value{};
  bool tombstone = false;
  std::optional<std::uint32_t> partition{};
  std::vector<std::string> headers{}; ///< Each header is NAME=VALUE.
};

typed_record requested_record(parameters& given) {
  typed_record wanted{.topic = given.topic("topic"), .key = given.text("key")};
  const auto value = given.text("value");
  wanted.value = value.value_or("");
  wanted.tombstone = given.flag("tombstone").value_or(false);
  if (wanted.tombstone == value.has_value())
    given.reject("value", "given, or 'tombstone' instead of it");
  if (wanted.tombstone && !wanted.key)
    given.reject("key", "given for a tombstone");
  if (const auto partition = given.number("partition", 0, wire::topic_partitions_max - 1))
    wanted.partition = static_cast<std::uint32_t>(*partition);
  for (const auto& each : given.member("headers", json::value_t::array)) {
    const auto& header =
        wanted.headers.emplace_back(each.is_string() ? each.get<std::string>() : "");
    if (header.starts_with('=') || header.find('=') == std::string::npos)
      given.reject("headers", "a list of texts NAME=VALUE");
  }
  return wanted;
}

command_words produce_command_of(const typed_record& wanted) {
  command_words words{"produce", "--no-create"};
  add_option(words, "--topic", wanted.topic);
  if (wanted.partition)
    add_option(words, "--partition", std::to_string(*wanted.partition));
  if (wanted.key)
    add_option(words, "--key", *wanted.key);
  for (const auto& each : wanted.headers)
    add_option(words, "--header", each);
  if (wanted.tombstone)
    words.emplace_back("--tombstone");
  else
    add_option(words, "--data", wanted.value);
  return words;
}

struct schema_sample {
  client::decoded_record newest{}; ///< The ids of the newest key and value that have one.
  bool complete = false;
};

// The function reads only ids, and never waits for the registry.
schema_sample sample_schemas(const request& asked, const std::string& topic) {
  schema_sample sample;
  if (!asked.may(cluster::rights::read_topic, topic))
    return sample;
  auto node = asked.node;
  node.until = client::deadline::earlier(node.until, client::deadline::after(sampling_time));
  client::record_scan scan{
      node,
      {.topic = topic,
       .from = {client::start_position::kind::latest},
       .backward = true,
       .limit = sampled_records_max,
       .places_only = true,
       .inspect = [&](const client::record& one, client::decoded_record& decoded) {
         decoded = client::schemas::decode(one, topic, nullptr, node.until).record;
         return true;
       }}};
  if (!scan.open())
    return sample;
  std::uint64_t records = 0;
  for (; auto match = scan.next({16 * MiB, node.until}); ++records) {
    if (!sample.newest.key)
      sample.newest.key = std::move(match->decoded.key);
    if (!sample.newest.value)
      sample.newest.value = std::move(match->decoded.value);
  }
  sample.complete = records > 0 || (scan.troubles().empty() && scan.remaining().bytes == 0);
  return sample;
}

void warn_of_schemas(change_plan& plan, const request& asked, const typed_record& wanted) {
  const auto [newest, complete] = sample_schemas(asked, wanted.topic);
  const auto warn = [&](const std::string& part, const client::decoded_payload& with) {
    plan.warnings.push_back(
        "Recent " + part + "s of this topic name a schema" +
        (asked.hides_payloads ? "" : " (id " + with.schema_id + ")") + ". The console sends this " +
        part + " as plain text, also if it is JSON. Consumers that expect the schema will fail.");
  };
  if (newest.value && !wanted.tombstone)
    warn("value", *newest.value);
  if (newest.key && wanted.key)
    warn("key", *newest.key);
  if (!complete)
    plan.warnings.emplace_back("The console could not read the topic's records. It sends plain "
                               "text, on which consumers fail if they expect a schema.");
}

// A record whose answer is lost is not sent again, so that one click never stores two records.
client::outcome<> send_typed_record(const request& asked, const typed_record& wanted,
                                    change_plan& plan) {
  std::vector<client::record_header> headers;
  headers.reserve(wanted.headers.size());
  for (const std::string_view each : wanted.headers) {
    const auto end = each.find('=');
    headers.push_back({each.substr(0, end), as_bytes(each.substr(end + 1))});
  }
  client::outgoing_record record{.topic = wanted.topic,
                                 .value = as_bytes(wanted.value),
                                 .partition = wanted.partition,
                                 .headers = headers,
                                 .tombstone = wanted.tombstone};
  if (wanted.key)
    record.key = as_bytes(*wanted.key);
  client::delivery delivered;
  {
    client::producer sender{{.connection = asked.node, .on_unknown = client::on_unknown::report}};
    auto sent = sender.send(record, [&](const client::delivery& end) { delivered = end; });
    if (sent)
      sent = sender.close(asked.node.until);
    if (!sent)
      return sent;
  }
  plan.details["partition"] = delivered.partition;
  plan.details["record"] = delivered.number ? json(delivered.number->value) : json{};
  return {};
}

} // namespace

planned_change plan_record_sending(const request& asked, parameters& given) {
  const auto wanted = requested_record(given);
  if (const auto wrong = given.error())
    return *wrong;
  wire::topic_policy policy;
  const auto logs = client::admin{asked.node}.partitions(wanted.topic, policy);
  if (!logs)
    return tl::unexpected{logs.error()};
  const auto count = static_cast<std::uint32_t>(logs->size());
  if (wanted.partition && *wanted.partition >= count)
    return bad_request("topic '" + wanted.topic + "' has " +
                       client::show_count(count, "partition") + ", numbered from 0");
  auto partition = wanted.partition;
  if (!partition && wanted.key)
    partition = client::partition_of_key(as_bytes(*wanted.key), count);
  change_plan plan{.command = produce_command_of(wanted)};
  plan.description =
      (wanted.tombstone
           ? std::string{"Sends a tombstone"}
           : "Sends a record with a value of " + client::show_bytes(wanted.value.size())) +
      " to " + (partition ? "partition " + std::to_string(*partition) : "any partition") +
      " of topic '" + wanted.topic + "'.";
  if (asked.flag("dry_run"))
    warn_of_schemas(plan, asked, wanted);
  plan.warnings.emplace_back(
      "Consumers of the topic will process the record. It cannot be recalled.");
  if (wanted.key && !wanted.partition && count > 1)
    plan.warnings.emplace_back("The key chooses the partition as in Kafka's Java producer. By "
                               "default, librdkafka puts the same key into another partition.");
  if (wanted.tombstone && policy.compact.value_or(false))
    plan.warnings.emplace_back("Compaction deletes the values of this key for good.");
  if (!asked.may(cluster::rights::write_topic, wanted.topic))
    plan.refusal = client::refuse(errc::not_authorized,
                                  "no permission to produce to topic '" + wanted.topic + "'")
                       .value();
  plan.carry_out = [&asked, wanted](change_plan& made) {
    return send_typed_record(asked, wanted, made);
  };
  return plan;
}

} // namespace lance::actors::console
