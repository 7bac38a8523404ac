-- The endpoint settings that an attempt used, and the headers of its response.

-- +goose Up
ALTER TABLE attempts ADD COLUMN request_record BLOB;
ALTER TABLE attempts ADD COLUMN response_record BLOB;

-- +goose Down
ALTER TABLE attempts DROP COLUMN response_record;
ALTER TABLE attempts DROP COLUMN request_record;
