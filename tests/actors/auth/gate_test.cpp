#include "actors/auth/gate.hpp"

#include <algorithm>
#include <array>
#include <map>

#include <catch2/catch.hpp>

#include "wire/control_json.hpp"
#include "wire/group_commands.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {
namespace {

using wire::command;

std::vector<std::byte> bytes_of(std::string_view text) {
  const auto view = as_bytes(text);
  return {view.begin(), view.end()};
}

std::vector<std::byte> id_and_zeros(std::uint32_t id) {
  std::vector<std::byte> payload(32);
  store_le(payload.data(), id);
  return payload;
}

// A payload for each command that is about topic 7, "orders".
std::vector<std::byte> payload_of(command code) {
  switch (code) {
  case command::create_topic:
    return bytes_of("orders");
  case command::create_topic_with_retention: {
    std::vector<std::byte> payload(2);
    store_le(payload.data(), std::uint16_t{6});
    const auto name = bytes_of("orders");
    payload.insert(payload.end(), name.begin(), name.end());
    payload.resize(payload.size() + 16);
    return payload;
  }
  case command::create_topic_x:
    return bytes_of(R"({"name":"orders"})");
  case command::set_topic:
    return bytes_of(R"({"name":"orders","max_bytes":1})");
  case command::create_tee:
    return bytes_of(R"({"topic":"orders","to":"tcp://sink:1"})");
  case command::change_tee:
    return bytes_of(R"({"topic":"orders","id":1,"paused":true})");
  case command::delete_tee:
    return bytes_of(R"({"topic":"orders","id":1})");
  case command::describe_topic:
  case command::unfence_topic:
    return bytes_of(R"({"name":"orders"})");
  case command::join_group:
  case command::heartbeat_group:
  case command::commit_group:
  case command::leave_group:
  case command::describe_group:
  case command::set_group_offsets:
  case command::delete_group:
  case command::remove_group_member:
  case command::commit_group_positions:
  case command::get_group_positions:
  case command::delete_group_positions:
  case command::get_group_config:
  case command::set_group_config:
  case command::classic_group:
  case command::commit_classic_group:
  case command::transaction_request:
  case command::commit_in_transaction:
  case command::describe_transaction:
  case command::abort_transaction:
  case command::set_group_positions: // of a group that is called like the topic
    return wire::encode_group_name("orders");
  default:
    return id_and_zeros(7);
  }
}

enum class needs {
  nothing,
  knowing,
  any,
  produce,
  consume,
  group,
  admin,
  admin_of_all,
  admin_and_consume,
  being_a_node
};

// Every command a client may send, and what it takes. A new one must get its row here.
const std::map<command, needs> table{
    {command::authenticate, needs::nothing},
    {command::create_topic, needs::admin},
    {command::delete_topic, needs::admin},
    {command::list_topics, needs::knowing},
    {command::get_topic, needs::any},
    {command::set_retention, needs::admin},
    {command::create_topic_with_retention, needs::admin},
    {command::get_cluster_status, needs::knowing},
    {command::fetch, needs::consume},
    {command::subscribe, needs::consume},
    {command::unsubscribe, needs::consume},
    {command::commit_offset, needs::consume},
    {command::hello, needs::knowing},
    {command::create_topic_x, needs::admin},
    {command::describe_topic, needs::any},
    {command::set_topic, needs::admin},
    {command::unfence_topic, needs::admin},
    {command::transfer_leadership, needs::admin_of_all},
    {command::drain_node, needs::admin_of_all},
    {command::add_node, needs::admin_of_all},
    {command::remove_node, needs::admin_of_all},
    {command::move_replicas, needs::admin_of_all},
    {command::set_throttles, needs::admin_of_all},
    {command::change_bucket, needs::admin_of_all},
    {command::describe_access, needs::admin_of_all},
    {command::change_access, needs::admin_of_all},
    {command::finish_upgrade, needs::admin_of_all},
    {command::report_logs, needs::being_a_node},
    {command::describe_cluster, needs::knowing},
    {command::create_tee, needs::admin_and_consume},
    {command::list_tees, needs::knowing},
    {command::change_tee, needs::admin},
    {command::delete_tee, needs::admin},
    {command::report_tee, needs::being_a_node},
    {command::change_mirror, needs::admin_of_all},
    {command::describe_mirrors, needs::knowing},
    {command::ask_mirror, needs::knowing},
    {command::report_mirror, needs::being_a_node},
    {command::update_mirror, needs::being_a_node},
    {command::mirror_groups, needs::being_a_node},
    {command::offset_lookup, needs::any},
    {command::delete_records, needs::admin},
    {command::fetch_batches, needs::consume},
    {command::fetch_partitions, needs::consume},
    {command::end_fetch, needs::being_a_node},
    {command::register_producer, needs::knowing},
    {command::join_group, needs::group},
    {command::heartbeat_group, needs::group},
    {command::commit_group, needs::group},
    {command::leave_group, needs::group},
    {command::list_groups, needs::knowing},
    {command::describe_group, needs::any},
    {command::set_group_offsets, needs::admin},
    {command::delete_group, needs::admin},
    {command::remove_group_member, needs::admin},
    {command::commit_group_positions, needs::group},
    {command::set_group_positions, needs::admin},
    {command::get_group_positions, needs::any},
    {command::classic_group, needs::group},
    {command::commit_classic_group, needs::group},
    {command::delete_group_positions, needs::admin},
    {command::get_group_config, needs::any},
    {command::set_group_config, needs::admin},
    {command::describe_storage, needs::knowing},
    {command::get_node_reports, needs::knowing},
    {command::transaction_request, needs::group},
    {command::join_transaction, needs::being_a_node},
    {command::commit_in_transaction, needs::group},
    {command::settle_offsets, needs::being_a_node},
    {command::mirror_log, needs::being_a_node},
    {command::import_transaction, needs::being_a_node},
    {command::list_transactions, needs::knowing},
    {command::abort_transaction, needs::group},
    {command::describe_transaction, needs::any},
    {command::describe_producers, needs::consume},
};
// Those that only servers send.
const std::array replies{command::authenticate_response,
                         command::fetch_response,
                         command::catching_up,
                         command::subscribe_ack,
                         command::commit_ack,
                         command::offset_reply,
                         command::batches_reply,
                         command::partitions_reply,
                         command::producer_registered,
                         command::topic_response,
                         command::cluster_status_response,
                         command::error_response,
                         command::group_status,
                         command::group_reply,
                         command::node_reports,
                         command::transaction_reply};

access_book book_of(std::string_view rules) {
  access_book book;
  book.enabled = true;
  std::size_t line = 0;
  std::string why;
  auto parsed = cluster::access_rules::parse(rules, line, why);
  REQUIRE(parsed);
  book.rules = std::move(*parsed);
  return book;
}

struct fixture {
  fixture() { names.add(topic_id{7}, "orders"); }
  permission ask(const access_book& book, const caller& who, command code) {
    checked_right topic;
    return judge_request(book, who, code, payload_of(code), names, topic);
  }
  topic_names names;
  caller stranger;
  caller known{{"token:a"}};
};

} // namespace

TEST_CASE_METHOD(fixture, "every command a client may send has its row") {
  for (int code = 0; code < 256; ++code) {
    const auto which = static_cast<command>(code);
    const bool named = wire::name_of(which) != "unknown";
    const bool reply = std::find(replies.begin(), replies.end(), which) != replies.end();
    INFO(wire::name_of(which) << " " << code);
    CHECK(named == (reply || table.contains(which)));
    CHECK(table.contains(which) == (find_operation(which) != nullptr));
  }
}

TEST_CASE_METHOD(fixture, "each command, asked by each kind of caller") {
  const std::map<needs, std::string_view> giving{{needs::produce, "token:a produce orders\n"},
                                                 {needs::consume, "token:a consume orders\n"},
                                                 {needs::group, "token:a group orders\n"},
                                                 {needs::admin, "token:a admin orders\n"}};
  for (const auto& [code, needed] : table) {
    INFO(wire::name_of(code));
    if (needed == needs::being_a_node)
      continue;
    // Switched off: everybody may do everything.
    CHECK(ask(access_book{}, stranger, code) == permission::allowed);
    // On, without rules: it is enough to be known.
    access_book open;
    open.enabled = true;
    CHECK(ask(open, known, code) == permission::allowed);
    CHECK(ask(open, stranger, code) ==
          (needed == needs::nothing ? permission::allowed : permission::not_authenticated));
    // With rules: nothing without one,
    const auto none = book_of("token:b all *\n");
    const bool on_topic = needed == needs::any || needed == needs::consume ||
                          needed == needs::admin || needed == needs::produce ||
                          needed == needs::group || needed == needs::admin_of_all ||
                          needed == needs::admin_and_consume;
    CHECK(ask(none, known, code) == (on_topic ? permission::not_authorized : permission::allowed));
    CHECK(ask(none, stranger, code) ==
          (needed == needs::nothing ? permission::allowed : permission::not_authenticated));
    // and only what the right one gives.
    for (const auto& [given, rules] : giving) {
      INFO(rules);
      const bool enough = !on_topic || needed == needs::any || needed == given;
      CHECK(ask(book_of(rules), known, code) ==
            (enough ? permission::allowed : permission::not_authorized));
    }
    // A right on another topic is none.
    CHECK(ask(book_of("token:a all other\n"), known, code) ==
          (on_topic ? permission::not_authorized : permission::allowed));
    // Reading is free where only writers are asked. A group's position is not the reader's own.
    auto writers = book_of("token:b all *\n");
    writers.write_only = true;
    const bool writes = needed == needs::admin || needed == needs::admin_of_all ||
                        needed == needs::admin_and_consume || needed == needs::group ||
                        code == command::commit_offset;
    CHECK(ask(writers, stranger, code) ==
          (writes ? permission::not_authenticated : permission::allowed));
  }
}

TEST_CASE_METHOD(fixture, "the permission to create a topic does not allow changes to it") {
  const auto book = book_of("token:a create orders\n");
  for (const auto code : {command::create_topic, command::create_topic_with_retention,
                          command::create_topic_x, command::describe_topic})
    CHECK(ask(book, known, code) == permission::allowed);
  for (const auto code : {command::set_topic, command::delete_topic, command::fetch})
    CHECK(ask(book, known, code) == permission::not_authorized);
}

TEST_CASE_METHOD(fixture, "the permission to describe a group is enough for Kafka's tools") {
  const auto book = book_of("token:a describe readers\n");
  const auto ask_for = [&](std::uint16_t kafkas_key) {
    checked_right topic;
    return judge_request(book, known, command::classic_group,
                         encode(wire::classic_group_request{"readers", kafkas_key}), names, topic);
  };
  CHECK(ask_for(15) == permission::allowed);        // DescribeGroups
  CHECK(ask_for(69) == permission::allowed);        // ConsumerGroupDescribe
  CHECK(ask_for(11) == permission::not_authorized); // JoinGroup
}

TEST_CASE_METHOD(fixture, "what is no operation is refused, whoever asks") {
  const auto none = static_cast<command>(0x7e);
  for (const auto code : {none, command::fetch_response, command::error_response}) {
    CHECK(ask(access_book{}, stranger, code) == permission::no_operation);
    CHECK(ask(book_of("token:a all *\n"), known, code) == permission::no_operation);
    CHECK(ask(book_of("token:a all *\n"), stranger, code) == permission::not_authenticated);
  }
}

TEST_CASE_METHOD(fixture, "anonymous clients have the rights of their own rules") {
  const auto ask_as = [&](std::string_view rules, const caller& who, command code) {
    auto book = book_of(rules);
    return ask(joined(std::move(book), {}), who, code);
  };
  // `*` is all that are authenticated: no rule lets others in by accident.
  CHECK(ask_as("* all *\n", stranger, command::fetch) == permission::not_authenticated);
  CHECK(ask_as("* all *\n", stranger, command::list_topics) == permission::not_authenticated);
  const auto* reads = "anonymous consume orders\ntoken:a produce orders\n";
  CHECK(ask_as(reads, stranger, command::fetch) == permission::allowed);
  CHECK(ask_as(reads, stranger, command::list_topics) == permission::allowed);
  CHECK(ask_as(reads, stranger, command::delete_topic) == permission::not_authenticated);
  CHECK(ask_as(reads, stranger, command::report_logs) == permission::not_authenticated);
  CHECK(ask_as(reads, known, command::fetch) == permission::not_authorized);
  const auto book = joined(book_of("anonymous produce orders\n"), {});
  CHECK(judge_ingest(book, stranger, 7, names) == permission::allowed);
  CHECK(judge_ingest(book, stranger, 8, names) == permission::not_authenticated);
  CHECK(judge_ingest(joined(book_of("* all *\n"), {}), stranger, 7, names) ==
        permission::not_authenticated);
}

TEST_CASE_METHOD(fixture, "until the cluster's rules are known clients are told to try again") {
  access_source source;
  access_book files;
  files.enabled = true;
  source.replace(files);
  source.keep(std::nullopt); // a node of a cluster has just started
  const auto early = source.current();
  for (const auto& [code, needed] : table) {
    INFO(wire::name_of(code));
    if (needed == needs::being_a_node)
      continue;
    const bool begins = needed == needs::nothing || code == command::hello;
    const bool names_nothing =
        code == command::register_producer || code == command::get_cluster_status;
    CHECK(ask(*early, stranger, code) == (begins ? permission::allowed : permission::not_yet));
    CHECK(ask(*early, known, code) ==
          (begins || names_nothing ? permission::allowed : permission::not_yet));
    CHECK(ask(*early, caller{{"this node"}, true}, code) == permission::allowed);
  }
  CHECK(judge_ingest(*early, known, 7, names) == permission::not_yet);
  CHECK(judge_ingest(*early, stranger, 7, names) == permission::not_yet); // a rule may let it in
  CHECK(judge_ingest(*early, caller{{"this node"}, true}, 7, names) == permission::allowed);

  source.keep(cluster::security{}); // a new cluster: it has none
  CHECK(ask(*source.current(), known, command::delete_topic) == permission::allowed);
  CHECK(judge_ingest(*source.current(), known, 7, names) == permission::allowed);

  source.replace({}); // without authentication there is nothing to wait for
  source.keep(std::nullopt);
  CHECK(ask(*source.current(), stranger, command::delete_topic) == permission::allowed);
  CHECK(judge_ingest(*source.current(), stranger, 7, names) == permission::allowed);
}

TEST_CASE("who asks for a tee is told to the node that answers") {
  auto book = book_of("token:a all *\n");
  CHECK(goes_by_caller(book, command::list_topics));
  book.write_only = true; // reading is free, the operator's token for a target is not
  CHECK_FALSE(goes_by_caller(book, command::list_topics));
  CHECK(goes_by_caller(book, command::create_tee));
  CHECK(goes_by_caller(book, command::change_tee));
  CHECK(goes_by_caller(book, command::ask_mirror));
  CHECK(goes_by_caller(book, command::set_topic)); // whose new partitions a tee's target gets, too
  CHECK(goes_by_caller(book, command::change_access));
  CHECK(goes_by_caller(book, command::describe_access));
  book.enabled = book.write_only = false; // the cluster keeps its rules all the same
  for (const auto& [code, needed] : table)
    CHECK_FALSE(goes_by_caller(book, code));
}

TEST_CASE("a change may not take administration from its author") {
  const auto with_token = [](access_book book, const char* name) {
    REQUIRE(book.tokens.add({name, runtime::hash_secret(as_bytes(name)), 1, 0}));
    return joined(std::move(book), {});
  };
  access_book open;
  open.enabled = true;
  const caller author{{"token:a"}};
  const auto has = with_token(open, "a");
  const auto other = with_token(open, "b");
  CHECK(loses_administration(has, other, author, 1)); // its token is revoked
  CHECK_FALSE(loses_administration(has, with_token(has, "b"), author, 1));
  // The first token of a cluster: the caller's own is in the file of another node.
  CHECK_FALSE(loses_administration(open, other, author, 1));
  // The first rule holds on all nodes, whichever has the token.
  const auto ruled = [](const access_book& before, std::string_view rules) {
    auto book = book_of(rules);
    book.tokens = before.tokens;
    return joined(std::move(book), {});
  };
  for (const auto& before : {has, open}) {
    CHECK(loses_administration(before, ruled(before, "token:b all *\n"), author, 1));
    CHECK_FALSE(loses_administration(before, ruled(before, "token:a admin *\n"), author, 1));
  }
  // A node's own rules may give more than those that are known here.
  CHECK_FALSE(
      loses_administration(book_of("token:b all *\n"), book_of("token:c all *\n"), author, 1));
}

TEST_CASE("answers name what the caller has a right to") {
  access_source source;
  const caller who{{"token:a"}};
  CHECK(visible_names{&source, &who}.has("secret")); // there are no rules
  source.replace(book_of("token:a consume orders\n"));
  CHECK(visible_names{&source, &who}.has("orders"));
  CHECK_FALSE(visible_names{&source, &who}.has("secret"));
  CHECK_FALSE(visible_names{&source, &who}.has(""));
  CHECK(visible_names{&source, &who}.has_transaction("orders"));
  CHECK_FALSE(visible_names{&source, &who}.has_transaction("secret"));
  CHECK(visible_names{&source, nullptr}.has("secret"));
  auto off = book_of("token:a consume orders\n");
  off.enabled = false;
  source.replace(off);
  CHECK(visible_names{&source, &who}.has("secret"));
}

TEST_CASE_METHOD(fixture, "a topic's rules hold for all its partitions") {
  const log_id log{0x8000'0005};
  const auto book = book_of("token:a produce,consume orders\n");
  const auto payload = wire::encode(wire::fetch_request{log, {}, 1});
  checked_right topic;
  const auto read = [&] {
    return judge_request(book, known, command::fetch, payload, names, topic);
  };
  CHECK(judge_ingest(book, known, log.value, names) == permission::not_authorized);
  CHECK(read() == permission::not_authorized);
  names.add_log(log, topic_id{7});
  CHECK(judge_ingest(book, known, log.value, names) == permission::allowed);
  CHECK(read() == permission::allowed);
  CHECK(topic.name == "orders");
  CHECK(names.topic_of(log.value) == 7); // which is what quotas count by
  CHECK(names.topic_of(7) == 7);
  names.remove_log(log);
  CHECK(read() == permission::not_authorized);
}

TEST_CASE("logs with neighbouring ids keep their own topics") {
  constexpr std::uint32_t first = 0x8000'0005;
  topic_names names;
  for (std::uint32_t i = 0; i < 100; ++i)
    names.add_log(log_id{first + i}, topic_id{i % 3});
  for (std::uint32_t i = 10; i < 80; ++i)
    names.remove_log(log_id{first + i});
  for (std::uint32_t i = 0; i < 200; ++i)
    CHECK(names.topic_of(first + i) == (i < 10 || (i >= 80 && i < 100) ? i % 3 : first + i));
  CHECK(names.topic_of(first - 1) == first - 1);
}

TEST_CASE("a number that is higher than all before may be new") {
  topic_names names;
  CHECK(names.may_be_new(1));
  names.add(topic_id{7}, "orders");
  names.add_log(log_id{0x8000'0005}, topic_id{7});
  CHECK_FALSE(names.may_be_new(6));
  CHECK(names.may_be_new(8));
  CHECK_FALSE(names.may_be_new(0x8000'0005));
  CHECK(names.may_be_new(0x8000'0006));
  CHECK_FALSE(names.may_be_new(0xffff'ffff)); // the broker's own: never a client's
  names.remove(topic_id{7});
  CHECK_FALSE(names.may_be_new(7));
}

TEST_CASE_METHOD(fixture, "a cluster is changed by who administers all topics") {
  for (const auto& [code, needed] : table) {
    if (needed != needs::admin_of_all)
      continue;
    INFO(wire::name_of(code));
    CHECK(ask(book_of("token:a admin *\n"), known, code) == permission::allowed);
    CHECK(ask(book_of("token:a produce,consume,group *\n"), known, code) ==
          permission::not_authorized);
    CHECK(ask(book_of("token:a admin orders,o*,*s\n"), known, code) == permission::not_authorized);
    // What it names is not asked for: a payload that nobody can read is judged as well.
    checked_right topic;
    CHECK(judge_request(book_of("token:a admin orders\n"), known, code, {}, names, topic) ==
          permission::not_authorized);
    CHECK(topic.name == "*");
    // A group may be called so.
    CHECK(ask(book_of("token:a admin \\*\n"), known, code) == permission::not_authorized);
  }
}

TEST_CASE_METHOD(fixture, "what nodes tell each other is taken from no client") {
  access_book open;
  open.enabled = true;
  auto writers = open;
  writers.write_only = true;
  for (const auto& book : {access_book{}, open, writers, book_of("token:a all *\n")})
    for (const auto& who : {stranger, known})
      for (const auto code : {command::report_logs, command::report_tee, command::end_fetch,
                              command::join_transaction, command::settle_offsets})
        CHECK(ask(book, who, code) == (book.enabled && !who.known() ? permission::not_authenticated
                                                                    : permission::not_authorized));
}

TEST_CASE_METHOD(fixture, "a transaction needs rights on its id and on all that it adds") {
  const auto book = book_of("token:a group shop,readers\ntoken:a produce orders\n");
  names.add(topic_id{8}, "secret");
  checked_right checked;
  const auto adds = [&](const char* id, std::uint32_t log, const char* group) {
    const wire::transaction_request request{.id = id,
                                            .step = wire::transaction_step::add,
                                            .partitions = {log_id{log}},
                                            .groups = {group}};
    return judge_request(book, known, command::transaction_request, wire::to_bytes(request), names,
                         checked);
  };
  CHECK(adds("shop", 7, "readers") == permission::allowed);
  CHECK(adds("bank", 7, "readers") == permission::not_authorized);
  CHECK(adds("shop", 8, "readers") == permission::not_authorized);
  CHECK(adds("shop", 9, "readers") == permission::not_yet);
  CHECK(adds("shop", 7, "auditors") == permission::not_authorized);

  const auto commits = [&](const char* id, const char* group) {
    const wire::commit_in_transaction_request request{
        {.group = group, .offsets = {{.at = {topic_id{7}, 0}}}}, id, 512, 0};
    return judge_request(book, known, command::commit_in_transaction, encode(request), names,
                         checked);
  };
  CHECK(commits("shop", "readers") == permission::allowed);
  CHECK(commits("shop", "auditors") == permission::not_authorized);
  CHECK(commits("bank", "readers") == permission::not_authorized);
  CHECK(checked.right == cluster::rights::write_transaction);
}

TEST_CASE_METHOD(fixture, "a tee to another topic takes the right to write there") {
  const auto ask_tee = [&](std::string_view rules) {
    checked_right topic;
    return judge_request(book_of(rules), known, command::create_tee,
                         bytes_of(R"({"topic":"orders","to":"audit"})"), names, topic);
  };
  CHECK(ask_tee("token:a admin,consume orders\n") == permission::not_authorized);
  CHECK(ask_tee("token:a admin,consume orders\ntoken:a produce audit\n") == permission::allowed);
  CHECK(ask_tee("token:a produce audit\n") == permission::not_authorized);
}

TEST_CASE_METHOD(fixture, "a tee takes the right to read what it copies") {
  const auto ask_about = [&](command code, std::string_view payload, std::string_view rules) {
    checked_right topic;
    return judge_request(book_of(rules), known, code, bytes_of(payload), names, topic);
  };
  constexpr std::string_view create = R"({"topic":"orders","to":"http://a.example/"})";
  CHECK(ask_about(command::create_tee, create, "token:a admin orders\n") ==
        permission::not_authorized);
  CHECK(ask_about(command::create_tee, create, "token:a consume orders\n") ==
        permission::not_authorized);
  CHECK(ask_about(command::create_tee, create, "token:a admin,consume orders\n") ==
        permission::allowed);
  // Everything once more is a new copy; a pause is none.
  constexpr std::string_view rewind = R"({"topic":"orders","id":1,"offset":0})";
  CHECK(ask_about(command::change_tee, rewind, "token:a admin orders\n") ==
        permission::not_authorized);
  CHECK(ask_about(command::change_tee, rewind, "token:a admin,consume orders\n") ==
        permission::allowed);
  CHECK(ask_about(command::change_tee, R"({"topic":"orders","id":1,"paused":true})",
                  "token:a admin orders\n") == permission::allowed);
}

TEST_CASE_METHOD(fixture, "the node itself may do everything") {
  const caller node{{"this node"}, true};
  for (const auto& [code, needed] : table)
    CHECK(ask(book_of("token:b all *\n"), node, code) == permission::allowed);
  CHECK(judge_ingest(book_of("token:b all *\n"), node, 7, names) == permission::allowed);
}

TEST_CASE_METHOD(fixture, "appending takes the right to produce, and writers are always asked") {
  const auto ask_ingest = [&](const access_book& book, const caller& who, std::uint32_t topic = 7) {
    return judge_ingest(book, who, topic, names);
  };
  CHECK(ask_ingest({}, stranger) == permission::allowed);
  access_book open;
  open.enabled = true;
  CHECK(ask_ingest(open, stranger) == permission::not_authenticated);
  CHECK(ask_ingest(open, known) == permission::allowed);
  open.write_only = true;
  CHECK(ask_ingest(open, stranger) == permission::not_authenticated);
  CHECK(ask_ingest(book_of("token:a produce orders\n"), known) == permission::allowed);
  CHECK(ask_ingest(book_of("token:a consume,admin,group *\n"), known) ==
        permission::not_authorized);
  CHECK(ask_ingest(book_of("token:a produce *\n"), known, 8) ==
        permission::not_authorized); // unknown
  CHECK(ask_ingest(book_of("token:a produce orders\n"), known, 0) == permission::not_authorized);
  names.remove(topic_id{7});
  CHECK(ask_ingest(book_of("token:a produce *\n"), known) == permission::not_authorized);
}

TEST_CASE_METHOD(fixture, "the topic a request is about is named, by name or by id") {
  access_book open;
  open.enabled = true;
  checked_right topic;
  for (const auto& [code, needed] : table)
    if (needed == needs::any || needed == needs::consume || needed == needs::admin) {
      CHECK(judge_request(open, known, code, payload_of(code), names, topic) ==
            permission::allowed);
      CHECK(topic.name == "orders");
    }
  CHECK(judge_request(open, known, command::describe_topic, bytes_of(R"({"id":7})"), names,
                      topic) == permission::allowed);
  CHECK(topic.name == "orders");
  // What cannot be read is let through to be refused there; it can do nothing.
  const auto rules = book_of("token:b all *\n");
  CHECK(judge_request(rules, known, command::set_topic, bytes_of("{"), names, topic) ==
        permission::allowed);
  CHECK(judge_request(rules, known, command::fetch, bytes_of("abc"), names, topic) ==
        permission::allowed);
}

} // namespace lance::actors
