#include "actors/metadata/mirror_news.hpp"

#include <catch2/catch.hpp>

using namespace lance;

TEST_CASE("mirror news: a view is urgent for a new topic, and absent without mirrors") {
  actors::journal_contents tables{cluster::metadata{}, cluster::consumer_offsets{}};
  actors::mirror_news news{tables};
  const auto is_urgent = [&](const std::vector<std::byte>& entry) {
    return news.applied(actors::apply_entry(tables, entry).value());
  };
  news.tables_replaced();
  CHECK_FALSE(news.next_view(false).has_value());

  const wire::mirror_topic row{
      .name = "orders", .link = "old", .revision = 1, .uuid = "AAAAAAAAAAAAAAAAAAAAAQ"};
  CHECK_FALSE(is_urgent(encode(cluster::mirror::mirror_topic_kept{row})));
  CHECK_FALSE(is_urgent(cluster::encode(tables.topics.plan_create({"other"}, 1).value())));
  CHECK(is_urgent(cluster::encode(tables.topics.plan_create({"orders"}, 1).value())));
  const auto id = tables.topics.find("orders")->id;
  const auto seen = news.next_view(false).value();
  CHECK_FALSE(seen.was_current);
  CHECK(seen.view->find(cluster::log_of(id)).row == seen.view->row_of(id));
  CHECK((seen.view->topic_of(seen.view->uuid_of(id).value()) == id));

  CHECK(news.next_view(true).value().was_current);
  CHECK_FALSE(is_urgent(encode(cluster::mirror::mirror_marks_changed{.link = "old"})));
  CHECK_FALSE(news.next_view(false).has_value());

  CHECK_FALSE(is_urgent(cluster::encode(tables.topics.plan_delete(id).value())));
  CHECK(news.next_view(false).value().view->row_of(id) == nullptr);
  CHECK(seen.view->row_of(id)->name == "orders");
}

TEST_CASE("mirror news: each of many new topics is in a view, and few views copy the tables") {
  constexpr std::size_t count = 3 * actors::mirror_news::added_logs_max;
  actors::journal_contents tables{cluster::metadata{}, cluster::consumer_offsets{}};
  actors::mirror_news news{tables};
  const auto apply = [&](const auto& entry) {
    (void)news.applied(actors::apply_entry(tables, encode(entry)).value());
  };
  const auto name_of = [](std::size_t number) { return "t" + std::to_string(number); };
  for (std::size_t number = 0; number < count; ++number)
    apply(cluster::mirror::mirror_topic_kept{
        {.name = name_of(number), .link = "old", .revision = 1}});
  auto view = news.next_view(true).value().view;
  std::size_t copies = 0;
  for (std::size_t number = 0; number < count; ++number) {
    apply(tables.topics.plan_create({name_of(number)}, 1).value());
    const auto next = news.next_view(true).value().view;
    copies += next->tables() != view->tables() ? 1U : 0U;
    view = next;
    for (const auto known : {std::size_t{0}, number / 2, number}) {
      const auto id = tables.topics.find(name_of(known))->id;
      REQUIRE(view->row_of(id) != nullptr);
      CHECK(view->find(cluster::log_of(id)).row == view->table().find_topic(name_of(known)));
    }
  }
  CHECK(copies < actors::mirror_news::added_logs_max + 3);

  news.catch_up();
  CHECK(news.next_view(true).value().view->tables()->topics.size() == count);
}

TEST_CASE("mirror board: refused names are bounded, and taken once") {
  actors::mirror_board board;
  for (int name = 0; name < 200; ++name)
    board.note_refused_name("old", std::to_string(name));
  CHECK(board.take_refused_names("old").size() == 100);
  CHECK(board.take_refused_names("old").empty());
}
