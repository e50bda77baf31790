#include "actors/remote/s3_responses.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::remote::s3_responses_test {

auto listing_of(const std::string& inside, const cluster::remote::list_query& query = {}) {
  return parse_listing("<ListBucketResult>" + inside + "</ListBucketResult>", "p/", query);
}

TEST_CASE("a listing gives sorted keys below the prefix, and the next page") {
  const auto page = listing_of(
      "<Contents><Key>p/z+%2B&amp;</Key><Size>5000000000</Size>"
      "<LastModified>2013-05-24T00:00:00.000Z</LastModified></Contents>"
      "<Contents><Key>p/</Key><Size>0</Size></Contents>"
      "<Contents><Key>p/a</Key><Size>0</Size></Contents>"
      "<CommonPrefixes><Prefix>p%2Flogs%2F</Prefix></CommonPrefixes><EncodingType>url</"
      "EncodingType>"
      "<IsTruncated>true</IsTruncated><NextContinuationToken>a+b</NextContinuationToken>",
      {.folders = true});
  REQUIRE(page);
  REQUIRE(page->objects.size() == 2);
  CHECK(page->objects[1].key == "z +&");
  CHECK(page->objects[1].size == 5'000'000'000);
  CHECK(page->objects[1].modified_ms == 1'369'353'600'000);
  CHECK(page->folders == std::vector<std::string>{"logs/"});
  CHECK(page->next_page == "a+b");
}

TEST_CASE("a listing that may be incomplete, or that answers another question, is an error") {
  const std::string last = "<IsTruncated>false</IsTruncated>";
  const std::string one = "<Contents><Key>p/a</Key><Size>1</Size></Contents>";
  CHECK(listing_of(one + last));
  CHECK_FALSE(listing_of(one));
  CHECK_FALSE(listing_of(one + last, {.after = "a"}));
  CHECK_FALSE(listing_of(one + last, {.prefix = "b"}));
  CHECK_FALSE(listing_of("<Contents><Key>p/a</Key><Size>-1</Size></Contents>" + last));
  CHECK_FALSE(listing_of("<IsTruncated>true</IsTruncated>"));
  CHECK_FALSE(
      listing_of("<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>",
                 {.page = "t"}));
  std::string many;
  for (int count = 0; count < 1001; ++count)
    many += one;
  CHECK_FALSE(listing_of(last + many));
  CHECK_FALSE(parse_listing("<ListBucketResult>" + last, "", {}));
  CHECK_FALSE(parse_listing("<html>" + last + "</html>", "", {}));
  CHECK_FALSE(
      parse_listing("<!DOCTYPE a []><ListBucketResult>" + last + "</ListBucketResult>", "", {}));
}

TEST_CASE("times of a store are read with their zone") {
  CHECK(seconds_of_iso_time("2013-05-24T02:00:00.123456+02:00") == 1'369'353'600);
  CHECK(seconds_of_http_date("Fri, 24 May 2013 00:00:00 GMT") == 1'369'353'600);
  CHECK_FALSE(seconds_of_iso_time("2013-05-24"));
  CHECK_FALSE(seconds_of_http_date(""));
}

} // namespace lance::actors::remote::s3_responses_test
