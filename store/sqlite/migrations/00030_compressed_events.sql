-- +goose Up
-- The size of an event's data before Zstandard compressed it, or 0 if it is not compressed.
ALTER TABLE events ADD COLUMN original_size INTEGER NOT NULL DEFAULT 0;

-- +goose Down
-- Only for a file without compressed events.
ALTER TABLE events DROP COLUMN original_size;
