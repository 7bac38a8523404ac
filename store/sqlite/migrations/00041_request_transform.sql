-- +goose Up
ALTER TABLE endpoints ADD COLUMN request_transform_expr TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE endpoints DROP COLUMN request_transform_expr;
