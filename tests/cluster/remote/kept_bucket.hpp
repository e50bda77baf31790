// The rig has a bucket in memory that answers at once, and nodes whose keepers work on it. Each
// node is the leader of a `__meta` of its own, whose entries are committed when they are appended.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/remote/bucket_manager.hpp"
#include "runtime/check.hpp"
#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::testing {

inline constexpr std::uint64_t state_ns = 60 * s_in_ns;

struct kept_bucket final : runtime::task_workers, remote::object_store {
  void submit(runtime::work_class /*kind*/, runtime::blocking_job& job) override {
    job.run();
    job.finish();
  }
  void withdraw(runtime::blocking_job& /*job*/) override {}
  void start(remote::store_request request,
             std::function<void(remote::store_outcome)> done) override {
    requests.push_back(request.verb);
    done(fails(request) ? tl::unexpected{failure} : perform(request));
  }

  remote::store_outcome perform(const remote::store_request& request) {
    if (request.verb == remote::store_verb::list)
      return list(request.query);
    const auto found = objects.find(request.key);
    const bool exists = found != objects.end();
    if (request.verb == remote::store_verb::remove) {
      objects.erase(request.key);
    } else if (request.verb == remote::store_verb::put) {
      const auto& [absent, etag] = request.condition;
      if ((absent && exists) || (!etag.empty() && (!exists || found->second != etag)))
        return tl::unexpected{remote::store_failure{remote::store_fault::precondition}};
      std::vector<std::byte> bytes(request.content.size());
      LANCE_CHECK(request.content.read(0, bytes).has_value());
      objects[request.key] = as_text(bytes);
    } else if (exists) {
      const auto whole = as_bytes(found->second);
      const auto part = request.offset ? whole.subspan(*request.offset, request.length) : whole;
      return remote::store_response{whole.size(), found->second, remote::content_of(part).bytes};
    } else {
      return tl::unexpected{remote::store_failure{remote::store_fault::missing}};
    }
    return remote::store_response{};
  }

  remote::store_response list(const remote::list_query& query) {
    remote::store_response page;
    std::string last = std::max({query.prefix, query.after, query.page});
    for (auto at = objects.upper_bound(last);
         at != objects.end() && at->first.starts_with(query.prefix);
         at = objects.upper_bound(last)) {
      if (page.objects.size() + page.folders.size() == query.entries_max) {
        page.next_page = last;
        break;
      }
      ++listed;
      last = at->first;
      if (const auto slash = last.find('/', query.prefix.size());
          query.folders && slash != std::string::npos)
        last = page.folders.emplace_back(last.substr(0, slash + 1)) + '~';
      else
        page.objects.push_back({last, at->second.size()});
    }
    return page;
  }

  void pass(std::uint64_t duration_ns) {
    const auto until_ns = clock.steady_ns() + duration_ns;
    for (loop.turn(); clock.steady_ns() < until_ns; loop.turn())
      clock.advance_ns(std::min(until_ns, loop.next_turn_ns()) - clock.steady_ns());
  }
  /// Stores a segment of ten batches, and returns its key.
  std::string upload(std::uint32_t log, std::uint64_t first, std::uint32_t crc = 0) {
    auto key = text_of(storage::remote::segment_key{log_id{log}, batch_number{first},
                                                    batch_number{first + 10}, crc});
    objects[key] = "data";
    return key;
  }
  [[nodiscard]] std::size_t count(const std::string& prefix) const {
    return static_cast<std::size_t>(
        std::distance(objects.lower_bound(prefix), objects.lower_bound(prefix + '~')));
  }
  [[nodiscard]] std::size_t count(std::uint32_t log) const {
    return count(storage::remote::folder_of_log(log_id{log}));
  }

  std::map<std::string, std::string> objects;
  std::function<bool(const remote::store_request&)> fails = [](const remote::store_request&) {
    return false;
  };
  std::vector<remote::store_verb> requests;
  remote::store_failure failure; ///< The response to the requests that `fails` selects.
  std::size_t listed = 0;
  std::uint8_t store_ids = 0;
  runtime::manual_clock clock;
  runtime::task_scheduler loop{clock, *this};
};

