-- The status of brokers and inbound webhooks. The sources file declares them.

-- +goose Up
-- A source's history on all nodes.
CREATE TABLE surehook.source_totals (
    name text PRIMARY KEY,
    type text NOT NULL,
    tenant text NOT NULL,
    accepted bigint NOT NULL DEFAULT 0,
    duplicate bigint NOT NULL DEFAULT 0,
    refused bigint NOT NULL DEFAULT 0,
    skipped bigint NOT NULL DEFAULT 0,
    last_message_at bigint NOT NULL DEFAULT 0,
    last_error text NOT NULL DEFAULT '',
    last_error_at bigint NOT NULL DEFAULT 0,
    seen_at bigint NOT NULL
);

-- A source's state in one process, and the counts that the process has added to the totals.
CREATE TABLE surehook.source_nodes (
    source text NOT NULL,
    node text NOT NULL,
    name text NOT NULL,
    state text NOT NULL,
    warning text NOT NULL,
    lag bigint NOT NULL,
    accepted bigint NOT NULL,
    duplicate bigint NOT NULL,
    refused bigint NOT NULL,
    skipped bigint NOT NULL,
    seen_at bigint NOT NULL,
    PRIMARY KEY (source, node)
);

-- A source's newest bad messages.
CREATE TABLE surehook.source_refusals (
    source text NOT NULL,
    key bigint NOT NULL,
    tenant text NOT NULL, -- the source's, for erasure
    digest text NOT NULL, -- of the position and the whole body
    place text NOT NULL, -- the position in the broker
    reason text NOT NULL,
    size bigint NOT NULL,
    created_at bigint NOT NULL,
    body bytea NOT NULL,
    PRIMARY KEY (source, key),
    UNIQUE (source, digest)
);

-- +goose Down
DROP TABLE surehook.source_refusals;
DROP TABLE surehook.source_nodes;
DROP TABLE surehook.source_totals;
