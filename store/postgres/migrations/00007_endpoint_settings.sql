-- Expressions, extra success statuses and metadata.

-- +goose Up
ALTER TABLE surehook.endpoints ADD COLUMN filter_expr text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoints ADD COLUMN filter_changed_at bigint NOT NULL DEFAULT 0;
ALTER TABLE surehook.endpoints ADD COLUMN transform_expr text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoints ADD COLUMN success_statuses text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoints ADD COLUMN metadata text NOT NULL DEFAULT '';
ALTER TABLE surehook.tenants ADD COLUMN metadata text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.tenants DROP COLUMN metadata;
ALTER TABLE surehook.endpoints DROP COLUMN metadata;
ALTER TABLE surehook.endpoints DROP COLUMN success_statuses;
ALTER TABLE surehook.endpoints DROP COLUMN transform_expr;
ALTER TABLE surehook.endpoints DROP COLUMN filter_changed_at;
ALTER TABLE surehook.endpoints DROP COLUMN filter_expr;
