#include "runtime/scram.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::runtime;

// The example of RFC 7677, section 3.
TEST_CASE("scram: a client that knows the secret is let in, and sees that the server knows it") {
  constexpr std::array<unsigned char, 16> salt_bytes{0x5b, 0x6d, 0x99, 0x68, 0x9d, 0x12,
                                                     0x35, 0x8e, 0xec, 0xa0, 0x4b, 0x14,
                                                     0x12, 0x36, 0xfa, 0x81};
  std::array<std::byte, 16> salt;
  for (std::size_t at = 0; at < salt.size(); ++at)
    salt[at] = std::byte{salt_bytes[at]};
  const auto keys = make_scram_keys(as_bytes("pencil"), 4096, salt);

  const auto login = [&](std::string_view last) {
    scram_exchange exchange{scram_hash::sha_256, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"};
    CHECK(exchange.begin("n,,n=user,r=rOprNGfwEbeRWgbNEkqO").value() == "user");
    CHECK(exchange.challenge(password_of(keys, scram_hash::sha_256)) ==
          "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
    return exchange.finish(last);
  };
  const std::string good = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                           "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
  CHECK(login(good) == "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");

  auto other_binding = good;
  other_binding.replace(2, 4, "eSws");
  CHECK_FALSE(login(other_binding));
  for (std::size_t cut = 0; cut < good.size(); ++cut)
    CHECK_FALSE(login(good.substr(0, cut)));
  for (const std::size_t at : {10UL, 40UL, good.size() - 5}) {
    auto changed = good;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    CHECK_FALSE(login(changed));
  }
}

TEST_CASE("scram: names may have commas, and what is no first message is refused") {
  scram_exchange exchange{scram_hash::sha_512, "x"};
  CHECK(exchange.begin("y,a=other,n=a=2Cb=3Dc,r=1").value() == "a,b=c");
  for (const auto* wrong : {"", "n", "n,", "n,,", "n,,n=a", "n,,r=1", "p=tls-unique,,n=a,r=1",
                            "n,,n=a=,r=1", "n,,n=a,r=", "n,,m=x,n=a,r=1"})
    CHECK_FALSE(scram_exchange{scram_hash::sha_256, "x"}.begin(wrong));
}

TEST_CASE("scram: a password as text, and its bounds") {
  const std::array<std::byte, 64> salted{};
  const auto make = [&](std::uint32_t iterations, std::size_t salt_bytes, std::size_t key_bytes) {
    return make_scram_password(scram_hash::sha_512, iterations,
                               as_bytes(std::string(salt_bytes, 's')),
                               byte_view{salted}.first(key_bytes));
  };
  const auto password = make(8192, 255, 64).value();
  const auto text = to_text(password);
  CHECK(scram_password_from(scram_hash::sha_512, text).value() == password);
  CHECK_FALSE(scram_password_from(scram_hash::sha_256, text));
  for (std::size_t cut = 0; cut < text.size(); ++cut)
    CHECK_FALSE(scram_password_from(scram_hash::sha_512, text.substr(0, cut)));
  CHECK_FALSE(scram_password_from(scram_hash::sha_512, text + "0"));
  for (const auto& wrong : {make(4095, 9, 64), make(16'385, 9, 64), make(4096, 0, 64),
                            make(4096, 256, 64), make(4096, 9, 0)})
    CHECK_FALSE(wrong);
  CHECK(make(8192, 255, 18).value() == password);
  CHECK_FALSE(make_scram_password(scram_hash::sha_256, 4096, as_bytes("salt"), salted));
}

TEST_CASE("scram: keys as text") {
  const auto keys = make_scram_keys(as_bytes("a secret")).value();
  const auto text = to_text(keys);
  CHECK(scram_keys_from(text).value() == keys);
  CHECK(make_scram_keys(as_bytes("a secret")).value() != keys); // another salt
  for (std::size_t cut = 0; cut < text.size(); ++cut)
    CHECK_FALSE(scram_keys_from(text.substr(0, cut)));
  CHECK_FALSE(scram_keys_from(text + "0"));
}
