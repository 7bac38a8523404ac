-- original_size is the size of an event's data before Zstandard compression, or 0 if the
-- data is not compressed. Nodes compress only once data format 8 is in use.
-- padding has no meaning; it makes PostgreSQL store the data out of line (see eventdata.go).
-- A compressed event has NULL in about, which makes older releases fail to read it.

-- +goose Up
ALTER TABLE surehook.events ADD COLUMN original_size integer NOT NULL DEFAULT 0, ADD COLUMN padding text NOT NULL DEFAULT '',
    ALTER COLUMN about DROP NOT NULL;

-- +goose Down
ALTER TABLE surehook.events DROP COLUMN original_size, DROP COLUMN padding, ALTER COLUMN about SET NOT NULL;
