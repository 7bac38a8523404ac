-- +goose Up
-- A tenant that was erased while a source listed refusals. Reprocessing creates no event
-- of that tenant from the refusals up to last_key.
CREATE TABLE source_erasures (
    source TEXT NOT NULL,
    tenant TEXT NOT NULL,
    last_key INTEGER NOT NULL,
    PRIMARY KEY (source, tenant)
) STRICT;

-- +goose Down
DROP TABLE source_erasures;
