# Two nodes on PostgreSQL. docs/install.md shows how to create the .env file.
name: surehook-postgres

x-node: &node
  build:
    context: ../..
    dockerfile: deploy/Dockerfile
  environment:
    SUREHOOK_MASTER_KEY: ${SUREHOOK_MASTER_KEY:?set it in deploy/compose/.env}
    SUREHOOK_ADMIN_KEY: ${SUREHOOK_ADMIN_KEY:?set it in deploy/compose/.env}
    SUREHOOK_DATABASE: postgres://surehook@postgres:5432/surehook?sslmode=disable
    PGPASSWORD: ${POSTGRES_PASSWORD:?set it in deploy/compose/.env}
  depends_on:
    postgres:
      condition: service_healthy
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 20s # the server needs up to shutdown-grace plus 5s

services:
  # With its own volume and a fixed host name, a node that crashed resumes its deliveries without waiting for its lease to expire.
  surehook-1:
    <<: *node
    hostname: surehook-1
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["node-1:/var/lib/surehook"]
  surehook-2:
    <<: *node
    hostname: surehook-2
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node-2:/var/lib/surehook"]
  postgres:
    image: postgres:18
    environment:
      POSTGRES_USER: surehook
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in deploy/compose/.env}
    volumes: ["postgres:/var/lib/postgresql"]
    shm_size: 256mb
    healthcheck:
      # Use TCP: during initialization, a temporary server answers on the Unix socket.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=surehook]
      interval: 5s
      retries: 12
    restart: unless-stopped

volumes:
  node-1:
  node-2:
  postgres:
