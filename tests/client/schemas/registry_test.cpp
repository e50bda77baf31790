#include "client/schemas/registry.hpp"

#include <deque>

#include <catch2/catch.hpp>

using namespace lance;
using client::schemas::id_guess;

namespace {

/// The test answers each request itself, so no call of find() waits.
struct scripted_registry {
  struct transport final : runtime::http_client {
    explicit transport(scripted_registry& to) : owner(to) {}
    void get(runtime::http_call call, callback done) override {
      owner.open.emplace_back(call.url, std::move(done));
    }
    scripted_registry& owner;
  };

  client::schemas::found_schema find(int id, id_guess guess = id_guess::none,
                                     std::string subject = "t-value") {
    return client.find({.id = std::to_string(id), .subject = std::move(subject)},
                       client::deadline::at_ns(0), guess);
  }
  /// Answers the oldest request, and returns its address.
  std::string answer(std::string body, long status = 200) {
    REQUIRE(!open.empty());
    const auto oldest = std::move(open.front());
    open.pop_front();
    oldest.second(runtime::http_result{status, std::move(body)});
    return oldest.first;
  }
  /// Answers the oldest request with a schema, and the following one as a registry without
  /// contexts.
  std::string answer_schema(std::string body) {
    auto url = answer(std::move(body));
    REQUIRE(open.back().first == "http://r/contexts");
    const auto newest = std::move(open.back());
    open.pop_back();
    newest.second(runtime::http_result{404, ""});
    return url;
  }

  std::deque<std::pair<std::string, runtime::http_client::callback>> open;
  client::schemas::registry client{{.url = "http://r/", .guess_period = std::chrono::hours{1}},
                                   std::make_unique<transport>(*this)};
};

} // namespace

TEST_CASE("registry: a schema and its references are requested once") {
  scripted_registry registry;
  CHECK(registry.find(7).error().retriable);
  CHECK(!registry.find(7));
  CHECK(registry.answer_schema(R"({"schema":"\"E\"","references":[{"subject":"a/b?","version":2},
    {"subject":"a/b?","version":2}]})") == "http://r/schemas/ids/7?subject=t-value");
  CHECK(registry.answer(R"({"schema":"{\"type\":\"fixed\",\"name\":\"E\",\"size\":1}"})") ==
        "http://r/subjects/a%2fb%3f/versions/2?deleted=true");
  CHECK(registry.find(7).value().parsed->format() == "avro");
  CHECK(registry.open.empty());
}

TEST_CASE("registry: an endless chain of references ends with an error") {
  scripted_registry registry;
  CHECK(!registry.find(1));
  registry.answer_schema(R"({"schema":"1","references":[{"subject":"s","version":0}]})");
  for (int version = 1; version <= 200; ++version)
    registry.answer(R"({"schema":"1","references":[{"subject":"s","version":)" +
                    std::to_string(version) + "}]}");
  CHECK(registry.open.empty());
  CHECK(registry.find(1).error().sentence == "the schema has more than 200 references");
}

TEST_CASE("registry: payloads that only look like ids cause few requests, and no failure") {
  scripted_registry registry;
  const auto guess = GENERATE(id_guess::in_key, id_guess::in_value);
  CHECK(!registry.find(1, guess));
  registry.answer_schema(R"({"schema":"\"int\""})");
  for (int id = 100; id < 120; ++id) {
    CHECK(!registry.find(id, guess));
    registry.answer("{}", 404);
    CHECK(registry.answer("{}", id == 119 ? 403 : 404) ==
          "http://r/schemas/ids/" + std::to_string(id));
  }
  CHECK(registry.find(119, guess).error().code ==
        (guess == id_guess::in_key ? errc::bad_format : errc::not_authorized));
  for (int id = 120; id < 200; ++id)
    CHECK(registry.find(id, guess).error().code == errc::bad_format);
  CHECK(registry.open.empty());
  CHECK(registry.find(1, guess));
  CHECK(!registry.find(2));
  CHECK(!registry.find(3, guess, "other-value"));
  CHECK(registry.open.size() == 2);
}

TEST_CASE("registry: a schema is not used while its contexts cannot be listed for now") {
  scripted_registry registry;
  CHECK(!registry.find(1));
  registry.answer(R"({"schema":"\"int\""})");
  CHECK(registry.answer("", 503) == "http://r/contexts");
  CHECK(registry.find(1).error().retriable);
}

TEST_CASE("registry: too many contexts are not compared, and cause a warning") {
  scripted_registry registry;
  CHECK(!registry.find(1));
  registry.answer(R"({"schema":"\"int\""})");
  std::string contexts = R"([".")";
  for (int each = 0; each < 64; ++each)
    contexts += R"(,".c)" + std::to_string(each) + '"';
  registry.answer(contexts + "]");
  CHECK(registry.open.empty());
  CHECK_THAT(registry.find(1).value().warning, Catch::Contains("more than 64 contexts"));
}

TEST_CASE("registry: open requests and cached schemas are bounded") {
  scripted_registry registry;
  for (int id = 1; id <= 100; ++id)
    (void)registry.find(id);
  CHECK(registry.open.size() == 8);
  while (!registry.open.empty())
    registry.answer_schema(R"({"schema":"\"int\""})");
  for (int id = 9; id <= 4097; ++id) {
    (void)registry.find(id);
    registry.answer_schema(R"({"schema":"\"int\""})");
  }
  CHECK(registry.find(2));
  CHECK(!registry.find(1));
}
