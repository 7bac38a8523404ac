-- +goose Up
-- The latest request keys by event, until they are copied to message_keys.
CREATE TABLE request_key_log (key INTEGER PRIMARY KEY, id TEXT NOT NULL);

-- +goose Down
DROP TABLE request_key_log;
