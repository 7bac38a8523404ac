-- +goose Up
-- What an endpoint subscribed to for the events with keys above after_key and up to last_key.
-- See docs/adr/0056-delivery-state.md.
CREATE TABLE earlier_subscriptions (
    endpoint_key INTEGER NOT NULL,
    version      INTEGER NOT NULL, -- of the endpoint before the change
    after_key    INTEGER NOT NULL,
    last_key     INTEGER NOT NULL,
    event_types  TEXT NOT NULL,
    subjects     TEXT NOT NULL,
    identities   TEXT NOT NULL,
    PRIMARY KEY (endpoint_key, version)
) WITHOUT ROWID;

-- The events that the job could not queue, counted by reason in JSON.
ALTER TABLE replays ADD COLUMN left_out TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE replays DROP COLUMN left_out;
DROP TABLE earlier_subscriptions;
