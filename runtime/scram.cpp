#include "runtime/scram.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <sys/random.h>

namespace lance::runtime {

namespace {

const unsigned char* plain(const std::byte* bytes) noexcept {
  return reinterpret_cast<const unsigned char*>(bytes);
}
unsigned char* plain(std::byte* bytes) noexcept {
  return reinterpret_cast<unsigned char*>(bytes);
}

template <std::size_t Size>
const EVP_MD* digest_of() noexcept {
  return Size == 32 ? EVP_sha256() : EVP_sha512();
}

template <std::size_t Size>
std::array<std::byte, Size> keyed_hash(const std::array<std::byte, Size>& key,
                                       std::string_view text) noexcept {
  std::array<std::byte, Size> made;
  unsigned length = 0;
  HMAC(digest_of<Size>(), key.data(), static_cast<int>(Size), plain(as_bytes(text).data()),
       text.size(), plain(made.data()), &length);
  return made;
}

template <std::size_t Size>
std::array<std::byte, Size> hash_of(const std::array<std::byte, Size>& bytes) noexcept {
  std::array<std::byte, Size> made;
  unsigned length = 0;
  EVP_Digest(bytes.data(), Size, plain(made.data()), &length, digest_of<Size>(), nullptr);
  return made;
}

template <std::size_t Size>
std::array<std::byte, Size> salted_password(byte_view secret, byte_view salt,
                                            std::uint32_t iterations) noexcept {
  std::array<std::byte, Size> salted;
  PKCS5_PBKDF2_HMAC(reinterpret_cast<const char*>(secret.data()), static_cast<int>(secret.size()),
                    plain(salt.data()), static_cast<int>(salt.size()), static_cast<int>(iterations),
                    digest_of<Size>(), static_cast<int>(Size), plain(salted.data()));
  return salted;
}

template <std::size_t Size>
void derive(byte_view secret, scram_keys& of, std::array<std::byte, Size>& stored,
            std::array<std::byte, Size>& server) noexcept {
  const auto salted = salted_password<Size>(secret, of.salt, of.iterations);
  stored = hash_of(keyed_hash(salted, "Client Key"));
  server = keyed_hash(salted, "Server Key");
}

std::string base64(byte_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0'); // and a zero behind it
  const auto length = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                      plain(bytes.data()), static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(length));
  return text;
}

template <std::size_t Size>
std::optional<std::array<std::byte, Size>> from_base64(std::string_view text) {
  constexpr std::size_t groups = (Size + 2) / 3;
  std::array<std::byte, groups * 3> room;
  if (text.size() != groups * 4 ||
      EVP_DecodeBlock(plain(room.data()), plain(as_bytes(text).data()),
                      static_cast<int>(text.size())) != static_cast<int>(room.size()))
    return std::nullopt;
  std::array<std::byte, Size> bytes;
  std::copy_n(room.begin(), Size, bytes.begin());
  return bytes;
}

// Takes "x=..." off the begin of a message, up to the next comma. Nothing: another member is there.
std::optional<std::string_view> take_member(std::string_view& message, char name) noexcept {
  if (message.size() < 2 || message[0] != name || message[1] != '=')
    return std::nullopt;
  const auto end = std::min(message.find(','), message.size());
  const auto value = message.substr(2, end - 2);
  message.remove_prefix(std::min(end + 1, message.size()));
  return value;
}

// In names "=2C" stands for a comma, and "=3D" for the sign itself.
std::optional<std::string> plain_name(std::string_view text) {
  std::string name;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '=') {
      name += text[at];
      continue;
    }
    const auto code = text.substr(at + 1, 2);
    if (code != "2C" && code != "3D")
      return std::nullopt;
    name += code == "2C" ? ',' : '=';
    at += 2;
  }
  return name;
}

template <std::size_t Size>
std::array<std::byte, Size> as_array(byte_view bytes) noexcept {
  std::array<std::byte, Size> made{};
  std::copy_n(bytes.begin(), std::min(bytes.size(), Size), made.begin());
  return made;
}

template <std::size_t Size>
void derive(byte_view salted, scram_password& to) {
  if (salted.empty() || salted.size() > Size)
    return;
  std::array<std::byte, Size> key{}; // Kafka accepts a shorter key, which HMAC pads with zeros.
  std::ranges::copy(salted, key.begin());
  to.stored = as_text(hash_of(keyed_hash(key, "Client Key")));
  to.server = as_text(keyed_hash(key, "Server Key"));
}

template <std::size_t Size>
std::string derive_client_key(const scram_password& like, byte_view secret) {
  const auto salted = salted_password<Size>(secret, as_bytes(like.salt), like.iterations);
  return std::string{as_text(keyed_hash(salted, "Client Key"))};
}

template <std::size_t Size>
bool hashes_to(byte_view key, std::string_view stored) noexcept {
  return key.size() == Size && stored.size() == Size &&
         CRYPTO_memcmp(hash_of(as_array<Size>(key)).data(), stored.data(), Size) == 0;
}

template <std::size_t Size>
std::optional<std::string> judge(const scram_password& password, std::string_view proof,
                                 std::string_view about) {
  const auto stored = as_array<Size>(as_bytes(password.stored));
  const auto server = as_array<Size>(as_bytes(password.server));
  auto key = from_base64<Size>(proof);
  if (!key)
    return std::nullopt;
  const auto signature = keyed_hash(stored, about);
  for (std::size_t at = 0; at < Size; ++at)
    (*key)[at] ^= signature[at];
  if (!hashes_to<Size>(*key, password.stored))
    return std::nullopt;
  return "v=" + base64(keyed_hash(server, about));
}

// Returns the client's proof, and the message with which the server has to answer it.
template <std::size_t Size>
std::pair<std::string, std::string> proofs_of(byte_view password, byte_view salt,
                                              std::uint32_t iterations, std::string_view about) {
  const auto salted = salted_password<Size>(password, salt, iterations);
  auto key = keyed_hash(salted, "Client Key");
  const auto signature = keyed_hash(hash_of(key), about);
  for (std::size_t at = 0; at < Size; ++at)
    key[at] ^= signature[at];
  return {base64(key), "v=" + base64(keyed_hash(keyed_hash(salted, "Server Key"), about))};
}

std::optional<std::string> salt_from_base64(std::string_view text) {
  if (text.empty() || text.size() % 4 != 0 || text.size() > 2 * scram_password::salt_bytes_max)
    return std::nullopt;
  std::string salt(text.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(salt.data()), plain(as_bytes(text).data()),
                      static_cast<int>(text.size())) != static_cast<int>(salt.size()))
    return std::nullopt;
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  salt.resize(salt.size() - padding);
  return salt;
}

void add_hex(std::string& text, byte_view bytes) {
  text += ':';
  for (const auto each : bytes) {
    text += "0123456789abcdef"[std::to_integer<unsigned>(each) >> 4U];
    text += "0123456789abcdef"[std::to_integer<unsigned>(each) & 15U];
  }
}

bool take_hex(std::string_view& text, byte_span to) noexcept {
  if (text.size() < 1 + 2 * to.size() || text.front() != ':')
    return false;
  for (std::size_t at = 0; at < to.size(); ++at) {
    const auto digits = text.substr(1 + 2 * at, 2);
    unsigned value = 0;
    const auto [end, fault] = std::from_chars(digits.data(), digits.data() + 2, value, 16);
    if (fault != std::errc{} || end != digits.data() + 2)
      return false;
    to[at] = static_cast<std::byte>(value);
  }
  text.remove_prefix(1 + 2 * to.size());
  return true;
}

} // namespace

scram_keys make_scram_keys(byte_view secret, std::uint32_t iterations,
                           const std::array<std::byte, 16>& salt) {
  scram_keys keys{.iterations = iterations, .salt = salt};
  derive(secret, keys, keys.stored_256, keys.server_256);
  derive(secret, keys, keys.stored_512, keys.server_512);
  return keys;
}

result<scram_keys> make_scram_keys(byte_view secret) {
  std::array<std::byte, 16> salt{};
  if (::getrandom(salt.data(), salt.size(), 0) != static_cast<ssize_t>(salt.size()))
    return fail(errc::io_failed, errno);
  return make_scram_keys(secret, scram_iterations, salt);
}

std::string client_key(const scram_password& like, byte_view secret) {
  return like.hash == scram_hash::sha_256 ? derive_client_key<32>(like, secret)
                                          : derive_client_key<64>(like, secret);
}

bool is_client_key(const scram_password& password, byte_view key) noexcept {
  return password.hash == scram_hash::sha_256 ? hashes_to<32>(key, password.stored)
                                              : hashes_to<64>(key, password.stored);
}

std::string to_text(const scram_keys& keys) {
  auto text = std::to_string(keys.iterations);
  add_hex(text, keys.salt);
  add_hex(text, keys.stored_256);
  add_hex(text, keys.server_256);
  add_hex(text, keys.stored_512);
  add_hex(text, keys.server_512);
  return text;
}

result<scram_keys> scram_keys_from(std::string_view text) {
  scram_keys keys;
  const auto [end, fault] =
      std::from_chars(text.data(), text.data() + text.size(), keys.iterations);
  if (fault != std::errc{} || keys.iterations == 0)
    return fail(errc::bad_format);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (!take_hex(text, keys.salt) || !take_hex(text, keys.stored_256) ||
      !take_hex(text, keys.server_256) || !take_hex(text, keys.stored_512) ||
      !take_hex(text, keys.server_512) || !text.empty())
    return fail(errc::bad_format);
  return keys;
}

bool scram_password::valid() const noexcept {
  const std::size_t key_bytes = hash == scram_hash::sha_256 ? 32 : 64;
  return iterations >= scram_iterations && iterations <= iterations_max && !salt.empty() &&
         salt.size() <= salt_bytes_max && stored.size() == key_bytes && server.size() == key_bytes;
}

result<scram_password> make_scram_password(scram_hash hash, std::uint32_t iterations,
                                           byte_view salt, byte_view salted) {
  scram_password made{hash, iterations, std::string{as_text(salt)}};
  if (hash == scram_hash::sha_256)
    derive<32>(salted, made);
  else
    derive<64>(salted, made);
  return made.valid() ? result<scram_password>{std::move(made)} : fail(errc::bad_format);
}

