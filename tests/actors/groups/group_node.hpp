// A node with one log of consumer groups, whose entries are committed when a test says so. Several
// nodes may share a log, and one after the other coordinate its groups.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "actors/groups/group_log.hpp"
#include "actors/messages/group_logs.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::testing {

using wire::command;

struct replicated_log {
  std::vector<std::vector<std::byte>> entries;
};

struct group_node final : journal_host, group_log_host {
  explicit group_node(replicated_log& shared, std::uint32_t level = runtime::newest_formats,
                      std::uint64_t memory_bytes = 64 * MiB, const access_source* rules = nullptr,
                      std::uint64_t election = 0)
      : disk(shared), formats(level), memory(memory_bytes), access(rules), election_ns(election) {
    topics.put(topic_id{1}, {"orders", {log_id{1}, log_id{0x8000'0000}}});
    topics.set_next(topic_id{2});
  }

  replicated_log& disk;
  runtime::formats_in_use formats;
  runtime::memory_share memory;
  topic_directory topics;
  const access_source* access;
  std::uint64_t election_ns;
  internal_log log{group_log_at(0), node_id{1}, *this};
  group_log core{
      log, {node_id{1}, 10'000, 3'000, &formats, access, &memory, election_ns}, *this, topics};
  std::vector<std::pair<std::uint64_t, std::vector<std::byte>>> written;
  struct answer {
    std::uint64_t ticket;
    command code;
    std::vector<std::byte> payload;
  };
  std::vector<answer> answers;
  std::size_t read = 0;
  std::uint64_t now = 1 * s_in_ns;
  bool disk_full = false;

  void write_entry(log_id, std::uint64_t cookie, std::vector<std::byte> entry) override {
    written.emplace_back(cookie, std::move(entry));
  }
  void count_segments(log_id) override {}
  void snapshot_written(log_id, batch_number) override {}
  void reply(const reply_address& to, command code, byte_view payload) override {
    answers.push_back({to.ticket, code, {payload.begin(), payload.end()}});
  }
  void refuse(const reply_address& to, errc code, const std::string& sentence) override {
    reply(to, command::error_response, as_bytes(wire::error_text(code, sentence)));
  }

  void call_coordinator(log_id, node_call call) override { calls.push_back(std::move(call)); }
  std::vector<node_call> calls;

  void rebalanced(const std::string&, const cluster::rebalance_event& what) override {
    causes.push_back(what.cause);
  }
  std::vector<cluster::rebalance_cause> causes;

  void event_recorded(const std::string&, const wire::group_event& event) override {
    events.push_back(event);
  }
  std::vector<wire::group_event> events;

  void take_charge() {
    const term next{log.progress().current_term().value + 1};
    log.led(next, node_id{1});
    log.term_began(next, log.progress().position());
    log.complete();
    REQUIRE(log.check_leadership(now));
  }
  void give_up_charge() {
    log.led(log.progress().current_term(), std::nullopt);
    log.check_leadership(now);
  }

  /// What was written is committed, and read back until nothing more follows from it.
  void settle() {
    while (!written.empty() || read < disk.entries.size()) {
      for (auto& [cookie, entry] : std::exchange(written, {})) {
        if (disk_full) {
          log.appended(cookie, {}, false, errc::read_only);
          continue;
        }
        disk.entries.push_back(std::move(entry));
        log.appended(cookie, batch_number{disk.entries.size()}, true, {});
      }
      for (; read < disk.entries.size(); ++read)
        REQUIRE(log.read(log.progress().position(), disk.entries[read], now));
    }
  }
  answer ask(command code, std::vector<std::byte> payload) {
    control_request request;
    request.from.ticket = ++tickets;
    request.code = code;
    request.payload = std::move(payload);
    core.handle(request, now);
    settle();
    REQUIRE_FALSE(answers.empty());
    REQUIRE(answers.back().ticket == tickets);
    return answers.back();
  }
  wire::group_status join(const std::string& member, std::uint64_t process = 1) {
    return status(ask(command::join_group, encode(request_of(member, process))));
  }
  wire::group_status beat(const wire::group_status& last,
                          std::vector<wire::group_partition> owned) {
    return status(ask(command::heartbeat_group,
                      encode(wire::heartbeat_group_request{"readers", last.member, last.generation,
                                                           std::move(owned)})));
  }
  errc commit(const wire::group_status& as, std::uint64_t offset) {
    return code(
        ask(command::commit_group,
            encode(wire::commit_group_request{
                "readers", as.member, as.generation, {{as.assigned[0].at, byte_offset{offset}}}})));
  }

  static wire::join_group_request request_of(const std::string& member, std::uint64_t process) {
    wire::join_group_request request;
    request.group = "readers";
    request.member = member;
    request.process = process;
    request.topics = {"orders"};
    return request;
  }
  static wire::group_status status(const answer& from) {
    INFO(as_text(from.payload));
    REQUIRE(from.code == command::group_status);
    return *wire::decode_group_status(from.payload);
  }
  static errc code(const answer& from) {
    return from.code == command::error_response ? wire::parse_error(as_text(from.payload)).code
                                                : errc{};
  }
  std::uint64_t tickets = 0;
};

} // namespace lance::actors::testing
