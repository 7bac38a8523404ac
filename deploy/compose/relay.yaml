# The purple-wolf relay. docs/relay.md shows how to start it.
name: surehook-relay

services:
  relay:
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    command: [relay, --config=/etc/purple-wolf-relay/relay.yaml, --admin-addr=0.0.0.0:9090]
    environment:
      # One variable for each secret_env of the configuration.
      SIEM_SECRET: ${SIEM_SECRET:?set it to the signing secret of the subscriber}
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ${RELAY_CONFIG:?set it to the absolute path of the relay configuration}:/etc/purple-wolf-relay/relay.yaml:ro
      - ${TRAEFIK_LOGS:-/var/log/traefik}:/var/log/traefik:ro
      - data:/var/lib/surehook
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 20s # the relay needs up to shutdown-grace plus 5s

volumes:
  data:
