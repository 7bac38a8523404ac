-- +goose Up
-- A tenant that was erased while a source listed refusals. Reprocessing creates no event
-- of that tenant from the refusals up to last_key.
CREATE TABLE surehook.source_erasures (
    source text NOT NULL,
    tenant text NOT NULL,
    last_key bigint NOT NULL,
    PRIMARY KEY (source, tenant)
);

-- +goose Down
DROP TABLE surehook.source_erasures;
