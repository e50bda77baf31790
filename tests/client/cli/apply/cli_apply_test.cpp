// The tests cover the file of `lnc apply`, and the changes that follow from it.
#include <random>

#include <catch2/catch.hpp>

#include "client/cli/apply/apply_effects.hpp"
#include "client/cli/apply/apply_plan.hpp"

namespace lance::client::cli::apply_tests {

const std::string example = R"([[topics]]
name = "orders.v1"
partitions = 6.0
mode = "L2"
max_bytes = 1000001
settings = { cleanup.policy = "compact,delete", "retention.ms" = 6.048e+08 }
[[topics]]
name = "forever"
settings.retention.ms = 9223372036854775807
[[users]]
name = "shop"
[[acls]]
principal = "User:a \"b\"\u007f\n"
operations = ["Read", "DESCRIBE_CONFIGS"]
resource = "TransactionalId"
name = "grüße"
pattern = "prefixed"
host = "::1"
permission = "deny"
[[rules]]
identity = "token:shop"
rights = ["all", "create"]
topics = ['a\*', "b*"]
[[quotas]]
identity = "*"
fetch = "10 MB"
)";
const std::set<std::string> every_kind{"topics", "settings", "users", "acls", "rules", "quotas"};

manifest parsed(const std::string& text) {
  auto read = parse_manifest(text, "f");
  if (!read)
    FAIL(read.error().what);
  return std::move(*read);
}

std::string changes(const std::string& wanted, const std::string& current,
                    const std::set<std::string>& prune = {}) {
  const auto plan = plan_apply(parsed(wanted), parsed(current), prune, "token:root");
  if (!plan)
    return plan.error().what;
  std::string text;
  for (const auto& each : *plan) {
    text += "+~-"[static_cast<int>(each.action)] + each.name;
    for (const auto& detail : each.details)
      text += " " + detail;
    text += each.loss.empty() ? ";" : "!;";
  }
  return text;
}

std::string topic_with(const std::string& lines) {
  return "[[topics]]\nname = 't'\n" + lines + "\n";
}

TEST_CASE("apply: reads the spellings of Helm and Kafka") {
  const auto read = parsed("\xef\xbb\xbf" + example);
  CHECK(read.topics.at("orders.v1").policy ==
        wire::topic_policy{.partitions = 6,
                           .mode = ack_mode::l2,
                           .max_age_secs = 604'800,
                           .max_bytes = 1'000'001,
                           .settings = {{"cleanup.policy", "compact,delete"}}});
  CHECK(read.acls.rbegin()->first.operation == wire::acl_operation::describe_configs);
  CHECK(read.quotas.at("*").limits.fetch == 10'000'000U);
}

