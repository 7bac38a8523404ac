-- The endpoint settings that an attempt used, and the headers of its response.
-- An erasure on an older node clears only the response body, so a trigger clears
-- the headers with it.

-- +goose Up
ALTER TABLE surehook.attempts ADD COLUMN request_record bytea, ADD COLUMN response_record bytea;

-- +goose StatementBegin
CREATE FUNCTION surehook.erase_response_record() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.response_record := NULL;
    RETURN NEW;
END
$$;
-- +goose StatementEnd
CREATE TRIGGER erase_response_record BEFORE UPDATE OF response ON surehook.attempts
    FOR EACH ROW WHEN (NEW.response IS NULL AND NEW.response_record IS NOT NULL) EXECUTE FUNCTION surehook.erase_response_record();

-- +goose Down
DROP TRIGGER erase_response_record ON surehook.attempts;
DROP FUNCTION surehook.erase_response_record();
ALTER TABLE surehook.attempts DROP COLUMN response_record, DROP COLUMN request_record;
