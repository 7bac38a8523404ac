-- The status and the readers of sources that drain an application's outbox table.

-- +goose Up
ALTER TABLE surehook.source_nodes
    ADD COLUMN lag_millis bigint NOT NULL DEFAULT 0,
    ADD COLUMN refused_rows bigint NOT NULL DEFAULT 0;

-- The process that reads a table.
CREATE TABLE surehook.source_readers (
    name text PRIMARY KEY,
    node text NOT NULL,
    expires_at bigint NOT NULL
);

-- +goose Down
DROP TABLE surehook.source_readers;
ALTER TABLE surehook.source_nodes DROP COLUMN lag_millis, DROP COLUMN refused_rows;
