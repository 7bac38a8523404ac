-- +goose Up
-- Custom profiles. See docs/adr/0043-custom-profiles.md.
CREATE TABLE profiles (
    name TEXT PRIMARY KEY,
    definition TEXT NOT NULL, -- JSON
    format_id TEXT NOT NULL,
    is_default INTEGER NOT NULL,
    changed INTEGER NOT NULL, -- the configuration's version when the definition last changed
    created_at INTEGER NOT NULL,
    updated_at INTEGER NOT NULL
) STRICT;

-- Every wire format that a profile has had. Attempts refer to these rows, which never change.
CREATE TABLE profile_formats (
    id TEXT PRIMARY KEY,
    format TEXT NOT NULL -- JSON
) STRICT;

-- +goose Down
DROP TABLE profile_formats;
DROP TABLE profiles;
