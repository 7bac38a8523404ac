-- +goose Up
-- The filters that an endpoint had before its current one, as JSON, and the number of
-- deliveries that its expressions have failed since the last success.
ALTER TABLE endpoints ADD COLUMN earlier_filters TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoints ADD COLUMN expression_failures INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE endpoints DROP COLUMN expression_failures;
ALTER TABLE endpoints DROP COLUMN earlier_filters;
