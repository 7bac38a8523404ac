-- Email to endpoint owners.

-- +goose Up
ALTER TABLE tenants ADD COLUMN contact_emails TEXT NOT NULL DEFAULT '';

-- Changes of health, appended in the transaction of the change.
CREATE TABLE mail_notices (
    id INTEGER PRIMARY KEY,
    endpoint_key INTEGER NOT NULL,
    notice TEXT NOT NULL
) STRICT;
CREATE INDEX mail_notices_endpoint ON mail_notices (endpoint_key);

-- For each unhealthy endpoint, its latest state and the state that its owner knows.
CREATE TABLE mail_endpoints (
    endpoint_key INTEGER PRIMARY KEY,
    tenant TEXT NOT NULL,
    state TEXT NOT NULL,
    reported TEXT NOT NULL,
    latest TEXT NOT NULL,
    disabling TEXT NOT NULL, -- a disabling that has not been reported
    priority INTEGER NOT NULL, -- 0: nothing to report; 1: a change; 2: a disabling
    pending_since INTEGER NOT NULL
) STRICT;
CREATE INDEX mail_endpoints_pending ON mail_endpoints (tenant) WHERE priority > 0;

-- The time at which a tenant has its whole allowance of messages again.
CREATE TABLE mail_budgets (
    tenant TEXT PRIMARY KEY,
    full_at INTEGER NOT NULL
) STRICT;

-- Messages that are not sent yet, or were rejected.
CREATE TABLE mail_messages (
    id TEXT PRIMARY KEY,
    tenant TEXT NOT NULL,
    recipient TEXT NOT NULL,
    digest TEXT NOT NULL,
    created_at INTEGER NOT NULL,
    due INTEGER NOT NULL,
    attempts INTEGER NOT NULL,
    rejected INTEGER NOT NULL,
    error TEXT NOT NULL
) STRICT;
CREATE INDEX mail_messages_due ON mail_messages (due) WHERE rejected = 0;
CREATE INDEX mail_messages_order ON mail_messages (tenant, recipient, id) WHERE rejected = 0;
CREATE INDEX mail_messages_errors ON mail_messages (tenant, id) WHERE error <> '';

-- +goose Down
DROP TABLE mail_messages;
DROP TABLE mail_budgets;
DROP TABLE mail_endpoints;
DROP TABLE mail_notices;
ALTER TABLE tenants DROP COLUMN contact_emails;
