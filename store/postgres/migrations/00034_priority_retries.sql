-- +goose Up
-- Recent requests to send one delivery before its endpoint's others. See docs/adr/0005-lanes.md.
CREATE TABLE surehook.priority_retries (
    key bigint PRIMARY KEY,
    endpoint_key bigint NOT NULL,
    event_key bigint NOT NULL,
    attempt integer NOT NULL, -- of the pending row; the next one fulfills the request
    created_at bigint NOT NULL,
    expires_at bigint NOT NULL
);
CREATE INDEX priority_retries_endpoint ON surehook.priority_retries (endpoint_key, created_at);
CREATE INDEX priority_retries_expiry ON surehook.priority_retries (expires_at);

-- +goose Down
DROP TABLE surehook.priority_retries;
