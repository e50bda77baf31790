# Three nodes for development: docker compose -f k8s/compose/three-nodes.yaml up --wait
# Clients use localhost:9092 to 9094 on the host, and kafka-1:19092 in other containers.
x-image: &image ${LANCE_IMAGE:-lance}
x-environment: &environment
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:19093,2@kafka-2:19093,3@kafka-3:19093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: INSIDE://:19092,HOST://:9092,CONTROLLER://:19093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_CREATE_TOPICS: "orders:3:3"
  LANCE_CONSOLE_ALLOW_REMOTE: "true" # The console at http://localhost:8080 shows records.
services:
  kafka-1:
    image: *image
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8080:8080"]
    volumes: ["data-1:/var/lib/lance"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-1:19092,HOST://localhost:9092
  kafka-2:
    image: *image
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:8081:8080"]
    volumes: ["data-2:/var/lib/lance"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-2:19092,HOST://localhost:9093
  kafka-3:
    image: *image
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:8082:8080"]
    volumes: ["data-3:/var/lib/lance"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-3:19092,HOST://localhost:9094
volumes:
  data-1:
  data-2:
  data-3:
