-- Expressions, extra success statuses and metadata.

-- +goose Up
ALTER TABLE endpoints ADD COLUMN filter_expr TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoints ADD COLUMN filter_changed_at INTEGER NOT NULL DEFAULT 0;
ALTER TABLE endpoints ADD COLUMN transform_expr TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoints ADD COLUMN success_statuses TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoints ADD COLUMN metadata TEXT NOT NULL DEFAULT '';
ALTER TABLE tenants ADD COLUMN metadata TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE tenants DROP COLUMN metadata;
ALTER TABLE endpoints DROP COLUMN metadata;
ALTER TABLE endpoints DROP COLUMN success_statuses;
ALTER TABLE endpoints DROP COLUMN transform_expr;
ALTER TABLE endpoints DROP COLUMN filter_changed_at;
ALTER TABLE endpoints DROP COLUMN filter_expr;
