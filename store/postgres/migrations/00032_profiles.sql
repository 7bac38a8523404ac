-- +goose Up
-- Custom profiles. See docs/adr/0043-custom-profiles.md.
CREATE TABLE surehook.profiles (
    name text PRIMARY KEY,
    definition text NOT NULL, -- JSON
    format_id text NOT NULL,
    is_default boolean NOT NULL,
    changed bigint NOT NULL, -- the configuration's version when the definition last changed
    created_at bigint NOT NULL,
    updated_at bigint NOT NULL
);

-- Every wire format that a profile has had. Attempts refer to these rows, which never change.
CREATE TABLE surehook.profile_formats (
    id text PRIMARY KEY,
    format text NOT NULL -- JSON
);

-- +goose Down
DROP TABLE surehook.profile_formats;
DROP TABLE surehook.profiles;
