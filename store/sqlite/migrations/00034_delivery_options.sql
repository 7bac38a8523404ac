-- An endpoint's HTTP method and batch settings.

-- +goose Up
ALTER TABLE endpoints ADD COLUMN method TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoints ADD COLUMN batch_max_events INTEGER NOT NULL DEFAULT 0;
ALTER TABLE endpoints ADD COLUMN batch_max_wait_ns INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE endpoints DROP COLUMN batch_max_wait_ns;
ALTER TABLE endpoints DROP COLUMN batch_max_events;
ALTER TABLE endpoints DROP COLUMN method;
