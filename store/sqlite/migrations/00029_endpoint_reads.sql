-- An endpoint's pending rows, whether a node holds them or not, and a tenant's deleted
-- endpoints. Every row meets the first condition: only queries that state it use the index.

-- +goose Up
CREATE INDEX pending_endpoint ON pending (endpoint_key, event_key) WHERE first_attempt >= 0;
CREATE INDEX endpoints_deleted ON endpoints (tenant) WHERE deleted = 1;

-- +goose Down
DROP INDEX endpoints_deleted;
DROP INDEX pending_endpoint;
