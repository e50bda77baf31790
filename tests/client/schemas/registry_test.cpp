#include "client/schemas/registry.hpp"

#include <deque>

#include <catch2/catch.hpp>

using namespace lance;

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

  client::schemas::found_schema find(int id, bool guessed = false) {
    return client.find(std::to_string(id), client::deadline::at_ns(0), guessed);
  }
  /// Answers the oldest request, and returns its address.
  std::string answer(std::string body, long status = 200) {
    REQUIRE(!open.empty());
    const auto oldest = std::move(open.front());
    open.pop_front();
    oldest.second(runtime::http_result{status, std::move(body)});
    return oldest.first;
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
  CHECK(registry.answer(R"({"schema":"\"E\"","references":[{"subject":"a/b?","version":2},
    {"subject":"a/b?","version":2}]})") == "http://r/schemas/ids/7");
  CHECK(registry.answer(R"({"schema":"{\"type\":\"fixed\",\"name\":\"E\",\"size\":1}"})") ==
        "http://r/subjects/a%2fb%3f/versions/2?deleted=true");
  CHECK(registry.find(7).value()->format() == "avro");
  CHECK(registry.open.empty());
}

TEST_CASE("registry: an endless chain of references ends with an error") {
  scripted_registry registry;
  CHECK(!registry.find(1));
  for (int version = 0; version <= 200; ++version)
    registry.answer(R"({"schema":"1","references":[{"subject":"s","version":)" +
                    std::to_string(version) + "}]}");
  CHECK(registry.open.empty());
  CHECK(registry.find(1).error().sentence == "the schema has more than 200 references");
}

TEST_CASE("registry: keys that only look like ids cause few requests, and no failure") {
  scripted_registry registry;
  CHECK(!registry.find(1, true));
  registry.answer(R"({"schema":"\"int\""})");
  for (int id = 100; id < 120; ++id) {
    CHECK(!registry.find(id, true));
    registry.answer("{}", id == 119 ? 403 : 404);
  }
  for (int id = 100; id < 200; ++id)
    CHECK(registry.find(id, true).error().code == errc::bad_format);
  CHECK(registry.open.empty());
  CHECK(registry.find(1, true));
  CHECK(!registry.find(2));
  CHECK(registry.open.size() == 1);
}

TEST_CASE("registry: open requests and cached schemas are bounded") {
  scripted_registry registry;
  for (int id = 1; id <= 100; ++id)
    (void)registry.find(id);
  CHECK(registry.open.size() == 8);
  while (!registry.open.empty())
    registry.answer(R"({"schema":"\"int\""})");
  for (int id = 9; id <= 4097; ++id) {
    (void)registry.find(id);
    registry.answer(R"({"schema":"\"int\""})");
  }
  CHECK(registry.find(2));
  CHECK(!registry.find(1));
}
