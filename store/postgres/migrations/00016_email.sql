-- Email to endpoint owners.

-- +goose Up
ALTER TABLE surehook.tenants ADD COLUMN contact_emails text NOT NULL DEFAULT '';

-- Changes of health, appended in the transaction of the change.
CREATE TABLE surehook.mail_notices (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    endpoint_key bigint NOT NULL,
    notice text NOT NULL
);
CREATE INDEX mail_notices_endpoint ON surehook.mail_notices (endpoint_key);

-- For each unhealthy endpoint, its latest state and the state that its owner knows.
CREATE TABLE surehook.mail_endpoints (
    endpoint_key bigint PRIMARY KEY,
    tenant text NOT NULL,
    state text NOT NULL,
    reported text NOT NULL,
    latest text NOT NULL,
    disabling text NOT NULL, -- a disabling that has not been reported
    priority integer NOT NULL, -- 0: nothing to report; 1: a change; 2: a disabling
    pending_since bigint NOT NULL
);
CREATE INDEX mail_endpoints_pending ON surehook.mail_endpoints (tenant) WHERE priority > 0;

-- The time at which a tenant has its whole allowance of messages again.
CREATE TABLE surehook.mail_budgets (
    tenant text PRIMARY KEY,
    full_at bigint NOT NULL
);

-- Messages that are not sent yet, or were rejected.
CREATE TABLE surehook.mail_messages (
    id text PRIMARY KEY,
    tenant text NOT NULL,
    recipient text NOT NULL,
    digest text NOT NULL,
    created_at bigint NOT NULL,
    due bigint NOT NULL,
    attempts integer NOT NULL,
    rejected boolean NOT NULL,
    error text NOT NULL
);
CREATE INDEX mail_messages_due ON surehook.mail_messages (due) WHERE rejected = false;
CREATE INDEX mail_messages_order ON surehook.mail_messages (tenant, recipient, id) WHERE rejected = false;
CREATE INDEX mail_messages_errors ON surehook.mail_messages (tenant, id) WHERE error <> '';

-- +goose Down
DROP TABLE surehook.mail_messages;
DROP TABLE surehook.mail_budgets;
DROP TABLE surehook.mail_endpoints;
DROP TABLE surehook.mail_notices;
ALTER TABLE surehook.tenants DROP COLUMN contact_emails;
