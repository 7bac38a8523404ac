-- A node that does not trust its clock abstains from being the leader.

-- +goose Up
ALTER TABLE surehook.nodes ADD COLUMN abstains boolean NOT NULL DEFAULT false;

-- +goose Down
ALTER TABLE surehook.nodes DROP COLUMN abstains;
