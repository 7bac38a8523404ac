-- +goose Up
-- The filters that an endpoint had before its current one, as JSON, and the number of
-- deliveries that its expressions have failed since the last success.
ALTER TABLE surehook.endpoints ADD COLUMN earlier_filters text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoints ADD COLUMN expression_failures integer NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE surehook.endpoints DROP COLUMN expression_failures;
ALTER TABLE surehook.endpoints DROP COLUMN earlier_filters;
