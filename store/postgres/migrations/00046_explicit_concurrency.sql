-- An endpoint that was saved before concurrency became adaptive has neither a cap nor the
-- mark "adaptive", and ran with a cap of 8. That cap becomes explicit.
-- The text is not parsed, so that a damaged row cannot fail the migration.

-- +goose Up
UPDATE surehook.endpoints SET limits = CASE WHEN limits = '{}' THEN '{"concurrency":8}' ELSE '{"concurrency":8,' || substr(limits, 2) END
    WHERE inbox = 0 AND limits LIKE '{%}' AND limits NOT LIKE '%"concurrency"%' AND limits NOT LIKE '%"adaptive"%';

-- +goose Down
-- Every release reads an explicit cap.
