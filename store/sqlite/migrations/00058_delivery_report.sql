-- The delivery report. delays is a histogram: a JSON object with a count for each bucket.
-- reported is false in the rows that earlier releases insert, whose report is incomplete.

-- +goose Up
ALTER TABLE usage_days ADD COLUMN succeeded INTEGER NOT NULL DEFAULT 0;
ALTER TABLE usage_days ADD COLUMN first_attempt INTEGER NOT NULL DEFAULT 0;
ALTER TABLE usage_days ADD COLUMN failed INTEGER NOT NULL DEFAULT 0;
ALTER TABLE usage_days ADD COLUMN expired INTEGER NOT NULL DEFAULT 0;
ALTER TABLE usage_days ADD COLUMN canceled INTEGER NOT NULL DEFAULT 0;
ALTER TABLE usage_days ADD COLUMN delays TEXT NOT NULL DEFAULT '{}';
ALTER TABLE usage_days ADD COLUMN reported INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE usage_days DROP COLUMN reported;
ALTER TABLE usage_days DROP COLUMN delays;
ALTER TABLE usage_days DROP COLUMN canceled;
ALTER TABLE usage_days DROP COLUMN expired;
ALTER TABLE usage_days DROP COLUMN failed;
ALTER TABLE usage_days DROP COLUMN first_attempt;
ALTER TABLE usage_days DROP COLUMN succeeded;
