-- Nodes of 1.1 and earlier, whose formats are below 11, have stopped and cannot return.
-- Format 11 is therefore in use, which also opens every gate on the running nodes of 1.2 and 1.3.

-- +goose Up
-- A node can renew an expired lease until another removes it. Creating the trigger
-- also locks the table, so the check below sees every node.
CREATE TRIGGER check_renewed_format BEFORE UPDATE OF expires_at ON surehook.nodes FOR EACH ROW
    WHEN (NEW.format < 11 AND NEW.expires_at > OLD.expires_at) EXECUTE FUNCTION surehook.check_node_format();

-- +goose StatementBegin
DO $$ BEGIN
    IF EXISTS (SELECT FROM surehook.nodes WHERE format < 11 AND expires_at > surehook.clock()) THEN
        RAISE EXCEPTION 'a node of release 1.1 or earlier is running; stop it before you start this release';
    END IF;
END $$;
-- +goose StatementEnd

UPDATE surehook.counters SET value = 11 WHERE name = 'format' AND value < 11;

-- +goose Down
DROP TRIGGER check_renewed_format ON surehook.nodes;
