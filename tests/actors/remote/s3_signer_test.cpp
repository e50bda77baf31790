#include "actors/remote/s3_signer.hpp"

#include <catch2/catch.hpp>

TEST_CASE("requests are signed as in the examples of Amazon's manual") {
  using namespace lance::actors;
  using namespace lance::actors::remote;
  const auto authorization = [](s3_message message) {
    message.headers.emplace("host", "examplebucket.s3.amazonaws.com");
    message.headers.emplace("x-amz-content-sha256",
                            "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    const s3_keys keys{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
    return signed_headers(message, keys, "us-east-1", 1'369'353'600).back();
  };
  CHECK(authorization({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}}) ==
        "authorization: AWS4-HMAC-SHA256 "
        "Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
        "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
        "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  CHECK(authorization({"GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}})
            .ends_with("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
  const s3_pairs headers{
      {"date", "Fri, 24 May 2013 00:00:00 GMT"},
      {"x-amz-storage-class", "REDUCED_REDUNDANCY"},
      {"x-amz-content-sha256", "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"}};
  CHECK(authorization({"PUT", uri_encoded("/test$file.text", "/"), {}, headers})
            .ends_with("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  CHECK(encoded_query({{"b", "x/y +\xff~"}, {"a", ""}}) == "a=&b=x%2Fy%20%2B%FF~");
}
