-- +goose Up
-- A canceled delivery. It has no pending row. See docs/adr/0055-cancellations.md.
CREATE TABLE surehook.cancellations (
    event_key    bigint NOT NULL,
    endpoint_key bigint NOT NULL,
    canceled_at  bigint NOT NULL,
    owner        bigint, -- the epoch that had claimed the delivery, until it has recorded an outcome
    order_key    bigint, -- of the sequence that waits for that outcome
    PRIMARY KEY (event_key, endpoint_key)
);
CREATE INDEX cancellations_endpoint ON surehook.cancellations (endpoint_key, event_key);
CREATE INDEX cancellations_claimed ON surehook.cancellations (order_key) WHERE owner IS NOT NULL;

-- +goose Down
DROP TABLE surehook.cancellations;