struct meta_tables {
  result<> apply(byte_view bytes) {
    position.value += bytes.size();
    if (const auto entry = remote::decode_bucket_entry(bytes))
      return table.apply(*entry, topics, places);
    if (const auto entry = decode_topology(bytes)) {
      table.follow(*entry, places);
      return places.apply(*entry);
    }
    const auto entry = decode_metadata(bytes).value();
    if (const auto* gone = std::get_if<topic_deleted>(&entry))
      for (const auto log : places.topic_deleted(gone->id))
        table.log_deleted(log);
    return topics.apply(entry) ? result<>{} : fail(errc::invalid_request);
  }
  void accept(byte_view entry) { LANCE_CHECK(apply(entry).has_value()); }
  void apply(const remote::encoded_entries& entries) {
    for (const auto& each : entries)
      accept(each);
  }
  /// Returns the id of the topic, which is that of its first log.
  std::uint32_t create(const std::string& name, std::uint32_t partitions = 1) {
    const topic_id id{topics.next_id()};
    accept(encode(topics.plan_create({name, {.partitions = partitions}}, 1).value()));
    const auto placed = places.plan_alone(id, 0, partitions, node_id{1}).value();
    for (const auto& each : placed)
      accept(encode(each));
    return id.value;
  }
  void remove(std::uint32_t id) { accept(encode(topics.plan_delete(topic_id{id}).value())); }
  void move_start(std::uint32_t log, std::uint64_t start) {
    apply(remote::plan_reported_start(table, places, log_id{log}, batch_number{start}, {}));
  }

  metadata topics{topic_policy{}};
  topology places{};
  remote::bucket_table table{};
  byte_offset position{};
};

struct keeping_node final : remote::manager_host {
  keeping_node(kept_bucket& of, std::uint8_t cluster_name, meta_tables first = {})
      : bucket(of), tables(std::move(first)), manager(of.loop, of, *this, state_ns) {
    facts.cluster.fill(std::byte{cluster_name});
    publish();
  }

  runtime::task<std::optional<remote::captured_tables>> capture(log_id log,
                                                                byte_offset from) override {
    if (!facts.leads)
      co_return std::nullopt;
    remote::captured_tables found{*facts.leads,
                                  log == remote::meta_state_log ? tables.position : group_position};
    if (log == remote::meta_state_log && found.position >= from) {
      found.entries = tables.topics.snapshot();
      const wire::remote_node copies_all{true, true};
      found.view = std::make_shared<remote::bucket_view>(
          remote::view_of(tables.topics, tables.places, tables.table, copies_all));
    }
    co_return found;
  }
  runtime::task<bool> commit(term in_term, remote::encoded_entries entries) override {
    if (!commits || facts.leads != in_term)
      co_return false;
    tables.apply(entries);
    publish();
    co_return true;
  }
  uuid new_store_id() override { return {std::byte{++bucket.store_ids}}; }
  void kept_folders_counted(std::uint64_t count) override { kept_folders = count; }
  void state_stored(log_id log, std::optional<std::uint64_t> at_ns) override {
    stored_ns[log] = at_ns;
  }

  void publish() {
    facts.ownership = tables.table.ownership();
    manager.watch().set_state(facts);
  }
  [[nodiscard]] std::string_view standing() { return wire::to_text(manager.watch().standing()); }
  remote::bucket_change_outcome change(wire::bucket_action action, bool dry_run = false) {
    std::optional<remote::bucket_change_outcome> outcome;
    manager.change({action, dry_run},
                   [&](remote::bucket_change_outcome made) { outcome = std::move(made); });
    bucket.pass(0);
    return outcome.value();
  }

  kept_bucket& bucket;
  meta_tables tables;
  remote::bucket_state facts{.leads = term{1}};
  byte_offset group_position;
  bool commits = true;
  std::uint64_t kept_folders = 0;
  std::map<log_id, std::optional<std::uint64_t>> stored_ns;
  remote::bucket_manager manager;
};

} // namespace lance::cluster::testing
