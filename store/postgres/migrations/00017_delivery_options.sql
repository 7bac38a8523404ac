-- An endpoint's HTTP method and batch settings.

-- +goose Up
ALTER TABLE surehook.endpoints ADD COLUMN method text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoints ADD COLUMN batch_max_events integer NOT NULL DEFAULT 0;
ALTER TABLE surehook.endpoints ADD COLUMN batch_max_wait_ns bigint NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE surehook.endpoints DROP COLUMN batch_max_wait_ns;
ALTER TABLE surehook.endpoints DROP COLUMN batch_max_events;
ALTER TABLE surehook.endpoints DROP COLUMN method;
