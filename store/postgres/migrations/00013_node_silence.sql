-- Each node states the time after which it has missed several renewals. Other nodes then
-- take over the endpoints for which it holds no deliveries. Older nodes leave it null,
-- and keep their endpoints until their lease expires.

-- +goose Up
ALTER TABLE surehook.nodes ADD COLUMN silent_at bigint;

-- +goose Down
ALTER TABLE surehook.nodes DROP COLUMN silent_at;
