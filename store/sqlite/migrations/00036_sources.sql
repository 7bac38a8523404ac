-- The status of brokers and inbound webhooks. The sources file declares them.

-- +goose Up
-- A source's history on all nodes.
CREATE TABLE source_totals (
    name TEXT PRIMARY KEY,
    type TEXT NOT NULL,
    tenant TEXT NOT NULL,
    accepted INTEGER NOT NULL DEFAULT 0,
    duplicate INTEGER NOT NULL DEFAULT 0,
    refused INTEGER NOT NULL DEFAULT 0,
    skipped INTEGER NOT NULL DEFAULT 0,
    last_message_at INTEGER NOT NULL DEFAULT 0,
    last_error TEXT NOT NULL DEFAULT '',
    last_error_at INTEGER NOT NULL DEFAULT 0,
    seen_at INTEGER NOT NULL
) STRICT;

-- A source's state in one process, and the counts that the process has added to the totals.
CREATE TABLE source_nodes (
    source TEXT NOT NULL,
    node TEXT NOT NULL,
    name TEXT NOT NULL,
    state TEXT NOT NULL,
    warning TEXT NOT NULL,
    lag INTEGER NOT NULL,
    accepted INTEGER NOT NULL,
    duplicate INTEGER NOT NULL,
    refused INTEGER NOT NULL,
    skipped INTEGER NOT NULL,
    seen_at INTEGER NOT NULL,
    PRIMARY KEY (source, node)
) STRICT;

-- A source's newest bad messages.
CREATE TABLE source_refusals (
    source TEXT NOT NULL,
    key INTEGER NOT NULL,
    tenant TEXT NOT NULL, -- the source's, for erasure
    digest TEXT NOT NULL, -- of the position and the whole body
    place TEXT NOT NULL, -- the position in the broker
    reason TEXT NOT NULL,
    size INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    body BLOB NOT NULL,
    PRIMARY KEY (source, key),
    UNIQUE (source, digest)
) STRICT;

-- +goose Down
DROP TABLE source_refusals;
DROP TABLE source_nodes;
DROP TABLE source_totals;
