-- +goose Up
-- A canceled delivery. It has no pending row. See docs/adr/0055-cancellations.md.
CREATE TABLE cancellations (
    event_key    INTEGER NOT NULL,
    endpoint_key INTEGER NOT NULL,
    canceled_at  INTEGER NOT NULL,
    owner        INTEGER, -- the epoch that had claimed the delivery, until it has recorded an outcome
    order_key    INTEGER, -- of the sequence that waits for that outcome
    PRIMARY KEY (event_key, endpoint_key)
) WITHOUT ROWID;
CREATE INDEX cancellations_endpoint ON cancellations (endpoint_key, event_key);
CREATE INDEX cancellations_claimed ON cancellations (order_key) WHERE owner IS NOT NULL;

-- +goose Down
DROP TABLE cancellations;
