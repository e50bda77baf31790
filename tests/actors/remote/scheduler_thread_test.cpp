#include "actors/remote/scheduler_thread.hpp"

#include <future>

#include <catch2/catch.hpp>

#include "runtime/http_connection.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tests/actors/remote/scripted_http.hpp"
#include "tests/runtime/made_tree.hpp"

namespace lance::actors::remote::remote_thread_test {

using Catch::Matchers::Contains;
using cluster::remote::request_class;
using cluster::remote::store_fault;

/// The scene has a client of a folder, or of a scripted S3 server.
struct store_scene {
  explicit store_scene(bool s3) : thread(open(s3)) {}

  std::unique_ptr<scheduler_thread> open(bool s3) {
    config::remote_section remote;
    files.file("/keys", "aws_access_key_id=A\naws_secret_access_key=hunter2");
    std::filesystem::create_directory(files.root() + "/bucket");
    remote.url = s3 ? "s3://b/p" : "file://" + files.root() + "/bucket";
    remote.endpoint = server.url;
    remote.allow_plaintext = true;
    remote.credentials_file = files.root() + "/keys";
    return scheduler_thread::open(remote).value();
  }
  cluster::remote::store_response ok(runtime::task<cluster::remote::store_outcome> request) const {
    auto outcome = thread->run(std::move(request));
    if (!outcome)
      FAIL(outcome.error().sentence);
    return *outcome;
  }
  /// Returns the sentence and the remedy.
  std::string fails(store_fault fault,
                    runtime::task<cluster::remote::store_outcome> request) const {
    const auto outcome = thread->run(std::move(request));
    REQUIRE_FALSE(outcome);
    INFO(outcome.error().sentence);
    CHECK(outcome.error().fault == fault);
    return outcome.error().sentence + "; " + outcome.error().remedy;
  }
  /// Returns the entries of all pages, with a bar behind each page.
  std::string pages(cluster::remote::list_query query) const {
    std::string text;
    do {
      const auto page = ok(bucket.list(query));
      for (const auto& each : page.objects)
        text += each.key + ' ';
      for (const auto& each : page.folders)
        text += each + ' ';
      text += '|';
      query.page = page.next_page;
    } while (!query.page.empty());
    return text;
  }
  /// Returns "head" of a file, and then "tail".
  cluster::remote::object_content head_and_tail() {
    auto content = cluster::remote::content_of(as_bytes("tail"));
    content.file = disk->open(files.file("/segment", "head+").root() + "/segment", {}).value();
    content.file_bytes = 4;
    content.md5 = runtime::md5::of(as_bytes("headtail"));
    return content;
  }

