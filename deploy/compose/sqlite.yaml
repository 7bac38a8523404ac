# One node on SQLite. docs/install.md shows how to create the .env file.
name: surehook

services:
  surehook:
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    environment:
      SUREHOOK_MASTER_KEY: ${SUREHOOK_MASTER_KEY:?set it in deploy/compose/.env}
      SUREHOOK_ADMIN_KEY: ${SUREHOOK_ADMIN_KEY:?set it in deploy/compose/.env}
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["data:/var/lib/surehook"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 20s # the server needs up to shutdown-grace plus 5s

volumes:
  data:
