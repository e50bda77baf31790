#include "wire/kafka/stepwise.hpp"

#include <catch2/catch.hpp>

#include "wire/kafka/messages.hpp"

namespace lance::wire::kafka {
namespace {

/// A filler stands in for a reader: each list gets three elements, and each number its own value.
struct list_filler {
  void operator()(std::string_view& text) { text = "orders"; }
  void operator()(std::int32_t& number) { number = ++numbers; }
  template <class T>
  void operator()(std::vector<T>& list) {
    list.resize(3);
    elements += list.size();
    for (auto& each : list)
      (*this)(each);
  }
  template <class T>
  void operator()(std::optional<T>& value) {
    if (value && ++optionals % 3 == 0)
      value.reset();
    if (value)
      (*this)(*value);
  }
  template <class T>
  void operator()(T& value) {
    if constexpr (requires { T::layout(value, *this); })
      T::layout(value, *this);
  }
  void end(const auto&... /*tagged*/) const noexcept {}

  std::int16_t version = 0;
  std::int32_t numbers = 0;
  int optionals = 0;
  std::size_t elements = 0;
};

template <class Message>
std::vector<std::byte> written_whole(const Message& message, std::int16_t version) {
  std::vector<std::byte> bytes;
  writer{bytes, version, version >= Message::api.flexible}(message);
  return bytes;
}

/// Returns the number of steps.
template <class Io, class Message>
std::size_t run_steps(Io& io, Message& message, std::size_t elements) {
  stepwise<Io> steps{io};
  std::size_t count = 1;
  while (!steps.step(message, elements))
    ++count;
  return count;
}

template <class Message>
void check_steps_in_all_versions() {
  for (auto version = Message::api.oldest; version <= Message::api.newest; ++version)
    for (const std::size_t per_step : {1U, 2U, 7U}) {
      CAPTURE(Message::api.key, version, per_step);
      const bool flexible = version >= Message::api.flexible;
      Message message;
      list_filler filler{version};
      filler(message);
      const auto whole = written_whole(message, version);
      const auto steps = std::max<std::size_t>((filler.elements + per_step - 1) / per_step, 1);

      std::vector<std::byte> written;
      writer out{written, version, flexible};
      CHECK(run_steps(out, std::as_const(message), per_step) == steps);
      CHECK(written == whole);

      Message read;
      reader in{whole, version, flexible};
      CHECK(run_steps(in, read, per_step) == steps);
      CHECK_FALSE(in.failed());
      CHECK(in.rest().empty());
      CHECK(written_whole(read, version) == whole);
    }
}

} // namespace

TEST_CASE("stepwise: a message has the same bytes in steps as in one piece", "[kafka]") {
  check_steps_in_all_versions<metadata_request>();
  check_steps_in_all_versions<metadata_response>();
  check_steps_in_all_versions<offset_fetch_request>();
  check_steps_in_all_versions<offset_fetch_response>();
  check_steps_in_all_versions<create_topics_request>();
  check_steps_in_all_versions<create_topics_response>();
}

TEST_CASE("stepwise: a message that is cut, too long or lacks a list cannot be read", "[kafka]") {
  const auto fails = [](byte_view bytes, std::size_t elements_allowed) {
    describe_groups_request request;
    reader in{bytes, 0, false, elements_allowed};
    (void)run_steps(in, request, 1);
    return in.failed();
  };
  const auto whole = written_whole(describe_groups_request{.groups = {"a", "b", "c"}}, 0);
  CHECK_FALSE(fails(whole, 3));
  CHECK(fails(whole, 2));
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK(fails(byte_view{whole}.first(size), 3));
  const std::vector<std::byte> null_list(4, std::byte{0xff});
  CHECK(fails(null_list, 3));
}

} // namespace lance::wire::kafka
