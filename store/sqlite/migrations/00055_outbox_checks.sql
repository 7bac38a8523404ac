-- The engine applies its rules to an unchecked row when it reads it. platform is Event.Platform.

-- +goose Up
ALTER TABLE outbox ADD COLUMN unchecked INTEGER NOT NULL DEFAULT 0;
ALTER TABLE outbox ADD COLUMN platform INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE outbox DROP COLUMN platform;
ALTER TABLE outbox DROP COLUMN unchecked;