TEST_CASE("apply: names the line and the cause of each mistake") {
  const auto check = [](const std::string& text, const std::string& expected) {
    const auto read = parse_manifest(text, "f");
    CHECK((read ? "" : read.error().what.substr(0, expected.size())) == expected);
  };
  check("# YAML\ntopics:\n", "f:2: invalid TOML");
  check("\n[topics]\n", "f:2: begin each entry with [[topics]]");
  check("\n" + std::string(5'000, '.'), "f:2: keys and values are nested");
  check("[[topic]]", "f:1: unknown key 'topic'; did you mean topics?");
  check("\n[[topics]]", "f:2: the entry needs the key 'name'");
  check(topic_with("replica = 3\nmode = 1"),
        "f:3: unknown key 'replica'; did you mean replicas?\nf:4");
  check(topic_with("partitions = 1.5"), "f:3: partitions has to be a whole number from 1 to 1024");
  check(topic_with("max_age = 604800000"), "f:3: max_age has to be 0 or a duration with its unit");
  check(topic_with("max_age = '1d'\nsettings.retention.ms = 1"), "f:4: retention.ms repeats");
  check(topic_with("settings.cleanup.policy = 'x'"), "f:3: setting 'cleanup.policy': the value");
  check(topic_with("") + topic_with(""), "f:4: 't' is already in line 1");
  check("[[users]]\nname = 'a'\npassword = 'b'", "f:3: the file takes no passwords");
  check("[[acls]]\nresource = 'cluster'\noperations = 'any'\nprincipal = 'User:a'",
        "f:3: operations");
  check("[[acls]]\nresource = 'cluster'\noperations = 'all'\nprincipal = 'a'", "f:4: a principal");
  check("[[rules]]\nrights = 'all'\nidentity = 'a'\ntopics = '*'", "f:3: an identity is");
  check("[[quotas]]\nidentity = '*'", "f:2: a quota needs");
}

TEST_CASE("apply: a mutated file is refused with its name, or survives an export unchanged") {
  std::mt19937 random{1};
  int accepted = 0;
  for (int round = 0; round < 3'000; ++round) {
    auto text = example;
    for (int edits = round % 4; edits > 0; --edits) {
      const auto piece = example.substr(random() % example.size(), random() % 4);
      text.replace(random() % text.size(), random() % 4, piece);
    }
    CAPTURE(text);
    if (const auto read = parse_manifest(text, "f"); !read) {
      REQUIRE(read.error().what.starts_with("f:"));
    } else if (round == 0 || text != example) {
      REQUIRE(changes(manifest_text(*read), text, every_kind).empty());
      REQUIRE(changes(text, manifest_text(*read), every_kind).empty());
      ++accepted;
    }
  }
  CHECK(accepted > 50);
}

TEST_CASE("apply: deletes only the kinds that --prune names") {
  CHECK(changes("", example).empty());
  CHECK(changes("users = []", example, {"users", "quotas"}) == "-shop;-*;");
  CHECK(changes("", example, {"topics"}).starts_with("f: the file has no topics"));
  CHECK(changes("topics = []", example, {"topics"}) == "-forever!;-orders.v1!;");
  const auto current =
      topic_with("compact = true\nsettings = {cleanup.policy = 'compact', flush.ms = 1}");
  CHECK(changes(topic_with(""), current).empty());
  CHECK(changes(topic_with("compact = true"), current, {"settings"}) ==
        "~t settings.\"flush.ms\" = \"1\" -> default;");
}

TEST_CASE("apply: a value of the file becomes the topic's own, and other ones stay inherited") {
  auto current = parsed(topic_with("max_age = '7d'\nsettings.segment.ms = 5"));
  current.topics.at("t").inherited = {"retention.ms", "segment.ms"};
  const auto plan = [&](const char* lines) {
    return plan_apply(parsed(topic_with(lines)), current, {"settings"}, "token:root").value();
  };
  CHECK(plan("").empty());
  CHECK(plan("max_age = '7d'").at(0).policy == wire::topic_policy{.max_age_secs = 604'800});
}

TEST_CASE("apply: marks the changes of a topic that delete data") {
  const auto deletes = [](const char* wanted, const char* current) {
    return changes(topic_with(wanted), topic_with(current)).ends_with("!;");
  };
  CHECK(deletes("max_age = '1d'", "max_age = '2d'"));
  CHECK(deletes("max_bytes = '1GB'", "max_bytes = 0"));
  CHECK(deletes("replicas = 1", "replicas = 3"));
  CHECK(deletes("compact = true", ""));
  CHECK(deletes("settings.cleanup.policy = 'compact'", ""));
  CHECK(deletes("settings.cleanup.policy = ''", "settings.cleanup.policy = 'compact'"));
  CHECK_FALSE(deletes("max_age = 0\nreplicas = 3", "max_age = '2d'\nreplicas = 1"));
  CHECK_FALSE(deletes("compact = false\nsettings.cleanup.policy = 'compact'", ""));
  CHECK(changes(topic_with("partitions = 2"), topic_with("partitions = 3"))
            .starts_with("f:1: topic 't': the topic has 3 partitions"));
}

TEST_CASE("apply: the caller's rights and denials come before grants, and leave after them") {
  const std::string acls = R"(acls = [
    {principal = "User:a", operations = "read", resource = "topic", name = "t"},
    {principal = "User:b", operations = "read", resource = "topic", name = "t", permission = "deny"},
    {principal = "User:root", operations = "all", resource = "cluster"}])";
  CHECK(changes(acls, "") ==
        "+User:root all cluster kafka-cluster;+User:b read topic t --deny;+User:a read topic t;");
  CHECK(changes("acls = []", acls, {"acls"}) ==
        "-User:a read topic t;-User:b read topic t --deny;-User:root all cluster kafka-cluster;");
}

std::string warnings(const std::string& wanted, const std::string& current) {
  const auto file = parsed(wanted);
  const auto stored = parsed(current);
  const auto plan = plan_apply(file, stored, {}, "token:root");
  REQUIRE(plan);
  std::string text;
  for (const auto& each : warnings_of_run(file, stored, *plan, "token:root", {.replicas = 3}))
    text += each + "\n";
  return text;
}

struct acl_keys {
  std::string principal = "User:root";
  std::string name = "payroll";
  std::string more{};
  std::string resource = "topic";
  std::string operation = "read";

  [[nodiscard]] std::string entry(const std::string& permission) const {
    return "[[acls]]\nprincipal = '" + principal + "'\nname = '" + name + "'\nresource = '" +
           resource + "'\noperations = '" + operation + "'\npermission = '" + permission + "'\n" +
           more + "\n";
  }
};

TEST_CASE("apply: an ACL that can never match is refused as a new DENY, and else gets a warning") {
  const std::vector<acl_keys> all{{.principal = "token:shop"},
                                  {.principal = "user:shop"},
                                  {.principal = "User: shop"},
                                  {.principal = "User:shop "},
                                  {.principal = "User:shop*"},
                                  {.principal = "User:cert:"},
                                  {.principal = "User:CN=shop, O=Shop"},
                                  {.principal = "User:CN = shop"},
                                  {.principal = "Group:"},
                                  {.principal = "Group:*"},
                                  {.principal = "group:ops"},
                                  {.name = "payroll*"},
                                  {.name = "payroll "},
                                  {.name = "a,b"},
                                  {.name = "*", .more = "pattern = 'prefixed'"},
                                  {.more = "host = 'localhost'"},
                                  {.more = "host = '10.0.0.0/33'"},
                                  {.resource = "group", .operation = "create"}};
  for (const auto& keys : all) {
    const auto deny = keys.entry("deny");
    CAPTURE(deny);
    CHECK(changes(deny, "").starts_with("f:1: ACL "));
    CHECK(changes(deny, deny).empty());
    CHECK_THAT(warnings(deny, deny), Catch::Contains("can never match"));
    CHECK_THAT(warnings("", deny), Catch::Contains("the stored ACL"));
    CHECK_THAT(warnings(keys.entry("allow"), ""), Catch::Contains("can never match"));
    CHECK(warnings_of_file(parsed(deny)).size() == 1);
  }
}

TEST_CASE("apply: takes each DENY that can match, and warns of unknown users and odd names") {
  const std::vector<acl_keys> all{{.principal = "User:*"},
                                  {.principal = "User:ANONYMOUS"},
                                  {.principal = "User:token:root"},
                                  {.principal = "User:cert:spiffe://shop/a"},
                                  {.principal = "User:CN=Jane Doe,O=Müller\\, Inc."},
                                  {.principal = "User:CN=*.shop.example"},
                                  {.principal = "User:sso:ann@example.com"},
                                  {.principal = "Group:sso:/Data Team"},
                                  {.name = "*"},
                                  {.name = "0"},
                                  {.name = ".", .more = "pattern = 'prefixed'"},
                                  {.more = "host = '10.0.0.0/8'"},
                                  {.more = "host = '::1'"},
                                  {.name = "a b,c", .resource = "group"}};
  for (const auto& keys : all)
    CHECK(warnings(keys.entry("deny"), "") == "");
  const auto of_shop = acl_keys{.principal = "User:shop"}.entry("deny");
  CHECK_THAT(warnings(of_shop, ""), Catch::Contains("no user or token 'shop'"));
  CHECK(warnings(of_shop, "[[users]]\nname = 'shop'") == "");
  CHECK_THAT(warnings("[[quotas]]\nidentity = 'token:shpo client:a'\nfetch = 1", ""),
             Catch::Contains("no user or token 'shpo'"));
  const auto with_star = acl_keys{.name = "billing*", .resource = "group"}.entry("deny");
  CHECK_THAT(warnings(with_star, ""), Catch::Contains("letter by letter"));
}

TEST_CASE("apply: an entry gives the same topic whatever was there, or each run shows the rest") {
  const auto compact = topic_with("compact = true");
  const auto of_producer = topic_with("max_age = '7d'");
  CHECK(changes(compact, of_producer) ==
        "~t compact = default -> true settings.\"cleanup.policy\" = default -> \"compact\"!;");
  CHECK(warnings(compact, of_producer) == "");
  CHECK(warnings(compact, "") == "");

  const auto both = topic_with("compact = true\nmax_age = '7d'\n"
                               "settings.cleanup.policy = 'compact,delete'");
  CHECK(changes(compact, both).empty());
  CHECK_THAT(warnings(compact, both), Catch::Contains("leaves out: max_age = \"7d\""));

  const auto limited = topic_with("compact = true\nmax_age = '7d'");
  CHECK(warnings(limited, both) == "");
  CHECK(warnings(limited, "") == "");
  CHECK_THAT(warnings(limited, limited + "settings.cleanup.policy = 'compact'"),
             Catch::Contains("no effect"));

  CHECK_THAT(warnings(topic_with(""), topic_with("partitions = 4\nreplicas = 1")),
             Catch::Contains("leaves out: partitions = 4, replicas = 1"));
  CHECK_THAT(warnings(topic_with("settings.segment.ms = 5"), ""),
             Catch::Contains("segment.ms has no effect: the topic is not compacted"));
}

TEST_CASE("apply: the end of tiering is a deletion, and a shorter local retention is none") {
  const auto tiered = topic_with("settings.remote.storage.enable = true");
  CHECK_THAT(changes(topic_with("settings.remote.storage.enable = false"), tiered),
             Catch::EndsWith("!;"));
  CHECK_THAT(changes(topic_with(""), tiered, {"settings"}), Catch::EndsWith("!;"));
  CHECK_THAT(changes(tiered + "settings.local.retention.ms = 5", tiered), Catch::EndsWith("\";"));
  CHECK_THAT(warnings(topic_with("settings.local.retention.ms = 5"), ""),
             Catch::Contains("no effect: remote.storage.enable is not true"));
}

TEST_CASE("apply: an incomplete export prunes nothing of the kinds that it names") {
  auto exported = parsed(topic_with(""));
  exported.incomplete = {"quotas", "topics"};
  const auto file = manifest_text(exported);
  const auto more =
      topic_with("") + "[[topics]]\nname = 'u'\n[[quotas]]\nidentity = '*'\nfetch = 1";
  CHECK_THAT(changes(file, more, {"topics"}), Catch::Contains("did not see all topics"));
  CHECK_THAT(changes(file, more, {"quotas"}), Catch::Contains("did not see all quotas"));
  CHECK(changes(file, topic_with("") + "[[users]]\nname = 'a'", every_kind) == "-a;");
}

} // namespace lance::client::cli::apply_tests
