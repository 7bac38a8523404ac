-- A bit for each clause of a sentinel whose subject has not ended. With 0, the first end counts.

-- +goose Up
ALTER TABLE surehook.sentinels ADD COLUMN open_clauses bigint NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE surehook.sentinels DROP COLUMN open_clauses;
