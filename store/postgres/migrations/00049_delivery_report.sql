-- The delivery report. delays is a histogram: a JSON object with a count for each bucket.
-- reported is false in the rows that earlier releases insert, whose report is incomplete.

-- +goose Up
ALTER TABLE surehook.usage_days
    ADD COLUMN succeeded bigint NOT NULL DEFAULT 0,
    ADD COLUMN first_attempt bigint NOT NULL DEFAULT 0,
    ADD COLUMN failed bigint NOT NULL DEFAULT 0,
    ADD COLUMN expired bigint NOT NULL DEFAULT 0,
    ADD COLUMN canceled bigint NOT NULL DEFAULT 0,
    ADD COLUMN delays text NOT NULL DEFAULT '{}',
    ADD COLUMN reported boolean NOT NULL DEFAULT false;

-- +goose Down
ALTER TABLE surehook.usage_days
    DROP COLUMN reported,
    DROP COLUMN delays,
    DROP COLUMN canceled,
    DROP COLUMN expired,
    DROP COLUMN failed,
    DROP COLUMN first_attempt,
    DROP COLUMN succeeded;
