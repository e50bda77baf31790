// Any answer of a store gives an error, or a sorted page of keys that were asked for. The same
// bytes also go to the readers of errors, of issued keys, of a file of keys and of `owner`.
#include <algorithm>

#include "actors/remote/s3_credentials.hpp"
#include "actors/remote/s3_responses.hpp"
#include "cluster/remote/owner_object.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 32 * MiB;

void one_input(byte_view input) {
  const auto text = as_text(input);
  const cluster::remote::list_query query{.prefix = "logs/", .folders = true, .after = "logs/1"};
  if (const auto page = actors::remote::parse_listing(text, "p/", query)) {
    LANCE_CHECK(page->objects.size() + page->folders.size() <= cluster::remote::page_entries_max);
    LANCE_CHECK(std::ranges::is_sorted(page->objects, {}, &cluster::remote::listed_object::key));
    for (const auto& each : page->objects)
      LANCE_CHECK(each.key.starts_with(query.prefix) && each.key > query.after);
  }
  for (const char each :
       cluster::remote::shown_store_text(actors::remote::parse_s3_error(text).message))
    LANCE_CHECK(each >= ' ' && each <= '~');
  (void)actors::remote::seconds_of_iso_time(actors::remote::parse_assumed_role(text).expiration);
  if (const auto keys = actors::remote::parse_keys_file(text, "default"))
    LANCE_CHECK(!keys->id.empty() && !keys->secret.empty());
  if (const auto owner = cluster::remote::parse_owner(text))
    LANCE_CHECK(text.starts_with(cluster::remote::owner_text(*owner)));
}

} // namespace lance::fuzz
