# Adds sources to postgres.yaml. See docs/install.md.
x-sources: &sources
  environment:
    SUREHOOK_SOURCES: /etc/surehook/sources/sources.yaml
  env_file:
    - {path: sources.env, required: false}
  volumes: ["./sources:/etc/surehook/sources:ro"]

services:
  surehook-1: *sources
  surehook-2: *sources
