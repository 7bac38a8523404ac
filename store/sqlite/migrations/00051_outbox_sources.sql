-- The status and the readers of sources that drain an application's outbox table.

-- +goose Up
ALTER TABLE source_nodes ADD COLUMN lag_millis INTEGER NOT NULL DEFAULT 0;
ALTER TABLE source_nodes ADD COLUMN refused_rows INTEGER NOT NULL DEFAULT 0;

-- The process that reads a table.
CREATE TABLE source_readers (
    name TEXT PRIMARY KEY,
    node TEXT NOT NULL,
    expires_at INTEGER NOT NULL
) STRICT;

-- +goose Down
DROP TABLE source_readers;
ALTER TABLE source_nodes DROP COLUMN lag_millis;
ALTER TABLE source_nodes DROP COLUMN refused_rows;