  runtime::testing::made_tree files;
  testing::scripted_http server;
  std::unique_ptr<storage::disk> disk = storage::make_posix_disk({});
  std::unique_ptr<scheduler_thread> thread;
  cluster::remote::bucket_client bucket = thread->client(request_class::load);
};

TEST_CASE("a folder stores objects as a bucket does") {
  store_scene scene{false};
  const auto& bucket = scene.bucket;
  auto content = scene.head_and_tail();
  const auto first = scene.ok(bucket.put_if("a/b/c", content, {.absent = true})).etag;
  CHECK(scene.ok(bucket.head("a/b/c")).etag == first);
  const auto range = scene.ok(bucket.get_range("a/b/c", 2, 4));
  CHECK(as_text(range.bytes) == "adta");
  CHECK(range.size == 8);
  scene.fails(store_fault::invalid_response, bucket.get_range("a/b/c", 5, 4));
  scene.fails(store_fault::invalid_response, bucket.get("a/b/c", 7));
  scene.fails(store_fault::precondition, bucket.put_if("a/b/c", content, {.absent = true}));
  scene.ok(bucket.put_if("a/b/c", content, {.etag = first}));
  scene.fails(store_fault::precondition, bucket.put_if("a/b/c", content, {.etag = first}));
  content.file_bytes = 5;
  scene.fails(store_fault::refused, bucket.put("a/b/c", content));
  content.file_bytes = 100;
  scene.fails(store_fault::local, bucket.put("a/b/c", content));
  CHECK(as_text(scene.ok(bucket.get("a/b/c", 8)).bytes) == "headtail");
  CHECK(std::filesystem::is_empty(scene.files.root() + "/bucket/.uploads"));

  for (const auto* key : {"a-", "a/b0", "a/c/d", "b"})
    scene.ok(bucket.put(key, {}));
  CHECK(scene.pages({.entries_max = 2}) == "a- a/b/c |a/b0 a/c/d |b |");
  CHECK(scene.pages({.prefix = "a/", .folders = true, .entries_max = 1}) == "a/b/ |a/b0 |a/c/ |");
  CHECK(scene.pages({.prefix = "a/b", .after = "a/b/c"}) == "a/b0 |");
  scene.ok(bucket.remove("a/b/c"));
  scene.ok(bucket.remove("a/b/c"));
  scene.fails(store_fault::missing, bucket.get("a/b/c", 8));
  CHECK(scene.pages({.prefix = "a/", .folders = true}) == "a/b0 a/c/ |");
  for (const auto* key : {"", "../keys", "/b"})
    scene.fails(store_fault::local, bucket.remove(key));

  std::filesystem::remove_all(scene.files.root() + "/bucket");
  scene.fails(store_fault::refused, bucket.get("b", 8));
  scene.fails(store_fault::refused, bucket.put("b", {}));
}

TEST_CASE("a response of S3 counts only if it is exactly what was asked for") {
  store_scene scene{true};
  const std::string etag = "ETag: \"e\"\r\n";
  scene.server.add(200, "", etag);
  CHECK(scene.ok(scene.bucket.put_if("k", scene.head_and_tail(), {.absent = true})).etag ==
        "\"e\"");
  CHECK_THAT(scene.server.request(0), Contains("PUT /b/p/k ") && Contains("if-none-match: *") &&
                                          Contains("content-md5: ") &&
                                          Contains("\r\n\r\nheadtail"));
  const auto range = [&](int status, const char* body, const std::string& headers) {
    scene.server.add(status, body, etag + headers);
    return scene.bucket.get_range("k", 2, 4);
  };
  CHECK(scene.ok(range(206, "adta", "Content-Range: bytes 2-5/8\r\n")).size == 8);
  CHECK_THAT(scene.fails(store_fault::invalid_response, range(200, "headtail", "")),
             Contains("ignores the range"));
  scene.fails(store_fault::invalid_response, range(200, "head", ""));
  scene.fails(store_fault::invalid_response, range(206, "head", "Content-Range: bytes 0-3/8\r\n"));
  scene.fails(store_fault::invalid_response, range(206, "ad", "Content-Range: bytes 2-5/8\r\n"));
  scene.fails(store_fault::invalid_response,
              range(206, "adtail", "Content-Range: bytes 2-5/8\r\n"));
  scene.fails(store_fault::unreachable,
              range(206, "ad", "Content-Range: bytes 2-5/8\r\nContent-Length: 4\r\n"));
  scene.server.add(200, "<html>Please log in</html>");
  scene.fails(store_fault::invalid_response, scene.bucket.put("k", {}));
}

TEST_CASE("a refusal of S3 has its kind, the store's words and a remedy") {
  store_scene scene{true};
  const auto get = [&](int status, const std::string& error, const std::string& headers = {}) {
    scene.server.add(status, "<Error>" + error + "</Error>", headers);
    return scene.bucket.get("k", 4);
  };
  scene.fails(store_fault::missing, get(404, "<Code>NoSuchKey</Code>"));
  scene.fails(store_fault::refused, get(404, ""));
  scene.fails(store_fault::refused, get(404, "<Code>NoSuchBucket</Code>"));
  scene.fails(store_fault::unreachable, get(503, "<Code>SlowDown</Code>"));
  CHECK_THAT(scene.fails(store_fault::refused, get(301, "", "x-amz-bucket-region: eu-1\r\n")),
             Contains("remote.region = \"eu-1\""));
  CHECK_THAT(
      scene.fails(store_fault::refused, get(403, "", "Date: Fri, 24 May 2013 00:00:00 GMT\r\n")),
      Contains("s ahead of that of the store") && Contains("synchronize"));
  const auto said =
      scene.fails(store_fault::refused, get(403, "<Code>C</Code><Message>hunter2\n\xc2\x9b" +
                                                     std::string(9000, 'x') + "</Message>"));
  CHECK(said.starts_with("GET k: the store answers 403 C: (secret) ??xxx"));
  CHECK(said.size() < 1000);
}

TEST_CASE("S3: If-Match is repeated without quotes only while the object has that ETag") {
  store_scene scene{true};
  const auto put = [&](const std::string& current_etag) {
    scene.server.add(412, "");
    scene.server.add(200, "", "ETag: \"" + current_etag + "\"\r\n");
    return scene.bucket.put_if("k", scene.head_and_tail(), {.etag = "\"e\""});
  };
  SECTION("the object has changed") {
    scene.fails(store_fault::precondition, put("other"));
    CHECK(scene.server.count() == 2);
  }
  SECTION("the store accepts the unquoted ETag") {
    auto request = put("e");
    scene.server.add(200, "", "ETag: new\r\n");
    const auto response = scene.ok(std::move(request));
    CHECK(response.etag == "new");
    CHECK_THAT(scene.server.request(0), Contains("if-match: \"e\"\r\n"));
    CHECK_THAT(scene.server.request(2), Contains("if-match: e\r\n") && Contains("headtail"));
  }
  SECTION("the store refuses both forms") {
    auto request = put("e");
    scene.server.add(GENERATE(400, 412), "");
    scene.fails(store_fault::precondition, std::move(request));
  }
}

TEST_CASE("S3: 501 is a failed condition only for a conditional PUT") {
  store_scene scene{true};
  const auto put = [&](const cluster::remote::put_condition& condition) {
    scene.server.add(501, "<Error><Code>NotImplemented</Code></Error>");
    return scene.bucket.put_if("k", {}, condition);
  };
  scene.fails(store_fault::precondition, put({.absent = true}));
  scene.fails(store_fault::precondition, put({.etag = "e"}));
  scene.fails(store_fault::refused, put({}));
}

TEST_CASE("S3: the remedy of a refused PUT names the size limit, the policy or the KMS key") {
  store_scene scene{true};
  const auto put = [&](int status, const std::string& code) {
    scene.server.add(status, "<Error><Code>" + code + "</Code></Error>");
    return scene.fails(store_fault::refused, scene.bucket.put("k", {}));
  };
  CHECK_THAT(put(413, ""), Contains("io.segment_bytes"));
  CHECK_THAT(put(403, "AccessDenied"), Contains("set remote.server_side_encryption"));
  CHECK_THAT(put(400, "KMS.DisabledException"), Contains("kms:GenerateDataKey"));
}

TEST_CASE("a request that gets no response ends at its stall time, or at its deadline") {
  testing::scripted_http server;
  runtime::http_exchange exchange{.url = server.url};
  const bool stalls = GENERATE(true, false);
  (stalls ? exchange.stall : exchange.deadline) = std::chrono::milliseconds{1};
  runtime::http_response response;
  const runtime::stop_flag stop{false};
  const auto sent = runtime::http_connection{}.perform(exchange, response, stop);
  REQUIRE_FALSE(sent);
  CHECK_THAT(sent.error().sentence, Contains(stalls ? "no answer for 0 s" : "ended within 0 s"));
}

runtime::task<> report_head(cluster::remote::bucket_client bucket, std::promise<bool>& succeeded) {
  const auto head = co_await bucket.head("k");
  succeeded.set_value(head.has_value());
}

runtime::task<> work_until_stopped(runtime::task_scheduler& loop, std::promise<void>& began,
                                   bool& returned) {
  const auto work = [&](const runtime::stop_flag& stop) {
    began.set_value();
    while (!stop)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    returned = true;
  };
  co_await loop.offload(runtime::work_class::upload, work);
}

TEST_CASE("uploads that hang delay neither a load nor the stop of the remote thread") {
  store_scene scene{true};
  auto& thread = *scene.thread;
  constexpr auto slots = requests_at_once(request_class::upload);
  std::array<std::promise<bool>, 2 * slots> uploads;
  std::promise<bool> load;
  std::promise<void> began;
  bool returned = false;
  runtime::task_group tasks{thread.scheduler()};
  for (auto& each : uploads)
    tasks.spawn(report_head(thread.client(request_class::upload), each));
  tasks.spawn(work_until_stopped(thread.scheduler(), began, returned));
  auto working = began.get_future();
  auto loaded = load.get_future();
  thread.start();
  working.get();
  scene.server.request(slots - 1);

  scene.server.add(200, "", "ETag: e\r\n");
  thread.post([&] { tasks.spawn(report_head(scene.bucket, load)); });
  CHECK(loaded.get());

  thread.stop();
  CHECK(tasks.size() >= uploads.size() + 1);
  tasks.clear();
  CHECK(returned);
  CHECK(scene.server.count() == slots + 1);
}

} // namespace lance::actors::remote::remote_thread_test
