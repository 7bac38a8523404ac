-- +goose Up
-- What an endpoint subscribed to for the events with keys above after_key and up to last_key.
-- See docs/adr/0056-delivery-state.md.
CREATE TABLE surehook.earlier_subscriptions (
    endpoint_key bigint NOT NULL,
    version      bigint NOT NULL, -- of the endpoint before the change
    after_key    bigint NOT NULL,
    last_key     bigint NOT NULL,
    event_types  text NOT NULL,
    subjects     text NOT NULL,
    identities   text NOT NULL,
    PRIMARY KEY (endpoint_key, version)
);

-- The events that the job could not queue, counted by reason in JSON.
ALTER TABLE surehook.replays ADD COLUMN left_out text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.replays DROP COLUMN left_out;
DROP TABLE surehook.earlier_subscriptions;
