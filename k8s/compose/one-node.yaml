# One node for development: docker compose -f k8s/compose/one-node.yaml up --wait
# Clients use localhost:9092 on the host, and kafka:19092 in other containers.
services:
  kafka:
    image: ${LANCE_IMAGE:-lance}
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8080:8080"]
    volumes: ["data:/var/lib/lance"]
    environment:
      KAFKA_LISTENERS: INSIDE://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_CREATE_TOPICS: "orders:3:1"
      LANCE_CONSOLE_ALLOW_REMOTE: "true" # The console at http://localhost:8080 shows records.
volumes:
  data:
