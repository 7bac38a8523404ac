# Adds sources to sqlite.yaml. See docs/install.md.
services:
  surehook:
    environment:
      SUREHOOK_SOURCES: /etc/surehook/sources/sources.yaml
    env_file:
      - {path: sources.env, required: false}
    volumes: ["./sources:/etc/surehook/sources:ro"]
