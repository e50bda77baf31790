// Made by messages.py from the definitions in kafka-clients-4.4.0.jar: change offer.txt instead.
#pragma once

#include <tuple>

#include "wire/kafka/codec.hpp"

namespace lance::wire::kafka {

struct produce_request {
  static constexpr api_range api{0, 3, 12, 9};
  struct topic_produce_data {
    struct partition_produce_data {
      std::int32_t index{};
      std::optional<byte_view> records{byte_view{}};
      static void layout(auto& self, auto& io) {
        io(self.index);
        io(self.records);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<partition_produce_data> partition_data{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partition_data);
      io.end();
    }
  };
  std::optional<std::string_view> transactional_id{};
  std::int16_t acks{};
  std::int32_t timeout_ms{};
  std::vector<topic_produce_data> topic_data{};
  static void layout(auto& self, auto& io) {
    io(self.transactional_id);
    io(self.acks);
    io(self.timeout_ms);
    io(self.topic_data);
    io.end();
  }
};

struct produce_response {
  static constexpr api_range api{0, 3, 12, 9};
  struct topic_produce_response {
    struct partition_produce_response {
      struct batch_index_and_error_message {
        std::int32_t batch_index{};
        std::optional<std::string_view> batch_index_error_message{};
        static void layout(auto& self, auto& io) {
          io(self.batch_index);
          io(self.batch_index_error_message);
          io.end();
        }
      };
      struct leader_id_and_epoch {
        std::int32_t leader_id = -1;
        std::int32_t leader_epoch = -1;
        static void layout(auto& self, auto& io) {
          io(self.leader_id);
          io(self.leader_epoch);
          io.end();
        }
      };
      std::int32_t index{};
      std::int16_t error_code{};
      std::int64_t base_offset{};
      std::int64_t log_append_time_ms = -1;
      std::int64_t log_start_offset = -1;
      std::vector<batch_index_and_error_message> record_errors{};
      std::optional<std::string_view> error_message{};
      leader_id_and_epoch current_leader{};
      static void layout(auto& self, auto& io) {
        io(self.index);
        io(self.error_code);
        io(self.base_offset);
        io(self.log_append_time_ms);
        if (io.version >= 5)
          io(self.log_start_offset);
        if (io.version >= 8)
          io(self.record_errors);
        if (io.version >= 8)
          io(self.error_message);
        io.end(tag<0>(self.current_leader));
      }
    };
    std::string_view name{};
    std::vector<partition_produce_response> partition_responses{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partition_responses);
      io.end();
    }
  };
  struct node_endpoint {
    std::int32_t node_id{};
    std::string_view host{};
    std::int32_t port{};
    std::optional<std::string_view> rack{};
    static void layout(auto& self, auto& io) {
      io(self.node_id);
      io(self.host);
      io(self.port);
      io(self.rack);
      io.end();
    }
  };
  std::vector<topic_produce_response> responses{};
  std::int32_t throttle_time_ms = 0;
  std::vector<node_endpoint> node_endpoints{};
  static void layout(auto& self, auto& io) {
    io(self.responses);
    io(self.throttle_time_ms);
    io.end(tag<0>(self.node_endpoints));
  }
};

struct fetch_request {
  static constexpr api_range api{1, 4, 13, 12};
  struct fetch_topic {
    struct fetch_partition {
      std::int32_t partition{};
      std::int32_t current_leader_epoch = -1;
      std::int64_t fetch_offset{};
      std::int32_t last_fetched_epoch = -1;
      std::int64_t log_start_offset = -1;
      std::int32_t partition_max_bytes{};
      static void layout(auto& self, auto& io) {
        io(self.partition);
        if (io.version >= 9)
          io(self.current_leader_epoch);
        io(self.fetch_offset);
        if (io.version >= 12)
          io(self.last_fetched_epoch);
        if (io.version >= 5)
          io(self.log_start_offset);
        io(self.partition_max_bytes);
        io.end();
      }
    };
    std::string_view topic{};
    uuid topic_id{};
    std::vector<fetch_partition> partitions{};
    static void layout(auto& self, auto& io) {
      if (io.version <= 12)
        io(self.topic);
      if (io.version >= 13)
        io(self.topic_id);
      io(self.partitions);
      io.end();
    }
  };
  struct forgotten_topic {
    std::string_view topic{};
    uuid topic_id{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      if (io.version <= 12)
        io(self.topic);
      if (io.version >= 13)
        io(self.topic_id);
      io(self.partitions);
      io.end();
    }
  };
  std::optional<std::string_view> cluster_id{};
  std::int32_t replica_id = -1;
  std::int32_t max_wait_ms{};
  std::int32_t min_bytes{};
  std::int32_t max_bytes = 0x7fffffff;
  std::int8_t isolation_level = 0;
  std::int32_t session_id = 0;
  std::int32_t session_epoch = -1;
  std::vector<fetch_topic> topics{};
  std::vector<forgotten_topic> forgotten_topics_data{};
  std::string_view rack_id{};
  static void layout(auto& self, auto& io) {
    io(self.replica_id);
    io(self.max_wait_ms);
    io(self.min_bytes);
    io(self.max_bytes);
    io(self.isolation_level);
    if (io.version >= 7)
      io(self.session_id);
    if (io.version >= 7)
      io(self.session_epoch);
    io(self.topics);
    if (io.version >= 7)
      io(self.forgotten_topics_data);
    if (io.version >= 11)
      io(self.rack_id);
    io.end(tag<0>(self.cluster_id));
  }
};

struct fetch_response {
  static constexpr api_range api{1, 4, 13, 12};
  struct fetchable_topic_response {
    struct partition_data {
      struct epoch_end_offset {
        std::int32_t epoch = -1;
        std::int64_t end_offset = -1;
        static void layout(auto& self, auto& io) {
          io(self.epoch);
          io(self.end_offset);
          io.end();
        }
      };
      struct leader_id_and_epoch {
        std::int32_t leader_id = -1;
        std::int32_t leader_epoch = -1;
        static void layout(auto& self, auto& io) {
          io(self.leader_id);
          io(self.leader_epoch);
          io.end();
        }
      };
      struct snapshot_id_item {
        std::int64_t end_offset = -1;
        std::int32_t epoch = -1;
        static void layout(auto& self, auto& io) {
          io(self.end_offset);
          io(self.epoch);
          io.end();
        }
      };
      struct aborted_transaction {
        std::int64_t producer_id{};
        std::int64_t first_offset{};
        static void layout(auto& self, auto& io) {
          io(self.producer_id);
          io(self.first_offset);
          io.end();
        }
      };
      std::int32_t partition_index{};
      std::int16_t error_code{};
      std::int64_t high_watermark{};
      std::int64_t last_stable_offset = -1;
      std::int64_t log_start_offset = -1;
      epoch_end_offset diverging_epoch{};
      leader_id_and_epoch current_leader{};
      snapshot_id_item snapshot_id{};
      std::optional<std::vector<aborted_transaction>> aborted_transactions{
          std::vector<aborted_transaction>{}};
      std::int32_t preferred_read_replica = -1;
      std::optional<byte_view> records{byte_view{}};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io(self.high_watermark);
        io(self.last_stable_offset);
        if (io.version >= 5)
          io(self.log_start_offset);
        io(self.aborted_transactions);
        if (io.version >= 11)
          io(self.preferred_read_replica);
        io(self.records);
        io.end(tag<0>(self.diverging_epoch), tag<1>(self.current_leader), tag<2>(self.snapshot_id));
      }
    };
    std::string_view topic{};
    uuid topic_id{};
    std::vector<partition_data> partitions{};
    static void layout(auto& self, auto& io) {
      if (io.version <= 12)
        io(self.topic);
      if (io.version >= 13)
        io(self.topic_id);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::int32_t session_id = 0;
  std::vector<fetchable_topic_response> responses{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    if (io.version >= 7)
      io(self.error_code);
    if (io.version >= 7)
      io(self.session_id);
    io(self.responses);
    io.end();
  }
};

struct list_offsets_request {
  static constexpr api_range api{2, 1, 9, 6};
  struct list_offsets_topic {
    struct list_offsets_partition {
      std::int32_t partition_index{};
      std::int32_t current_leader_epoch = -1;
      std::int64_t timestamp{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        if (io.version >= 4)
          io(self.current_leader_epoch);
        io(self.timestamp);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<list_offsets_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t replica_id{};
  std::int8_t isolation_level{};
  std::vector<list_offsets_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.replica_id);
    if (io.version >= 2)
      io(self.isolation_level);
    io(self.topics);
    io.end();
  }
};

struct list_offsets_response {
  static constexpr api_range api{2, 1, 9, 6};
  struct list_offsets_topic_response {
    struct list_offsets_partition_response {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      std::int64_t timestamp = -1;
      std::int64_t offset = -1;
      std::int32_t leader_epoch = -1;
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io(self.timestamp);
        io(self.offset);
        if (io.version >= 4)
          io(self.leader_epoch);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<list_offsets_partition_response> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<list_offsets_topic_response> topics{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 2)
      io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct metadata_request {
  static constexpr api_range api{3, 0, 12, 9};
  struct metadata_request_topic {
    uuid topic_id{};
    std::optional<std::string_view> name{std::string_view{}};
    static void layout(auto& self, auto& io) {
      if (io.version >= 10)
        io(self.topic_id);
      io(self.name);
      io.end();
    }
  };
  std::optional<std::vector<metadata_request_topic>> topics{std::vector<metadata_request_topic>{}};
  bool allow_auto_topic_creation = true;
  bool include_cluster_authorized_operations{};
  bool include_topic_authorized_operations{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    if (io.version >= 4)
      io(self.allow_auto_topic_creation);
    if (io.version >= 8 && io.version <= 10)
      io(self.include_cluster_authorized_operations);
    if (io.version >= 8)
      io(self.include_topic_authorized_operations);
    io.end();
  }
};

struct metadata_response {
  static constexpr api_range api{3, 0, 12, 9};
  struct metadata_response_broker {
    std::int32_t node_id{};
    std::string_view host{};
    std::int32_t port{};
    std::optional<std::string_view> rack{};
    static void layout(auto& self, auto& io) {
      io(self.node_id);
      io(self.host);
      io(self.port);
      if (io.version >= 1)
        io(self.rack);
      io.end();
    }
  };
  struct metadata_response_topic {
    struct metadata_response_partition {
      std::int16_t error_code{};
      std::int32_t partition_index{};
      std::int32_t leader_id{};
      std::int32_t leader_epoch = -1;
      std::vector<std::int32_t> replica_nodes{};
      std::vector<std::int32_t> isr_nodes{};
      std::vector<std::int32_t> offline_replicas{};
      static void layout(auto& self, auto& io) {
        io(self.error_code);
        io(self.partition_index);
        io(self.leader_id);
        if (io.version >= 7)
          io(self.leader_epoch);
        io(self.replica_nodes);
        io(self.isr_nodes);
        if (io.version >= 5)
          io(self.offline_replicas);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> name{std::string_view{}};
    uuid topic_id{};
    bool is_internal = false;
    std::vector<metadata_response_partition> partitions{};
    std::int32_t topic_authorized_operations = -2147483648;
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.name);
      if (io.version >= 10)
        io(self.topic_id);
      if (io.version >= 1)
        io(self.is_internal);
      io(self.partitions);
      if (io.version >= 8)
        io(self.topic_authorized_operations);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<metadata_response_broker> brokers{};
  std::optional<std::string_view> cluster_id{};
  std::int32_t controller_id = -1;
  std::vector<metadata_response_topic> topics{};
  std::int32_t cluster_authorized_operations = -2147483648;
  static void layout(auto& self, auto& io) {
    if (io.version >= 3)
      io(self.throttle_time_ms);
    io(self.brokers);
    if (io.version >= 2)
      io(self.cluster_id);
    if (io.version >= 1)
      io(self.controller_id);
    io(self.topics);
    if (io.version >= 8 && io.version <= 10)
      io(self.cluster_authorized_operations);
    io.end();
  }
};

struct offset_commit_request {
  static constexpr api_range api{8, 2, 9, 8};
  struct offset_commit_request_topic {
    struct offset_commit_request_partition {
      std::int32_t partition_index{};
      std::int64_t committed_offset{};
      std::int32_t committed_leader_epoch = -1;
      std::optional<std::string_view> committed_metadata{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.committed_offset);
        if (io.version >= 6)
          io(self.committed_leader_epoch);
        io(self.committed_metadata);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<offset_commit_request_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::string_view group_id{};
  std::int32_t generation_id_or_member_epoch = -1;
  std::string_view member_id{};
  std::optional<std::string_view> group_instance_id{};
  std::int64_t retention_time_ms = -1;
  std::vector<offset_commit_request_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.generation_id_or_member_epoch);
    io(self.member_id);
    if (io.version >= 7)
      io(self.group_instance_id);
    if (io.version <= 4)
      io(self.retention_time_ms);
    io(self.topics);
    io.end();
  }
};

struct offset_commit_response {
  static constexpr api_range api{8, 2, 9, 8};
  struct offset_commit_response_topic {
    struct offset_commit_response_partition {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<offset_commit_response_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<offset_commit_response_topic> topics{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 3)
      io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct offset_fetch_request {
  static constexpr api_range api{9, 1, 9, 6};
  struct offset_fetch_request_topic {
    std::string_view name{};
    std::vector<std::int32_t> partition_indexes{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partition_indexes);
      io.end();
    }
  };
  struct offset_fetch_request_group {
    struct offset_fetch_request_topics {
      std::string_view name{};
      std::vector<std::int32_t> partition_indexes{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.partition_indexes);
        io.end();
      }
    };
    std::string_view group_id{};
    std::optional<std::string_view> member_id{};
    std::int32_t member_epoch = -1;
    std::optional<std::vector<offset_fetch_request_topics>> topics{
        std::vector<offset_fetch_request_topics>{}};
    static void layout(auto& self, auto& io) {
      io(self.group_id);
      if (io.version >= 9)
        io(self.member_id);
      if (io.version >= 9)
        io(self.member_epoch);
      io(self.topics);
      io.end();
    }
  };
  std::string_view group_id{};
  std::optional<std::vector<offset_fetch_request_topic>> topics{
      std::vector<offset_fetch_request_topic>{}};
  std::vector<offset_fetch_request_group> groups{};
  bool require_stable = false;
  static void layout(auto& self, auto& io) {
    if (io.version <= 7)
      io(self.group_id);
    if (io.version <= 7)
      io(self.topics);
    if (io.version >= 8)
      io(self.groups);
    if (io.version >= 7)
      io(self.require_stable);
    io.end();
  }
};

struct offset_fetch_response {
  static constexpr api_range api{9, 1, 9, 6};
  struct offset_fetch_response_topic {
    struct offset_fetch_response_partition {
      std::int32_t partition_index{};
      std::int64_t committed_offset{};
      std::int32_t committed_leader_epoch = -1;
      std::optional<std::string_view> metadata{std::string_view{}};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.committed_offset);
        if (io.version >= 5)
          io(self.committed_leader_epoch);
        io(self.metadata);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<offset_fetch_response_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  struct offset_fetch_response_group {
    struct offset_fetch_response_topics {
      struct offset_fetch_response_partitions {
        std::int32_t partition_index{};
        std::int64_t committed_offset{};
        std::int32_t committed_leader_epoch = -1;
        std::optional<std::string_view> metadata{std::string_view{}};
        std::int16_t error_code{};
        static void layout(auto& self, auto& io) {
          io(self.partition_index);
          io(self.committed_offset);
          io(self.committed_leader_epoch);
          io(self.metadata);
          io(self.error_code);
          io.end();
        }
      };
      std::string_view name{};
      std::vector<offset_fetch_response_partitions> partitions{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.partitions);
        io.end();
      }
    };
    std::string_view group_id{};
    std::vector<offset_fetch_response_topics> topics{};
    std::int16_t error_code = 0;
    static void layout(auto& self, auto& io) {
      io(self.group_id);
      io(self.topics);
      io(self.error_code);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<offset_fetch_response_topic> topics{};
  std::int16_t error_code = 0;
  std::vector<offset_fetch_response_group> groups{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 3)
      io(self.throttle_time_ms);
    if (io.version <= 7)
      io(self.topics);
    if (io.version >= 2 && io.version <= 7)
      io(self.error_code);
    if (io.version >= 8)
      io(self.groups);
    io.end();
  }
};

struct find_coordinator_request {
  static constexpr api_range api{10, 0, 4, 3};
  std::string_view key{};
  std::int8_t key_type = 0;
  std::vector<std::string_view> coordinator_keys{};
  static void layout(auto& self, auto& io) {
    if (io.version <= 3)
      io(self.key);
    if (io.version >= 1)
      io(self.key_type);
    if (io.version >= 4)
      io(self.coordinator_keys);
    io.end();
  }
};

struct find_coordinator_response {
  static constexpr api_range api{10, 0, 4, 3};
  struct coordinator {
    std::string_view key{};
    std::int32_t node_id{};
    std::string_view host{};
    std::int32_t port{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    static void layout(auto& self, auto& io) {
      io(self.key);
      io(self.node_id);
      io(self.host);
      io(self.port);
      io(self.error_code);
      io(self.error_message);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::int32_t node_id{};
  std::string_view host{};
  std::int32_t port{};
  std::vector<coordinator> coordinators{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    if (io.version <= 3)
      io(self.error_code);
    if (io.version >= 1 && io.version <= 3)
      io(self.error_message);
    if (io.version <= 3)
      io(self.node_id);
    if (io.version <= 3)
      io(self.host);
    if (io.version <= 3)
      io(self.port);
    if (io.version >= 4)
      io(self.coordinators);
    io.end();
  }
};

struct join_group_request {
  static constexpr api_range api{11, 0, 9, 6};
  struct join_group_request_protocol {
    std::string_view name{};
    byte_view metadata{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.metadata);
      io.end();
    }
  };
  std::string_view group_id{};
  std::int32_t session_timeout_ms{};
  std::int32_t rebalance_timeout_ms = -1;
  std::string_view member_id{};
  std::optional<std::string_view> group_instance_id{};
  std::string_view protocol_type{};
  std::vector<join_group_request_protocol> protocols{};
  std::optional<std::string_view> reason{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.session_timeout_ms);
    if (io.version >= 1)
      io(self.rebalance_timeout_ms);
    io(self.member_id);
    if (io.version >= 5)
      io(self.group_instance_id);
    io(self.protocol_type);
    io(self.protocols);
    if (io.version >= 8)
      io(self.reason);
    io.end();
  }
};

struct join_group_response {
  static constexpr api_range api{11, 0, 9, 6};
  struct join_group_response_member {
    std::string_view member_id{};
    std::optional<std::string_view> group_instance_id{};
    byte_view metadata{};
    static void layout(auto& self, auto& io) {
      io(self.member_id);
      if (io.version >= 5)
        io(self.group_instance_id);
      io(self.metadata);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::int32_t generation_id = -1;
  std::optional<std::string_view> protocol_type{};
  std::optional<std::string_view> protocol_name{std::string_view{}};
  std::string_view leader{};
  bool skip_assignment = false;
  std::string_view member_id{};
  std::vector<join_group_response_member> members{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 2)
      io(self.throttle_time_ms);
    io(self.error_code);
    io(self.generation_id);
    if (io.version >= 7)
      io(self.protocol_type);
    io(self.protocol_name);
    io(self.leader);
    if (io.version >= 9)
      io(self.skip_assignment);
    io(self.member_id);
    io(self.members);
    io.end();
  }
};

struct heartbeat_request {
  static constexpr api_range api{12, 0, 4, 4};
  std::string_view group_id{};
  std::int32_t generation_id{};
  std::string_view member_id{};
  std::optional<std::string_view> group_instance_id{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.generation_id);
    io(self.member_id);
    if (io.version >= 3)
      io(self.group_instance_id);
    io.end();
  }
};

struct heartbeat_response {
  static constexpr api_range api{12, 0, 4, 4};
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io(self.error_code);
    io.end();
  }
};

struct leave_group_request {
  static constexpr api_range api{13, 0, 5, 4};
  struct member_identity {
    std::string_view member_id{};
    std::optional<std::string_view> group_instance_id{};
    std::optional<std::string_view> reason{};
    static void layout(auto& self, auto& io) {
      io(self.member_id);
      io(self.group_instance_id);
      if (io.version >= 5)
        io(self.reason);
      io.end();
    }
  };
  std::string_view group_id{};
  std::string_view member_id{};
  std::vector<member_identity> members{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    if (io.version <= 2)
      io(self.member_id);
    if (io.version >= 3)
      io(self.members);
    io.end();
  }
};

struct leave_group_response {
  static constexpr api_range api{13, 0, 5, 4};
  struct member_response {
    std::string_view member_id{};
    std::optional<std::string_view> group_instance_id{std::string_view{}};
    std::int16_t error_code{};
    static void layout(auto& self, auto& io) {
      io(self.member_id);
      io(self.group_instance_id);
      io(self.error_code);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<member_response> members{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io(self.error_code);
    if (io.version >= 3)
      io(self.members);
    io.end();
  }
};

struct sync_group_request {
  static constexpr api_range api{14, 0, 5, 4};
  struct sync_group_request_assignment {
    std::string_view member_id{};
    byte_view assignment{};
    static void layout(auto& self, auto& io) {
      io(self.member_id);
      io(self.assignment);
      io.end();
    }
  };
  std::string_view group_id{};
  std::int32_t generation_id{};
  std::string_view member_id{};
  std::optional<std::string_view> group_instance_id{};
  std::optional<std::string_view> protocol_type{};
  std::optional<std::string_view> protocol_name{};
  std::vector<sync_group_request_assignment> assignments{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.generation_id);
    io(self.member_id);
    if (io.version >= 3)
      io(self.group_instance_id);
    if (io.version >= 5)
      io(self.protocol_type);
    if (io.version >= 5)
      io(self.protocol_name);
    io(self.assignments);
    io.end();
  }
};

struct sync_group_response {
  static constexpr api_range api{14, 0, 5, 4};
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> protocol_type{};
  std::optional<std::string_view> protocol_name{};
  byte_view assignment{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io(self.error_code);
    if (io.version >= 5)
      io(self.protocol_type);
    if (io.version >= 5)
      io(self.protocol_name);
    io(self.assignment);
    io.end();
  }
};

struct describe_groups_request {
  static constexpr api_range api{15, 0, 5, 5};
  std::vector<std::string_view> groups{};
  bool include_authorized_operations{};
  static void layout(auto& self, auto& io) {
    io(self.groups);
    if (io.version >= 3)
      io(self.include_authorized_operations);
    io.end();
  }
};

struct describe_groups_response {
  static constexpr api_range api{15, 0, 5, 5};
  struct described_group {
    struct described_group_member {
      std::string_view member_id{};
      std::optional<std::string_view> group_instance_id{};
      std::string_view client_id{};
      std::string_view client_host{};
      byte_view member_metadata{};
      byte_view member_assignment{};
      static void layout(auto& self, auto& io) {
        io(self.member_id);
        if (io.version >= 4)
          io(self.group_instance_id);
        io(self.client_id);
        io(self.client_host);
        io(self.member_metadata);
        io(self.member_assignment);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::string_view group_id{};
    std::string_view group_state{};
    std::string_view protocol_type{};
    std::string_view protocol_data{};
    std::vector<described_group_member> members{};
    std::int32_t authorized_operations = -2147483648;
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.group_id);
      io(self.group_state);
      io(self.protocol_type);
      io(self.protocol_data);
      io(self.members);
      if (io.version >= 3)
        io(self.authorized_operations);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<described_group> groups{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io(self.groups);
    io.end();
  }
};

struct list_groups_request {
  static constexpr api_range api{16, 0, 5, 3};
  std::vector<std::string_view> states_filter{};
  std::vector<std::string_view> types_filter{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 4)
      io(self.states_filter);
    if (io.version >= 5)
      io(self.types_filter);
    io.end();
  }
};

struct list_groups_response {
  static constexpr api_range api{16, 0, 5, 3};
  struct listed_group {
    std::string_view group_id{};
    std::string_view protocol_type{};
    std::string_view group_state{};
    std::string_view group_type{};
    static void layout(auto& self, auto& io) {
      io(self.group_id);
      io(self.protocol_type);
      if (io.version >= 4)
        io(self.group_state);
      if (io.version >= 5)
        io(self.group_type);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<listed_group> groups{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io(self.error_code);
    io(self.groups);
    io.end();
  }
};

struct sasl_handshake_request {
  static constexpr api_range api{17, 0, 1, 32767};
  std::string_view mechanism{};
  static void layout(auto& self, auto& io) {
    io(self.mechanism);
    io.end();
  }
};

struct sasl_handshake_response {
  static constexpr api_range api{17, 0, 1, 32767};
  std::int16_t error_code{};
  std::vector<std::string_view> mechanisms{};
  static void layout(auto& self, auto& io) {
    io(self.error_code);
    io(self.mechanisms);
    io.end();
  }
};

struct api_versions_request {
  static constexpr api_range api{18, 0, 4, 3};
  std::string_view client_software_name{};
  std::string_view client_software_version{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 3)
      io(self.client_software_name);
    if (io.version >= 3)
      io(self.client_software_version);
    io.end();
  }
};

struct api_versions_response {
  static constexpr api_range api{18, 0, 4, 3};
  struct api_version {
    std::int16_t api_key{};
    std::int16_t min_version{};
    std::int16_t max_version{};
    static void layout(auto& self, auto& io) {
      io(self.api_key);
      io(self.min_version);
      io(self.max_version);
      io.end();
    }
  };
  struct supported_feature_key {
    std::string_view name{};
    std::int16_t min_version{};
    std::int16_t max_version{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.min_version);
      io(self.max_version);
      io.end();
    }
  };
  struct finalized_feature_key {
    std::string_view name{};
    std::int16_t max_version_level{};
    std::int16_t min_version_level{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.max_version_level);
      io(self.min_version_level);
      io.end();
    }
  };
  std::int16_t error_code{};
  std::vector<api_version> api_keys{};
  std::int32_t throttle_time_ms{};
  std::vector<supported_feature_key> supported_features{};
  std::int64_t finalized_features_epoch = -1;
  std::vector<finalized_feature_key> finalized_features{};
  bool zk_migration_ready = false;
  static void layout(auto& self, auto& io) {
    io(self.error_code);
    io(self.api_keys);
    if (io.version >= 1)
      io(self.throttle_time_ms);
    io.end(tag<0>(self.supported_features), tag<1>(self.finalized_features_epoch, -1),
           tag<2>(self.finalized_features), tag<3>(self.zk_migration_ready));
  }
};

struct create_topics_request {
  static constexpr api_range api{19, 2, 7, 5};
  struct creatable_topic {
    struct creatable_replica_assignment {
      std::int32_t partition_index{};
      std::vector<std::int32_t> broker_ids{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.broker_ids);
        io.end();
      }
    };
    struct creatable_topic_config {
      std::string_view name{};
      std::optional<std::string_view> value{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.value);
        io.end();
      }
    };
    std::string_view name{};
    std::int32_t num_partitions{};
    std::int16_t replication_factor{};
    std::vector<creatable_replica_assignment> assignments{};
    std::vector<creatable_topic_config> configs{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.num_partitions);
      io(self.replication_factor);
      io(self.assignments);
      io(self.configs);
      io.end();
    }
  };
  std::vector<creatable_topic> topics{};
  std::int32_t timeout_ms = 60000;
  bool validate_only = false;
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io(self.timeout_ms);
    io(self.validate_only);
    io.end();
  }
};

struct create_topics_response {
  static constexpr api_range api{19, 2, 7, 5};
  struct creatable_topic_result {
    struct creatable_topic_configs {
      std::string_view name{};
      std::optional<std::string_view> value{std::string_view{}};
      bool read_only{};
      std::int8_t config_source = -1;
      bool is_sensitive{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.value);
        io(self.read_only);
        io(self.config_source);
        io(self.is_sensitive);
        io.end();
      }
    };
    std::string_view name{};
    uuid topic_id{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::int16_t topic_config_error_code{};
    std::int32_t num_partitions = -1;
    std::int16_t replication_factor = -1;
    std::optional<std::vector<creatable_topic_configs>> configs{
        std::vector<creatable_topic_configs>{}};
    static void layout(auto& self, auto& io) {
      io(self.name);
      if (io.version >= 7)
        io(self.topic_id);
      io(self.error_code);
      io(self.error_message);
      if (io.version >= 5)
        io(self.num_partitions);
      if (io.version >= 5)
        io(self.replication_factor);
      if (io.version >= 5)
        io(self.configs);
      io.end(tag<0>(self.topic_config_error_code));
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<creatable_topic_result> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct delete_topics_request {
  static constexpr api_range api{20, 1, 6, 4};
  struct delete_topic_state {
    std::optional<std::string_view> name{};
    uuid topic_id{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.topic_id);
      io.end();
    }
  };
  std::vector<delete_topic_state> topics{};
  std::vector<std::string_view> topic_names{};
  std::int32_t timeout_ms{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 6)
      io(self.topics);
    if (io.version <= 5)
      io(self.topic_names);
    io(self.timeout_ms);
    io.end();
  }
};

struct delete_topics_response {
  static constexpr api_range api{20, 1, 6, 4};
  struct deletable_topic_result {
    std::optional<std::string_view> name{std::string_view{}};
    uuid topic_id{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      if (io.version >= 6)
        io(self.topic_id);
      io(self.error_code);
      if (io.version >= 5)
        io(self.error_message);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<deletable_topic_result> responses{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.responses);
    io.end();
  }
};

struct delete_records_request {
  static constexpr api_range api{21, 0, 2, 2};
  struct delete_records_topic {
    struct delete_records_partition {
      std::int32_t partition_index{};
      std::int64_t offset{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.offset);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<delete_records_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::vector<delete_records_topic> topics{};
  std::int32_t timeout_ms{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io(self.timeout_ms);
    io.end();
  }
};

struct delete_records_response {
  static constexpr api_range api{21, 0, 2, 2};
  struct delete_records_topic_result {
    struct delete_records_partition_result {
      std::int32_t partition_index{};
      std::int64_t low_watermark{};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.low_watermark);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<delete_records_partition_result> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<delete_records_topic_result> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct init_producer_id_request {
  static constexpr api_range api{22, 0, 5, 2};
  std::optional<std::string_view> transactional_id{std::string_view{}};
  std::int32_t transaction_timeout_ms{};
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  static void layout(auto& self, auto& io) {
    io(self.transactional_id);
    io(self.transaction_timeout_ms);
    if (io.version >= 3)
      io(self.producer_id);
    if (io.version >= 3)
      io(self.producer_epoch);
    io.end();
  }
};

struct init_producer_id_response {
  static constexpr api_range api{22, 0, 5, 2};
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.producer_id);
    io(self.producer_epoch);
    io.end();
  }
};

struct offset_for_leader_epoch_request {
  static constexpr api_range api{23, 2, 4, 4};
  struct offset_for_leader_topic {
    struct offset_for_leader_partition {
      std::int32_t partition{};
      std::int32_t current_leader_epoch = -1;
      std::int32_t leader_epoch{};
      static void layout(auto& self, auto& io) {
        io(self.partition);
        io(self.current_leader_epoch);
        io(self.leader_epoch);
        io.end();
      }
    };
    std::string_view topic{};
    std::vector<offset_for_leader_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t replica_id = -2;
  std::vector<offset_for_leader_topic> topics{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 3)
      io(self.replica_id);
    io(self.topics);
    io.end();
  }
};

struct offset_for_leader_epoch_response {
  static constexpr api_range api{23, 2, 4, 4};
  struct offset_for_leader_topic_result {
    struct epoch_end_offset {
      std::int16_t error_code{};
      std::int32_t partition{};
      std::int32_t leader_epoch = -1;
      std::int64_t end_offset = -1;
      static void layout(auto& self, auto& io) {
        io(self.error_code);
        io(self.partition);
        io(self.leader_epoch);
        io(self.end_offset);
        io.end();
      }
    };
    std::string_view topic{};
    std::vector<epoch_end_offset> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<offset_for_leader_topic_result> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct describe_configs_request {
  static constexpr api_range api{32, 1, 4, 4};
  struct describe_configs_resource {
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::optional<std::vector<std::string_view>> configuration_keys{
        std::vector<std::string_view>{}};
    static void layout(auto& self, auto& io) {
      io(self.resource_type);
      io(self.resource_name);
      io(self.configuration_keys);
      io.end();
    }
  };
  std::vector<describe_configs_resource> resources{};
  bool include_synonyms = false;
  bool include_documentation = false;
  static void layout(auto& self, auto& io) {
    io(self.resources);
    io(self.include_synonyms);
    if (io.version >= 3)
      io(self.include_documentation);
    io.end();
  }
};

struct describe_configs_response {
  static constexpr api_range api{32, 1, 4, 4};
  struct describe_configs_result {
    struct describe_configs_resource_result {
      struct describe_configs_synonym {
        std::string_view name{};
        std::optional<std::string_view> value{std::string_view{}};
        std::int8_t source{};
        static void layout(auto& self, auto& io) {
          io(self.name);
          io(self.value);
          io(self.source);
          io.end();
        }
      };
      std::string_view name{};
      std::optional<std::string_view> value{std::string_view{}};
      bool read_only{};
      std::int8_t config_source = -1;
      bool is_sensitive{};
      std::vector<describe_configs_synonym> synonyms{};
      std::int8_t config_type = 0;
      std::optional<std::string_view> documentation{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.value);
        io(self.read_only);
        io(self.config_source);
        io(self.is_sensitive);
        io(self.synonyms);
        if (io.version >= 3)
          io(self.config_type);
        if (io.version >= 3)
          io(self.documentation);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::vector<describe_configs_resource_result> configs{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.resource_type);
      io(self.resource_name);
      io(self.configs);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<describe_configs_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct sasl_authenticate_request {
  static constexpr api_range api{36, 0, 2, 2};
  byte_view auth_bytes{};
  static void layout(auto& self, auto& io) {
    io(self.auth_bytes);
    io.end();
  }
};

struct sasl_authenticate_response {
  static constexpr api_range api{36, 0, 2, 2};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  byte_view auth_bytes{};
  std::int64_t session_lifetime_ms = 0;
  static void layout(auto& self, auto& io) {
    io(self.error_code);
    io(self.error_message);
    io(self.auth_bytes);
    if (io.version >= 1)
      io(self.session_lifetime_ms);
    io.end();
  }
};

struct create_partitions_request {
  static constexpr api_range api{37, 0, 3, 2};
  struct create_partitions_topic {
    struct create_partitions_assignment {
      std::vector<std::int32_t> broker_ids{};
      static void layout(auto& self, auto& io) {
        io(self.broker_ids);
        io.end();
      }
    };
    std::string_view name{};
    std::int32_t count{};
    std::optional<std::vector<create_partitions_assignment>> assignments{
        std::vector<create_partitions_assignment>{}};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.count);
      io(self.assignments);
      io.end();
    }
  };
  std::vector<create_partitions_topic> topics{};
  std::int32_t timeout_ms{};
  bool validate_only{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io(self.timeout_ms);
    io(self.validate_only);
    io.end();
  }
};

struct create_partitions_response {
  static constexpr api_range api{37, 0, 3, 2};
  struct create_partitions_topic_result {
    std::string_view name{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.error_code);
      io(self.error_message);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<create_partitions_topic_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct delete_groups_request {
  static constexpr api_range api{42, 0, 2, 2};
  std::vector<std::string_view> groups_names{};
  static void layout(auto& self, auto& io) {
    io(self.groups_names);
    io.end();
  }
};

struct delete_groups_response {
  static constexpr api_range api{42, 0, 2, 2};
  struct deletable_group_result {
    std::string_view group_id{};
    std::int16_t error_code{};
    static void layout(auto& self, auto& io) {
      io(self.group_id);
      io(self.error_code);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<deletable_group_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct alter_configs_request {
  static constexpr api_range api{33, 0, 2, 2};
  struct alter_configs_resource {
    struct alterable_config {
      std::string_view name{};
      std::optional<std::string_view> value{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.value);
        io.end();
      }
    };
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::vector<alterable_config> configs{};
    static void layout(auto& self, auto& io) {
      io(self.resource_type);
      io(self.resource_name);
      io(self.configs);
      io.end();
    }
  };
  std::vector<alter_configs_resource> resources{};
  bool validate_only{};
  static void layout(auto& self, auto& io) {
    io(self.resources);
    io(self.validate_only);
    io.end();
  }
};

struct alter_configs_response {
  static constexpr api_range api{33, 0, 2, 2};
  struct alter_configs_resource_response {
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::int8_t resource_type{};
    std::string_view resource_name{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.resource_type);
      io(self.resource_name);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<alter_configs_resource_response> responses{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.responses);
    io.end();
  }
};

struct incremental_alter_configs_request {
  static constexpr api_range api{44, 0, 1, 1};
  struct alter_configs_resource {
    struct alterable_config {
      std::string_view name{};
      std::int8_t config_operation{};
      std::optional<std::string_view> value{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.config_operation);
        io(self.value);
        io.end();
      }
    };
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::vector<alterable_config> configs{};
    static void layout(auto& self, auto& io) {
      io(self.resource_type);
      io(self.resource_name);
      io(self.configs);
      io.end();
    }
  };
  std::vector<alter_configs_resource> resources{};
  bool validate_only{};
  static void layout(auto& self, auto& io) {
    io(self.resources);
    io(self.validate_only);
    io.end();
  }
};

struct incremental_alter_configs_response {
  static constexpr api_range api{44, 0, 1, 1};
  struct alter_configs_resource_response {
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::int8_t resource_type{};
    std::string_view resource_name{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.resource_type);
      io(self.resource_name);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<alter_configs_resource_response> responses{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.responses);
    io.end();
  }
};

struct describe_cluster_request {
  static constexpr api_range api{60, 0, 2, 0};
  bool include_cluster_authorized_operations{};
  std::int8_t endpoint_type = 1;
  bool include_fenced_brokers{};
  static void layout(auto& self, auto& io) {
    io(self.include_cluster_authorized_operations);
    if (io.version >= 1)
      io(self.endpoint_type);
    if (io.version >= 2)
      io(self.include_fenced_brokers);
    io.end();
  }
};

struct describe_cluster_response {
  static constexpr api_range api{60, 0, 2, 0};
  struct describe_cluster_broker {
    std::int32_t broker_id{};
    std::string_view host{};
    std::int32_t port{};
    std::optional<std::string_view> rack{};
    bool is_fenced{};
    static void layout(auto& self, auto& io) {
      io(self.broker_id);
      io(self.host);
      io(self.port);
      io(self.rack);
      if (io.version >= 2)
        io(self.is_fenced);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{};
  std::int8_t endpoint_type = 1;
  std::string_view cluster_id{};
  std::int32_t controller_id = -1;
  std::vector<describe_cluster_broker> brokers{};
  std::int32_t cluster_authorized_operations = -2147483648;
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    if (io.version >= 1)
      io(self.endpoint_type);
    io(self.cluster_id);
    io(self.controller_id);
    io(self.brokers);
    io(self.cluster_authorized_operations);
    io.end();
  }
};

struct describe_acls_request {
  static constexpr api_range api{29, 1, 3, 2};
  std::int8_t resource_type_filter{};
  std::optional<std::string_view> resource_name_filter{std::string_view{}};
  std::int8_t pattern_type_filter = 3;
  std::optional<std::string_view> principal_filter{std::string_view{}};
  std::optional<std::string_view> host_filter{std::string_view{}};
  std::int8_t operation{};
  std::int8_t permission_type{};
  static void layout(auto& self, auto& io) {
    io(self.resource_type_filter);
    io(self.resource_name_filter);
    io(self.pattern_type_filter);
    io(self.principal_filter);
    io(self.host_filter);
    io(self.operation);
    io(self.permission_type);
    io.end();
  }
};

struct describe_acls_response {
  static constexpr api_range api{29, 1, 3, 2};
  struct describe_acls_resource {
    struct acl_description {
      std::string_view principal{};
      std::string_view host{};
      std::int8_t operation{};
      std::int8_t permission_type{};
      static void layout(auto& self, auto& io) {
        io(self.principal);
        io(self.host);
        io(self.operation);
        io(self.permission_type);
        io.end();
      }
    };
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::int8_t pattern_type = 3;
    std::vector<acl_description> acls{};
    static void layout(auto& self, auto& io) {
      io(self.resource_type);
      io(self.resource_name);
      io(self.pattern_type);
      io(self.acls);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::vector<describe_acls_resource> resources{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    io(self.resources);
    io.end();
  }
};

struct create_acls_request {
  static constexpr api_range api{30, 1, 3, 2};
  struct acl_creation {
    std::int8_t resource_type{};
    std::string_view resource_name{};
    std::int8_t resource_pattern_type = 3;
    std::string_view principal{};
    std::string_view host{};
    std::int8_t operation{};
    std::int8_t permission_type{};
    static void layout(auto& self, auto& io) {
      io(self.resource_type);
      io(self.resource_name);
      io(self.resource_pattern_type);
      io(self.principal);
      io(self.host);
      io(self.operation);
      io(self.permission_type);
      io.end();
    }
  };
  std::vector<acl_creation> creations{};
  static void layout(auto& self, auto& io) {
    io(self.creations);
    io.end();
  }
};

struct create_acls_response {
  static constexpr api_range api{30, 1, 3, 2};
  struct acl_creation_result {
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<acl_creation_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct delete_acls_request {
  static constexpr api_range api{31, 1, 3, 2};
  struct delete_acls_filter {
    std::int8_t resource_type_filter{};
    std::optional<std::string_view> resource_name_filter{std::string_view{}};
    std::int8_t pattern_type_filter = 3;
    std::optional<std::string_view> principal_filter{std::string_view{}};
    std::optional<std::string_view> host_filter{std::string_view{}};
    std::int8_t operation{};
    std::int8_t permission_type{};
    static void layout(auto& self, auto& io) {
      io(self.resource_type_filter);
      io(self.resource_name_filter);
      io(self.pattern_type_filter);
      io(self.principal_filter);
      io(self.host_filter);
      io(self.operation);
      io(self.permission_type);
      io.end();
    }
  };
  std::vector<delete_acls_filter> filters{};
  static void layout(auto& self, auto& io) {
    io(self.filters);
    io.end();
  }
};

struct delete_acls_response {
  static constexpr api_range api{31, 1, 3, 2};
  struct delete_acls_filter_result {
    struct delete_acls_matching_acl {
      std::int16_t error_code{};
      std::optional<std::string_view> error_message{std::string_view{}};
      std::int8_t resource_type{};
      std::string_view resource_name{};
      std::int8_t pattern_type = 3;
      std::string_view principal{};
      std::string_view host{};
      std::int8_t operation{};
      std::int8_t permission_type{};
      static void layout(auto& self, auto& io) {
        io(self.error_code);
        io(self.error_message);
        io(self.resource_type);
        io(self.resource_name);
        io(self.pattern_type);
        io(self.principal);
        io(self.host);
        io(self.operation);
        io(self.permission_type);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::vector<delete_acls_matching_acl> matching_acls{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.matching_acls);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<delete_acls_filter_result> filter_results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.filter_results);
    io.end();
  }
};

struct describe_log_dirs_request {
  static constexpr api_range api{35, 1, 4, 2};
  struct describable_log_dir_topic {
    std::string_view topic{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic);
      io(self.partitions);
      io.end();
    }
  };
  std::optional<std::vector<describable_log_dir_topic>> topics{
      std::vector<describable_log_dir_topic>{}};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io.end();
  }
};

struct describe_log_dirs_response {
  static constexpr api_range api{35, 1, 4, 2};
  struct describe_log_dirs_result {
    struct describe_log_dirs_topic {
      struct describe_log_dirs_partition {
        std::int32_t partition_index{};
        std::int64_t partition_size{};
        std::int64_t offset_lag{};
        bool is_future_key{};
        static void layout(auto& self, auto& io) {
          io(self.partition_index);
          io(self.partition_size);
          io(self.offset_lag);
          io(self.is_future_key);
          io.end();
        }
      };
      std::string_view name{};
      std::vector<describe_log_dirs_partition> partitions{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.partitions);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::string_view log_dir{};
    std::vector<describe_log_dirs_topic> topics{};
    std::int64_t total_bytes = -1;
    std::int64_t usable_bytes = -1;
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.log_dir);
      io(self.topics);
      if (io.version >= 4)
        io(self.total_bytes);
      if (io.version >= 4)
        io(self.usable_bytes);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<describe_log_dirs_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    if (io.version >= 3)
      io(self.error_code);
    io(self.results);
    io.end();
  }
};

struct offset_delete_request {
  static constexpr api_range api{47, 0, 0, 32767};
  struct offset_delete_request_topic {
    struct offset_delete_request_partition {
      std::int32_t partition_index{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<offset_delete_request_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::string_view group_id{};
  std::vector<offset_delete_request_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.topics);
    io.end();
  }
};

struct offset_delete_response {
  static constexpr api_range api{47, 0, 0, 32767};
  struct offset_delete_response_topic {
    struct offset_delete_response_partition {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<offset_delete_response_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int16_t error_code{};
  std::int32_t throttle_time_ms{};
  std::vector<offset_delete_response_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.error_code);
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct describe_client_quotas_request {
  static constexpr api_range api{48, 0, 1, 1};
  struct component_data {
    std::string_view entity_type{};
    std::int8_t match_type{};
    std::optional<std::string_view> match{std::string_view{}};
    static void layout(auto& self, auto& io) {
      io(self.entity_type);
      io(self.match_type);
      io(self.match);
      io.end();
    }
  };
  std::vector<component_data> components{};
  bool strict{};
  static void layout(auto& self, auto& io) {
    io(self.components);
    io(self.strict);
    io.end();
  }
};

struct describe_client_quotas_response {
  static constexpr api_range api{48, 0, 1, 1};
  struct entry_data {
    struct entity_data {
      std::string_view entity_type{};
      std::optional<std::string_view> entity_name{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.entity_type);
        io(self.entity_name);
        io.end();
      }
    };
    struct value_data {
      std::string_view key{};
      double value{};
      static void layout(auto& self, auto& io) {
        io(self.key);
        io(self.value);
        io.end();
      }
    };
    std::vector<entity_data> entity{};
    std::vector<value_data> values{};
    static void layout(auto& self, auto& io) {
      io(self.entity);
      io(self.values);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::optional<std::vector<entry_data>> entries{std::vector<entry_data>{}};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    io(self.entries);
    io.end();
  }
};

struct alter_client_quotas_request {
  static constexpr api_range api{49, 0, 1, 1};
  struct entry_data {
    struct entity_data {
      std::string_view entity_type{};
      std::optional<std::string_view> entity_name{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.entity_type);
        io(self.entity_name);
        io.end();
      }
    };
    struct op_data {
      std::string_view key{};
      double value{};
      bool remove{};
      static void layout(auto& self, auto& io) {
        io(self.key);
        io(self.value);
        io(self.remove);
        io.end();
      }
    };
    std::vector<entity_data> entity{};
    std::vector<op_data> ops{};
    static void layout(auto& self, auto& io) {
      io(self.entity);
      io(self.ops);
      io.end();
    }
  };
  std::vector<entry_data> entries{};
  bool validate_only{};
  static void layout(auto& self, auto& io) {
    io(self.entries);
    io(self.validate_only);
    io.end();
  }
};

struct alter_client_quotas_response {
  static constexpr api_range api{49, 0, 1, 1};
  struct entry_data {
    struct entity_data {
      std::string_view entity_type{};
      std::optional<std::string_view> entity_name{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.entity_type);
        io(self.entity_name);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::vector<entity_data> entity{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.entity);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<entry_data> entries{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.entries);
    io.end();
  }
};

struct consumer_group_heartbeat_request {
  static constexpr api_range api{68, 0, 1, 0};
  struct topic_partitions_item {
    uuid topic_id{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_id);
      io(self.partitions);
      io.end();
    }
  };
  std::string_view group_id{};
  std::string_view member_id{};
  std::int32_t member_epoch{};
  std::optional<std::string_view> instance_id{};
  std::optional<std::string_view> rack_id{};
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string_view>> subscribed_topic_names{};
  std::optional<std::string_view> subscribed_topic_regex{};
  std::optional<std::string_view> server_assignor{};
  std::optional<std::vector<topic_partitions_item>> topic_partitions{};
  static void layout(auto& self, auto& io) {
    io(self.group_id);
    io(self.member_id);
    io(self.member_epoch);
    io(self.instance_id);
    io(self.rack_id);
    io(self.rebalance_timeout_ms);
    io(self.subscribed_topic_names);
    if (io.version >= 1)
      io(self.subscribed_topic_regex);
    io(self.server_assignor);
    io(self.topic_partitions);
    io.end();
  }
};

struct consumer_group_heartbeat_response {
  static constexpr api_range api{68, 0, 1, 0};
  struct topic_partitions_item {
    uuid topic_id{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_id);
      io(self.partitions);
      io.end();
    }
  };
  struct assignment_item {
    std::vector<topic_partitions_item> topic_partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{};
  std::optional<std::string_view> member_id{};
  std::int32_t member_epoch{};
  std::int32_t heartbeat_interval_ms{};
  std::optional<assignment_item> assignment{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    io(self.member_id);
    io(self.member_epoch);
    io(self.heartbeat_interval_ms);
    io(self.assignment);
    io.end();
  }
};

struct consumer_group_describe_request {
  static constexpr api_range api{69, 0, 1, 0};
  std::vector<std::string_view> group_ids{};
  bool include_authorized_operations{};
  static void layout(auto& self, auto& io) {
    io(self.group_ids);
    io(self.include_authorized_operations);
    io.end();
  }
};

struct consumer_group_describe_response {
  static constexpr api_range api{69, 0, 1, 0};
  struct topic_partitions_item {
    uuid topic_id{};
    std::string_view topic_name{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_id);
      io(self.topic_name);
      io(self.partitions);
      io.end();
    }
  };
  struct assignment_item {
    std::vector<topic_partitions_item> topic_partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_partitions);
      io.end();
    }
  };
  struct described_group {
    struct member {
      std::string_view member_id{};
      std::optional<std::string_view> instance_id{};
      std::optional<std::string_view> rack_id{};
      std::int32_t member_epoch{};
      std::string_view client_id{};
      std::string_view client_host{};
      std::vector<std::string_view> subscribed_topic_names{};
      std::optional<std::string_view> subscribed_topic_regex{};
      assignment_item assignment{};
      assignment_item target_assignment{};
      std::int8_t member_type = -1;
      static void layout(auto& self, auto& io) {
        io(self.member_id);
        io(self.instance_id);
        io(self.rack_id);
        io(self.member_epoch);
        io(self.client_id);
        io(self.client_host);
        io(self.subscribed_topic_names);
        io(self.subscribed_topic_regex);
        io(self.assignment);
        io(self.target_assignment);
        if (io.version >= 1)
          io(self.member_type);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{};
    std::string_view group_id{};
    std::string_view group_state{};
    std::int32_t group_epoch{};
    std::int32_t assignment_epoch{};
    std::string_view assignor_name{};
    std::vector<member> members{};
    std::int32_t authorized_operations = -2147483648;
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.error_message);
      io(self.group_id);
      io(self.group_state);
      io(self.group_epoch);
      io(self.assignment_epoch);
      io(self.assignor_name);
      io(self.members);
      io(self.authorized_operations);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<described_group> groups{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.groups);
    io.end();
  }
};

struct describe_user_scram_credentials_request {
  static constexpr api_range api{50, 0, 0, 0};
  struct user_name {
    std::string_view name{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io.end();
    }
  };
  std::optional<std::vector<user_name>> users{std::vector<user_name>{}};
  static void layout(auto& self, auto& io) {
    io(self.users);
    io.end();
  }
};

struct describe_user_scram_credentials_response {
  static constexpr api_range api{50, 0, 0, 0};
  struct describe_user_scram_credentials_result {
    struct credential_info {
      std::int8_t mechanism{};
      std::int32_t iterations{};
      static void layout(auto& self, auto& io) {
        io(self.mechanism);
        io(self.iterations);
        io.end();
      }
    };
    std::string_view user{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    std::vector<credential_info> credential_infos{};
    static void layout(auto& self, auto& io) {
      io(self.user);
      io(self.error_code);
      io(self.error_message);
      io(self.credential_infos);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::vector<describe_user_scram_credentials_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    io(self.results);
    io.end();
  }
};

struct alter_user_scram_credentials_request {
  static constexpr api_range api{51, 0, 0, 0};
  struct scram_credential_deletion {
    std::string_view name{};
    std::int8_t mechanism{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.mechanism);
      io.end();
    }
  };
  struct scram_credential_upsertion {
    std::string_view name{};
    std::int8_t mechanism{};
    std::int32_t iterations{};
    byte_view salt{};
    byte_view salted_password{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.mechanism);
      io(self.iterations);
      io(self.salt);
      io(self.salted_password);
      io.end();
    }
  };
  std::vector<scram_credential_deletion> deletions{};
  std::vector<scram_credential_upsertion> upsertions{};
  static void layout(auto& self, auto& io) {
    io(self.deletions);
    io(self.upsertions);
    io.end();
  }
};

struct alter_user_scram_credentials_response {
  static constexpr api_range api{51, 0, 0, 0};
  struct alter_user_scram_credentials_result {
    std::string_view user{};
    std::int16_t error_code{};
    std::optional<std::string_view> error_message{std::string_view{}};
    static void layout(auto& self, auto& io) {
      io(self.user);
      io(self.error_code);
      io(self.error_message);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<alter_user_scram_credentials_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct alter_replica_log_dirs_request {
  static constexpr api_range api{34, 1, 2, 2};
  struct alter_replica_log_dir {
    struct alter_replica_log_dir_topic {
      std::string_view name{};
      std::vector<std::int32_t> partitions{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.partitions);
        io.end();
      }
    };
    std::string_view path{};
    std::vector<alter_replica_log_dir_topic> topics{};
    static void layout(auto& self, auto& io) {
      io(self.path);
      io(self.topics);
      io.end();
    }
  };
  std::vector<alter_replica_log_dir> dirs{};
  static void layout(auto& self, auto& io) {
    io(self.dirs);
    io.end();
  }
};

struct alter_replica_log_dirs_response {
  static constexpr api_range api{34, 1, 2, 2};
  struct alter_replica_log_dir_topic_result {
    struct alter_replica_log_dir_partition_result {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view topic_name{};
    std::vector<alter_replica_log_dir_partition_result> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<alter_replica_log_dir_topic_result> results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results);
    io.end();
  }
};

struct elect_leaders_request {
  static constexpr api_range api{43, 0, 2, 2};
  struct topic_partitions_item {
    std::string_view topic{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic);
      io(self.partitions);
      io.end();
    }
  };
  std::int8_t election_type{};
  std::optional<std::vector<topic_partitions_item>> topic_partitions{
      std::vector<topic_partitions_item>{}};
  std::int32_t timeout_ms = 60000;
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.election_type);
    io(self.topic_partitions);
    io(self.timeout_ms);
    io.end();
  }
};

struct elect_leaders_response {
  static constexpr api_range api{43, 0, 2, 2};
  struct replica_election_result {
    struct partition_result_item {
      std::int32_t partition_id{};
      std::int16_t error_code{};
      std::optional<std::string_view> error_message{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.partition_id);
        io(self.error_code);
        io(self.error_message);
        io.end();
      }
    };
    std::string_view topic{};
    std::vector<partition_result_item> partition_result{};
    static void layout(auto& self, auto& io) {
      io(self.topic);
      io(self.partition_result);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<replica_election_result> replica_election_results{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    if (io.version >= 1)
      io(self.error_code);
    io(self.replica_election_results);
    io.end();
  }
};

struct alter_partition_reassignments_request {
  static constexpr api_range api{45, 0, 1, 0};
  struct reassignable_topic {
    struct reassignable_partition {
      std::int32_t partition_index{};
      std::optional<std::vector<std::int32_t>> replicas{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.replicas);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<reassignable_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t timeout_ms = 60000;
  bool allow_replication_factor_change = true;
  std::vector<reassignable_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.timeout_ms);
    if (io.version >= 1)
      io(self.allow_replication_factor_change);
    io(self.topics);
    io.end();
  }
};

struct alter_partition_reassignments_response {
  static constexpr api_range api{45, 0, 1, 0};
  struct reassignable_topic_response {
    struct reassignable_partition_response {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      std::optional<std::string_view> error_message{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io(self.error_message);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<reassignable_partition_response> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  bool allow_replication_factor_change = true;
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::vector<reassignable_topic_response> responses{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    if (io.version >= 1)
      io(self.allow_replication_factor_change);
    io(self.error_code);
    io(self.error_message);
    io(self.responses);
    io.end();
  }
};

struct list_partition_reassignments_request {
  static constexpr api_range api{46, 0, 0, 0};
  struct list_partition_reassignments_topics {
    std::string_view name{};
    std::vector<std::int32_t> partition_indexes{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partition_indexes);
      io.end();
    }
  };
  std::int32_t timeout_ms = 60000;
  std::optional<std::vector<list_partition_reassignments_topics>> topics{};
  static void layout(auto& self, auto& io) {
    io(self.timeout_ms);
    io(self.topics);
    io.end();
  }
};

struct list_partition_reassignments_response {
  static constexpr api_range api{46, 0, 0, 0};
  struct ongoing_topic_reassignment {
    struct ongoing_partition_reassignment {
      std::int32_t partition_index{};
      std::vector<std::int32_t> replicas{};
      std::vector<std::int32_t> adding_replicas{};
      std::vector<std::int32_t> removing_replicas{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.replicas);
        io(self.adding_replicas);
        io(self.removing_replicas);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<ongoing_partition_reassignment> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::vector<ongoing_topic_reassignment> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.error_message);
    io(self.topics);
    io.end();
  }
};

struct describe_quorum_request {
  static constexpr api_range api{55, 0, 2, 0};
  struct topic_data {
    struct partition_data {
      std::int32_t partition_index{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io.end();
      }
    };
    std::string_view topic_name{};
    std::vector<partition_data> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_name);
      io(self.partitions);
      io.end();
    }
  };
  std::vector<topic_data> topics{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io.end();
  }
};

struct describe_quorum_response {
  static constexpr api_range api{55, 0, 2, 0};
  struct replica_state {
    std::int32_t replica_id{};
    uuid replica_directory_id{};
    std::int64_t log_end_offset{};
    std::int64_t last_fetch_timestamp = -1;
    std::int64_t last_caught_up_timestamp = -1;
    static void layout(auto& self, auto& io) {
      io(self.replica_id);
      if (io.version >= 2)
        io(self.replica_directory_id);
      io(self.log_end_offset);
      if (io.version >= 1)
        io(self.last_fetch_timestamp);
      if (io.version >= 1)
        io(self.last_caught_up_timestamp);
      io.end();
    }
  };
  struct topic_data {
    struct partition_data {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      std::optional<std::string_view> error_message{std::string_view{}};
      std::int32_t leader_id{};
      std::int32_t leader_epoch{};
      std::int64_t high_watermark{};
      std::vector<replica_state> current_voters{};
      std::vector<replica_state> observers{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        if (io.version >= 2)
          io(self.error_message);
        io(self.leader_id);
        io(self.leader_epoch);
        io(self.high_watermark);
        io(self.current_voters);
        io(self.observers);
        io.end();
      }
    };
    std::string_view topic_name{};
    std::vector<partition_data> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.topic_name);
      io(self.partitions);
      io.end();
    }
  };
  struct node {
    struct listener {
      std::string_view name{};
      std::string_view host{};
      std::uint16_t port{};
      static void layout(auto& self, auto& io) {
        io(self.name);
        io(self.host);
        io(self.port);
        io.end();
      }
    };
    std::int32_t node_id{};
    std::vector<listener> listeners{};
    static void layout(auto& self, auto& io) {
      io(self.node_id);
      io(self.listeners);
      io.end();
    }
  };
  std::int16_t error_code{};
  std::optional<std::string_view> error_message{std::string_view{}};
  std::vector<topic_data> topics{};
  std::vector<node> nodes{};
  static void layout(auto& self, auto& io) {
    io(self.error_code);
    if (io.version >= 2)
      io(self.error_message);
    io(self.topics);
    if (io.version >= 2)
      io(self.nodes);
    io.end();
  }
};

struct list_config_resources_request {
  static constexpr api_range api{74, 0, 1, 0};
  std::vector<std::int8_t> resource_types{};
  static void layout(auto& self, auto& io) {
    if (io.version >= 1)
      io(self.resource_types);
    io.end();
  }
};

struct list_config_resources_response {
  static constexpr api_range api{74, 0, 1, 0};
  struct config_resource {
    std::string_view resource_name{};
    std::int8_t resource_type = 16;
    static void layout(auto& self, auto& io) {
      io(self.resource_name);
      if (io.version >= 1)
        io(self.resource_type);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<config_resource> config_resources{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.config_resources);
    io.end();
  }
};

struct describe_topic_partitions_request {
  static constexpr api_range api{75, 0, 0, 0};
  struct topic_request {
    std::string_view name{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io.end();
    }
  };
  struct cursor_item {
    std::string_view topic_name{};
    std::int32_t partition_index{};
    static void layout(auto& self, auto& io) {
      io(self.topic_name);
      io(self.partition_index);
      io.end();
    }
  };
  std::vector<topic_request> topics{};
  std::int32_t response_partition_limit = 2000;
  std::optional<cursor_item> cursor{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io(self.response_partition_limit);
    io(self.cursor);
    io.end();
  }
};

struct describe_topic_partitions_response {
  static constexpr api_range api{75, 0, 0, 0};
  struct describe_topic_partitions_response_topic {
    struct describe_topic_partitions_response_partition {
      std::int16_t error_code{};
      std::int32_t partition_index{};
      std::int32_t leader_id{};
      std::int32_t leader_epoch = -1;
      std::vector<std::int32_t> replica_nodes{};
      std::vector<std::int32_t> isr_nodes{};
      std::optional<std::vector<std::int32_t>> eligible_leader_replicas{};
      std::optional<std::vector<std::int32_t>> last_known_elr{};
      std::vector<std::int32_t> offline_replicas{};
      static void layout(auto& self, auto& io) {
        io(self.error_code);
        io(self.partition_index);
        io(self.leader_id);
        io(self.leader_epoch);
        io(self.replica_nodes);
        io(self.isr_nodes);
        io(self.eligible_leader_replicas);
        io(self.last_known_elr);
        io(self.offline_replicas);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::optional<std::string_view> name{std::string_view{}};
    uuid topic_id{};
    bool is_internal = false;
    std::vector<describe_topic_partitions_response_partition> partitions{};
    std::int32_t topic_authorized_operations = -2147483648;
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.name);
      io(self.topic_id);
      io(self.is_internal);
      io(self.partitions);
      io(self.topic_authorized_operations);
      io.end();
    }
  };
  struct cursor {
    std::string_view topic_name{};
    std::int32_t partition_index{};
    static void layout(auto& self, auto& io) {
      io(self.topic_name);
      io(self.partition_index);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<describe_topic_partitions_response_topic> topics{};
  std::optional<cursor> next_cursor{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io(self.next_cursor);
    io.end();
  }
};

struct add_partitions_to_txn_request {
  static constexpr api_range api{24, 0, 3, 3};
  struct add_partitions_to_txn_topic {
    std::string_view name{};
    std::vector<std::int32_t> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::string_view v3_and_below_transactional_id{};
  std::int64_t v3_and_below_producer_id{};
  std::int16_t v3_and_below_producer_epoch{};
  std::vector<add_partitions_to_txn_topic> v3_and_below_topics{};
  static void layout(auto& self, auto& io) {
    io(self.v3_and_below_transactional_id);
    io(self.v3_and_below_producer_id);
    io(self.v3_and_below_producer_epoch);
    io(self.v3_and_below_topics);
    io.end();
  }
};

struct add_partitions_to_txn_response {
  static constexpr api_range api{24, 0, 3, 3};
  struct add_partitions_to_txn_partition_result {
    std::int32_t partition_index{};
    std::int16_t partition_error_code{};
    static void layout(auto& self, auto& io) {
      io(self.partition_index);
      io(self.partition_error_code);
      io.end();
    }
  };
  struct add_partitions_to_txn_topic_result {
    std::string_view name{};
    std::vector<add_partitions_to_txn_partition_result> results_by_partition{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.results_by_partition);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<add_partitions_to_txn_topic_result> results_by_topic_v3_and_below{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.results_by_topic_v3_and_below);
    io.end();
  }
};

struct add_offsets_to_txn_request {
  static constexpr api_range api{25, 0, 4, 3};
  std::string_view transactional_id{};
  std::int64_t producer_id{};
  std::int16_t producer_epoch{};
  std::string_view group_id{};
  static void layout(auto& self, auto& io) {
    io(self.transactional_id);
    io(self.producer_id);
    io(self.producer_epoch);
    io(self.group_id);
    io.end();
  }
};

struct add_offsets_to_txn_response {
  static constexpr api_range api{25, 0, 4, 3};
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io.end();
  }
};

struct end_txn_request {
  static constexpr api_range api{26, 0, 5, 3};
  std::string_view transactional_id{};
  std::int64_t producer_id{};
  std::int16_t producer_epoch{};
  bool committed{};
  static void layout(auto& self, auto& io) {
    io(self.transactional_id);
    io(self.producer_id);
    io(self.producer_epoch);
    io(self.committed);
    io.end();
  }
};

struct end_txn_response {
  static constexpr api_range api{26, 0, 5, 3};
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    if (io.version >= 5)
      io(self.producer_id);
    if (io.version >= 5)
      io(self.producer_epoch);
    io.end();
  }
};

struct txn_offset_commit_request {
  static constexpr api_range api{28, 0, 5, 3};
  struct txn_offset_commit_request_topic {
    struct txn_offset_commit_request_partition {
      std::int32_t partition_index{};
      std::int64_t committed_offset{};
      std::int32_t committed_leader_epoch = -1;
      std::optional<std::string_view> committed_metadata{std::string_view{}};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.committed_offset);
        if (io.version >= 2)
          io(self.committed_leader_epoch);
        io(self.committed_metadata);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<txn_offset_commit_request_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::string_view transactional_id{};
  std::string_view group_id{};
  std::int64_t producer_id{};
  std::int16_t producer_epoch{};
  std::int32_t generation_id_or_member_epoch = -1;
  std::string_view member_id{};
  std::optional<std::string_view> group_instance_id{};
  std::vector<txn_offset_commit_request_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.transactional_id);
    io(self.group_id);
    io(self.producer_id);
    io(self.producer_epoch);
    if (io.version >= 3)
      io(self.generation_id_or_member_epoch);
    if (io.version >= 3)
      io(self.member_id);
    if (io.version >= 3)
      io(self.group_instance_id);
    io(self.topics);
    io.end();
  }
};

struct txn_offset_commit_response {
  static constexpr api_range api{28, 0, 5, 3};
  struct txn_offset_commit_response_topic {
    struct txn_offset_commit_response_partition {
      std::int32_t partition_index{};
      std::int16_t error_code{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<txn_offset_commit_response_partition> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<txn_offset_commit_response_topic> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct describe_producers_request {
  static constexpr api_range api{61, 0, 0, 0};
  struct topic_request {
    std::string_view name{};
    std::vector<std::int32_t> partition_indexes{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partition_indexes);
      io.end();
    }
  };
  std::vector<topic_request> topics{};
  static void layout(auto& self, auto& io) {
    io(self.topics);
    io.end();
  }
};

struct describe_producers_response {
  static constexpr api_range api{61, 0, 0, 0};
  struct topic_response {
    struct partition_response {
      struct producer_state {
        std::int64_t producer_id{};
        std::int32_t producer_epoch{};
        std::int32_t last_sequence = -1;
        std::int64_t last_timestamp = -1;
        std::int32_t coordinator_epoch{};
        std::int64_t current_txn_start_offset = -1;
        static void layout(auto& self, auto& io) {
          io(self.producer_id);
          io(self.producer_epoch);
          io(self.last_sequence);
          io(self.last_timestamp);
          io(self.coordinator_epoch);
          io(self.current_txn_start_offset);
          io.end();
        }
      };
      std::int32_t partition_index{};
      std::int16_t error_code{};
      std::optional<std::string_view> error_message{};
      std::vector<producer_state> active_producers{};
      static void layout(auto& self, auto& io) {
        io(self.partition_index);
        io(self.error_code);
        io(self.error_message);
        io(self.active_producers);
        io.end();
      }
    };
    std::string_view name{};
    std::vector<partition_response> partitions{};
    static void layout(auto& self, auto& io) {
      io(self.name);
      io(self.partitions);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<topic_response> topics{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.topics);
    io.end();
  }
};

struct describe_transactions_request {
  static constexpr api_range api{65, 0, 0, 0};
  std::vector<std::string_view> transactional_ids{};
  static void layout(auto& self, auto& io) {
    io(self.transactional_ids);
    io.end();
  }
};

struct describe_transactions_response {
  static constexpr api_range api{65, 0, 0, 0};
  struct transaction_state_item {
    struct topic_data {
      std::string_view topic{};
      std::vector<std::int32_t> partitions{};
      static void layout(auto& self, auto& io) {
        io(self.topic);
        io(self.partitions);
        io.end();
      }
    };
    std::int16_t error_code{};
    std::string_view transactional_id{};
    std::string_view transaction_state{};
    std::int32_t transaction_timeout_ms{};
    std::int64_t transaction_start_time_ms{};
    std::int64_t producer_id{};
    std::int16_t producer_epoch{};
    std::vector<topic_data> topics{};
    static void layout(auto& self, auto& io) {
      io(self.error_code);
      io(self.transactional_id);
      io(self.transaction_state);
      io(self.transaction_timeout_ms);
      io(self.transaction_start_time_ms);
      io(self.producer_id);
      io(self.producer_epoch);
      io(self.topics);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::vector<transaction_state_item> transaction_states{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.transaction_states);
    io.end();
  }
};

struct list_transactions_request {
  static constexpr api_range api{66, 0, 2, 0};
  std::vector<std::string_view> state_filters{};
  std::vector<std::int64_t> producer_id_filters{};
  std::int64_t duration_filter = -1;
  std::optional<std::string_view> transactional_id_pattern{};
  static void layout(auto& self, auto& io) {
    io(self.state_filters);
    io(self.producer_id_filters);
    if (io.version >= 1)
      io(self.duration_filter);
    if (io.version >= 2)
      io(self.transactional_id_pattern);
    io.end();
  }
};

struct list_transactions_response {
  static constexpr api_range api{66, 0, 2, 0};
  struct transaction_state_item {
    std::string_view transactional_id{};
    std::int64_t producer_id{};
    std::string_view transaction_state{};
    static void layout(auto& self, auto& io) {
      io(self.transactional_id);
      io(self.producer_id);
      io(self.transaction_state);
      io.end();
    }
  };
  std::int32_t throttle_time_ms{};
  std::int16_t error_code{};
  std::vector<std::string_view> unknown_state_filters{};
  std::vector<transaction_state_item> transaction_states{};
  static void layout(auto& self, auto& io) {
    io(self.throttle_time_ms);
    io(self.error_code);
    io(self.unknown_state_filters);
    io(self.transaction_states);
    io.end();
  }
};

/// All requests that are served, and their responses in the same order.
using requests = std::tuple<
    produce_request, fetch_request, list_offsets_request, metadata_request, offset_commit_request,
    offset_fetch_request, find_coordinator_request, join_group_request, heartbeat_request,
    leave_group_request, sync_group_request, describe_groups_request, list_groups_request,
    sasl_handshake_request, api_versions_request, create_topics_request, delete_topics_request,
    delete_records_request, init_producer_id_request, offset_for_leader_epoch_request,
    describe_configs_request, sasl_authenticate_request, create_partitions_request,
    delete_groups_request, alter_configs_request, incremental_alter_configs_request,
    describe_cluster_request, describe_acls_request, create_acls_request, delete_acls_request,
    describe_log_dirs_request, offset_delete_request, describe_client_quotas_request,
    alter_client_quotas_request, consumer_group_heartbeat_request, consumer_group_describe_request,
    describe_user_scram_credentials_request, alter_user_scram_credentials_request,
    alter_replica_log_dirs_request, elect_leaders_request, alter_partition_reassignments_request,
    list_partition_reassignments_request, describe_quorum_request, list_config_resources_request,
    describe_topic_partitions_request, add_partitions_to_txn_request, add_offsets_to_txn_request,
    end_txn_request, txn_offset_commit_request, describe_producers_request,
    describe_transactions_request, list_transactions_request>;
using responses = std::tuple<
    produce_response, fetch_response, list_offsets_response, metadata_response,
    offset_commit_response, offset_fetch_response, find_coordinator_response, join_group_response,
    heartbeat_response, leave_group_response, sync_group_response, describe_groups_response,
    list_groups_response, sasl_handshake_response, api_versions_response, create_topics_response,
    delete_topics_response, delete_records_response, init_producer_id_response,
    offset_for_leader_epoch_response, describe_configs_response, sasl_authenticate_response,
    create_partitions_response, delete_groups_response, alter_configs_response,
    incremental_alter_configs_response, describe_cluster_response, describe_acls_response,
    create_acls_response, delete_acls_response, describe_log_dirs_response, offset_delete_response,
    describe_client_quotas_response, alter_client_quotas_response,
    consumer_group_heartbeat_response, consumer_group_describe_response,
    describe_user_scram_credentials_response, alter_user_scram_credentials_response,
    alter_replica_log_dirs_response, elect_leaders_response, alter_partition_reassignments_response,
    list_partition_reassignments_response, describe_quorum_response, list_config_resources_response,
    describe_topic_partitions_response, add_partitions_to_txn_response, add_offsets_to_txn_response,
    end_txn_response, txn_offset_commit_response, describe_producers_response,
    describe_transactions_response, list_transactions_response>;

} // namespace lance::wire::kafka