scram_password with_secret(scram_password like, byte_view secret) {
  if (like.hash == scram_hash::sha_256)
    derive<32>(salted_password<32>(secret, as_bytes(like.salt), like.iterations), like);
  else
    derive<64>(salted_password<64>(secret, as_bytes(like.salt), like.iterations), like);
  return like;
}

scram_password password_of(const scram_keys& keys, scram_hash hash) {
  const auto text = [](byte_view bytes) { return std::string{as_text(bytes)}; };
  const bool is_256 = hash == scram_hash::sha_256;
  return {hash, keys.iterations, text(keys.salt),
          is_256 ? text(keys.stored_256) : text(keys.stored_512),
          is_256 ? text(keys.server_256) : text(keys.server_512)};
}

std::string to_text(const scram_password& password) {
  auto text = std::to_string(password.iterations);
  for (const auto* part : {&password.salt, &password.stored, &password.server})
    add_hex(text, as_bytes(*part));
  return text;
}

result<scram_password> scram_password_from(scram_hash hash, std::string_view text) {
  scram_password made{hash};
  const auto read = std::from_chars(text.data(), text.data() + text.size(), made.iterations);
  text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()));
  for (auto* part : {&made.salt, &made.stored, &made.server}) {
    part->resize((std::max<std::size_t>(text.substr(0, text.find(':', 1)).size(), 1) - 1) / 2);
    if (!take_hex(text, std::as_writable_bytes(std::span{*part})))
      return fail(errc::bad_format);
  }
  return text.empty() && made.valid() ? result<scram_password>{std::move(made)}
                                      : fail(errc::bad_format);
}

// "n,,n=user,r=nonce": a client that could bind the login to the TLS connection says "y", one that
// insists on it "p=...". A name to act for may stand between the first commas.
result<std::string> scram_exchange::begin(std::string_view message) {
  const auto first = message.find(',');
  const auto second = first == std::string_view::npos ? first : message.find(',', first + 1);
  if (second == std::string_view::npos || first != 1 || (message[0] != 'n' && message[0] != 'y'))
    return fail(errc::invalid_request);
  binding_ = base64(as_bytes(message.substr(0, second + 1)));
  message.remove_prefix(second + 1);
  first_ = message;
  const auto name = take_member(message, 'n');
  const auto nonce = take_member(message, 'r');
  const auto user = name ? plain_name(*name) : std::nullopt;
  if (!user || !nonce || nonce->empty())
    return fail(errc::invalid_request);
  nonce_.insert(0, *nonce);
  return *user;
}

std::string scram_exchange::challenge(const scram_password& password) {
  password_ = password;
  auto answer = "r=" + nonce_ + ",s=" + base64(as_bytes(password.salt)) +
                ",i=" + std::to_string(password.iterations);
  first_ += ',' + answer;
  return answer;
}

std::optional<std::string> scram_exchange::finish(std::string_view message) {
  const auto proof_at = message.rfind(",p=");
  if (proof_at == std::string_view::npos)
    return std::nullopt;
  const auto about = first_ + ',' + std::string{message.substr(0, proof_at)};
  const auto proof = message.substr(proof_at + 3);
  const auto binding = take_member(message, 'c');
  const auto nonce = take_member(message, 'r');
  // librdkafka before 2.6.1 puts its own nonce in front a second time. The proof covers the whole
  // message, and with it the server's fresh nonce, so that no login can be replayed.
  if (binding != binding_ || !nonce || !nonce->ends_with(nonce_))
    return std::nullopt;
  return hash_ == scram_hash::sha_256 ? judge<32>(password_, proof, about)
                                      : judge<64>(password_, proof, about);
}

scram_client::scram_client(std::string_view user, std::string nonce)
    : nonce_(std::move(nonce)), first_("n=") {
  for (const char each : user)
    first_ += each == ',' ? "=2C" : each == '=' ? "=3D" : std::string(1, each);
  first_ += ",r=" + nonce_;
}

result<std::string> scram_client::answer(scram_hash hash, std::string_view challenge,
                                         byte_view password) {
  auto rest = challenge;
  const auto nonce = take_member(rest, 'r').value_or("");
  const auto salt = salt_from_base64(take_member(rest, 's').value_or(""));
  const auto rounds = take_member(rest, 'i').value_or("");
  std::uint32_t iterations = 0;
  std::from_chars(rounds.data(), rounds.data() + rounds.size(), iterations);
  if (!nonce.starts_with(nonce_) || !salt || iterations < scram_iterations ||
      iterations > scram_password::iterations_max)
    return fail(errc::bad_format);
  const auto last = "c=biws,r=" + std::string{nonce};
  const auto about = first_ + ',' + std::string{challenge} + ',' + last;
  const auto proofs = hash == scram_hash::sha_256
                          ? proofs_of<32>(password, as_bytes(*salt), iterations, about)
                          : proofs_of<64>(password, as_bytes(*salt), iterations, about);
  server_proof_ = proofs.second;
  return last + ",p=" + proofs.first;
}

} // namespace lance::runtime
