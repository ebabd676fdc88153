# One node, without TLS or authentication. Clients connect to localhost:9092 on this machine, and to ottla:19092 in other
# containers.
name: ottla
services:
  ottla:
    image: ${OTTLA_IMAGE:-ottla}
    hostname: ottla
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
    restart: unless-stopped
    stop_grace_period: 60s
    environment:
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://ottla:19092,HOST://localhost:9092
      KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092,CONTROLLER://:9093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      OTTLA_SCHEMA_REGISTRY_LISTENER: 0.0.0.0:8081
      OTTLA_BOOTSTRAP: ottla:19092
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9404:9404"]
    volumes: [data:/var/lib/ottla]
volumes:
  data:
