-- +goose Up
ALTER TABLE surehook.endpoints ADD COLUMN request_transform_expr text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.endpoints DROP COLUMN request_transform_expr;
