# Three nodes, without TLS or authentication. Clients connect to localhost:9092, 9094 or 9096 on this machine, and to
# ottla-1:19092, ottla-2:19092 or ottla-3:19092 in other containers.
name: ottla
x-node: &node
  image: ${OTTLA_IMAGE:-ottla}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  restart: unless-stopped
  stop_grace_period: 60s
x-settings: &settings
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: ottla-1:9093,ottla-2:9093,ottla-3:9093
  KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_MIN_INSYNC_REPLICAS: 2
  OTTLA_SCHEMA_REGISTRY_LISTENER: 0.0.0.0:8081
  OTTLA_BOOTSTRAP: ottla-1:19092,ottla-2:19092,ottla-3:19092
services:
  ottla-1:
    <<: *node
    hostname: ottla-1
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://ottla-1:19092,HOST://localhost:9092
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9404:9404"]
    volumes: [data-1:/var/lib/ottla]
  ottla-2:
    <<: *node
    hostname: ottla-2
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://ottla-2:19092,HOST://localhost:9094
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:8082:8081", "127.0.0.1:9405:9404"]
    volumes: [data-2:/var/lib/ottla]
  ottla-3:
    <<: *node
    hostname: ottla-3
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://ottla-3:19092,HOST://localhost:9096
    ports: ["127.0.0.1:9096:9092", "127.0.0.1:8083:8081", "127.0.0.1:9406:9404"]
    volumes: [data-3:/var/lib/ottla]
volumes:
  data-1:
  data-2:
  data-3:
