-- +goose Up
-- Recent requests to send one delivery before its endpoint's others. See docs/adr/0005-lanes.md.
CREATE TABLE priority_retries (
    key          INTEGER PRIMARY KEY,
    endpoint_key INTEGER NOT NULL,
    event_key    INTEGER NOT NULL,
    attempt      INTEGER NOT NULL, -- of the pending row; the next one fulfills the request
    created_at   INTEGER NOT NULL,
    expires_at   INTEGER NOT NULL
) STRICT;
CREATE INDEX priority_retries_endpoint ON priority_retries (endpoint_key, created_at);
CREATE INDEX priority_retries_expiry ON priority_retries (expires_at);

-- +goose Down
DROP TABLE priority_retries;
