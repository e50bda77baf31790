// What the operator may choose: plain structs with their defaults. What each key means stands, in
// one sentence for people, in the table of keys.cpp, which also prints config/lance.toml.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/issuer.hpp"
#include "config/listener.hpp"
#include "runtime/types.hpp"

namespace lance::config {

// The values of these, and of ack_mode and durability (types.hpp), stand in the order of their
// words in keys.cpp.
enum class io_backend : std::uint8_t { automatic, uring, pwritev };
enum class lane_idle : std::uint8_t { automatic, spin, park };
enum class log_level : std::uint8_t { debug, info, warning, error, off };
enum class log_format : std::uint8_t { text, json };
enum class tls_version : std::uint8_t { tls_1_2, tls_1_3 };
enum class principal_meaning : std::uint8_t { automatic, kafka, legacy };
enum class authorizer_kind : std::uint8_t { lance, kafka, none };
enum class retention_rule : std::uint8_t { automatic, at_least, at_most };
enum class credentials_kind : std::uint8_t { file, environment, web_identity, container, instance };

struct node_section {
  std::uint64_t id = 0;
  std::string data_dir = "./data";
  std::string ready_file;
  std::uint64_t drain_timeout_ms = 25'000;
  std::uint64_t memory_bytes = 0;
  std::uint64_t max_partitions = 0;
};

struct network_section {
  std::string bind = "127.0.0.1:1992";
  std::string peer_bind = "127.0.0.1:1993";
  std::string advertised;
  std::string nic_pci_addr;
  std::uint64_t max_connections = 0;
  std::uint64_t max_frame_bytes = 16 * MiB;
  std::uint64_t idle_timeout_ms = 0;
  bool tcp_nodelay = true;
  bool zero_copy_send = false;
};

/// Clients that speak Kafka's protocol. They are served on network.bind as well.
struct kafka_section {
  std::string bind;                          ///< a listener of its own; empty: none
  std::string alone;                         ///< clients of that one see this address alone
  bool auto_create = true;                   ///< topics that clients ask for are made
  std::uint64_t num_partitions = 1;          ///< of those, and of those that name no number
  std::uint64_t retention_s = 7 * 24 * 3600; ///< of topics made without `retention.ms`; 0: no limit
  bool count_records = true;                 ///< also those of compressed batches
  bool raise_replicas = true;                ///< A new topic with two replicas gets three.
  std::int64_t idle_timeout_ms = -1; ///< With -1, the version that made the cluster decides.
  std::uint64_t transaction_timeout_max_s = 3600; ///< Flink's sink asks for an hour.
  std::uint64_t replicas = 0;                     ///< 0: the cluster's default.
  std::string topic_settings{}; ///< Such as "cleanup.policy=compact; segment.ms=60000".
  bool delete_topics = true;
  bool inherit_defaults = false; ///< Existing topics follow retention_s and topic_settings.
};

struct http_section {
  std::string bind = "127.0.0.1:8080";
  bool names_need_token = false;
};

struct console_section {
  bool enabled = true;
  bool read_only = false;
  bool hide_payloads = false;
  bool allow_remote = false;
  std::string hosts;
  std::string trusted_proxies;
  std::string path_prefix;
  std::uint64_t session_s = 3600;
};

struct registry_section {
  std::string url;
  std::string user;
  std::string password_file;
  std::string ca;
};

struct metrics_section {
  std::string bind = "127.0.0.1:9090";
  bool stages = true;
};

struct io_section {
  io_backend backend = io_backend::automatic;
  std::uint64_t uring_sq_depth = 4096;
  std::uint64_t batch_size = 256 * KiB;
  bool o_direct = true;
  std::uint64_t segment_bytes = 128 * MiB;
  std::int64_t preallocate = -1; ///< With -1 only small commit groups get zeros.
  std::uint64_t recycle_bytes = 1 * GiB;
  std::int64_t wal_bytes = -1; ///< The node chooses the size if this is -1.
  double read_cache = -1;      ///< See storage::cache_memory.
  std::uint64_t reread_bytes = 1 * GiB;
  std::uint64_t linger_us = 0;
  std::uint64_t tail_cache_bytes = 0;
  std::uint64_t read_depth = 8;
  std::uint64_t buffer_bytes = 0;
  std::uint64_t scrub_bytes_per_s = 8 * MiB;
  std::uint64_t scrub_interval_s = 7 * 24 * 3600;
};

struct numa_section {
  bool enabled = true;
  std::int64_t nic_node = -1;
  std::int64_t nvme_node = -1;
};

struct lanes_section {
  std::uint64_t network = 0;
  std::uint64_t ingest = 0;
  std::uint64_t io = 0;
  std::vector<std::int64_t> cpus;
  lane_idle idle = lane_idle::automatic;
};

struct replication_section {
  ack_mode mode = ack_mode::l1;
  std::vector<std::string> peers;
};

struct durability_section {
  lance::durability level = lance::durability::fsync;
};

struct retention_section {
  std::uint64_t interval_s = 60;
  std::uint64_t grace_s = 60;
  std::uint64_t max_age_s = 0;
  std::uint64_t max_bytes = 0;
  retention_rule rule = retention_rule::automatic;
};

struct compaction_section {
  std::uint64_t key_map_bytes = 64 * MiB;
  std::uint64_t max_bytes_per_s = 0;
};

struct disk_section {
  double warn = 0.85;
  double stop_writes = 0.95;
  std::uint64_t ballast_bytes = 64 * MiB;
};

struct tls_section {
  std::string cert;
  std::string key;
  std::string ca;
  bool require_client_cert = false;
  std::string principal_rules;
  tls_version min_version = tls_version::tls_1_2;
  std::string ciphers;
  std::string ciphersuites;
  bool allow_plaintext = false;
  store_secrets secrets{};
};

struct auth_section {
  bool enabled = false;
  std::string token_file;
  std::string acl;
  bool write_only = false;
  std::vector<issuer_section> issuers;
  principal_meaning principals = principal_meaning::automatic;
  authorizer_kind authorizer = authorizer_kind::lance;
  std::string super_users{}; ///< As in Kafka: "User:admin;User:CN=ops,O=acme".
  bool allow_if_no_acl = false;
};

struct cluster_section {
  std::string id;
  std::string rack;
  bool tls = true;
  bool insecure = false;
  std::uint64_t election_ms = 1000;
  std::uint64_t heartbeat_ms = 100;
  std::uint64_t evict_ms = 10;
  std::uint64_t evict_after = 3;
  std::uint64_t rejoin_after = 10;
  std::uint64_t quorum_timeout_ms = 5000;
  bool allow_plaintext = false;
  std::uint64_t move_min_bytes_per_s = MiB;
};

struct groups_section {
  std::uint64_t session_timeout_ms = 30'000;
  std::uint64_t heartbeat_ms = 0; ///< 0: the default of the member's protocol
  std::uint64_t partitions = 8;
  std::uint64_t initial_rebalance_delay_ms = 3000;
  std::int64_t retention_s = -1; ///< With -1, the version that made the cluster decides.
};

struct quota_section {
  std::uint64_t ingest_bytes_per_s = 0;
  std::uint64_t fetch_bytes_per_s = 0;
  std::uint64_t topic_ingest_bytes_per_s = 0;
  std::uint64_t topic_fetch_bytes_per_s = 0;
  std::uint64_t connections = 0;
};

struct log_section {
  log_level level = log_level::info;
  log_format format = log_format::text;
};

struct tee_section {
  bool enabled = true;
  std::uint64_t batch_bytes = 1 * MiB;
  std::uint64_t cursor_ms = 1000;
  std::uint64_t timeout_ms = 10'000;
  std::string ca;
  std::string token_file;
  std::string targets;
};

struct mirror_section {
  std::string credentials_dir;
  std::string targets;
  std::uint64_t fetch_bytes = 8 * MiB;
  std::uint64_t timeout_ms = 10'000;
};

/// The section names the bucket of tiered storage. No member holds a secret.
struct remote_section {
  std::string url;
  std::string endpoint;
  std::string region = "us-east-1";
  bool path_style = true;
  std::string ca;
  bool allow_plaintext = false;
  credentials_kind credentials = credentials_kind::file;
  std::string credentials_file;
  std::string profile = "default";
  std::string credentials_url;
  std::string sts_endpoint;
  std::string token_file;
  std::string role_arn;
  std::string server_side_encryption;
  std::string kms_key_id;
  std::uint64_t cache_bytes = 1 * GiB;
  std::uint64_t segment_s = 3600;
  std::uint64_t state_s = 60;
  bool copy_all = false;

  [[nodiscard]] bool enabled() const noexcept { return !url.empty(); }
};

struct config {
  node_section node;
  network_section network;
  kafka_section kafka;
  http_section http;
  console_section console;
  registry_section registry;
  metrics_section metrics;
  io_section io;
  numa_section numa;
  lanes_section lanes;
  replication_section replication;
  durability_section durability;
  retention_section retention;
  compaction_section compaction;
  disk_section disk;
  tls_section tls;
  auth_section auth;
  cluster_section cluster;
  groups_section groups;
  quota_section quota;
  log_section log;
  tee_section tee;
  mirror_section mirror;
  remote_section remote;
  std::vector<listener_section> listeners{}; ///< The tables; see listeners_of().
};

} // namespace lance::config
