-- Each node states the newest data format that it reads: 0 is the first release,
-- 1 adds sealed endpoint credentials. The counter is raised once no older node is
-- left. From then on an older node, for example one that was suspended, gets no
-- lease and therefore no deliveries.

-- +goose Up
ALTER TABLE surehook.nodes ADD COLUMN format integer NOT NULL DEFAULT 0;
INSERT INTO surehook.counters (name, value) VALUES ('format', 0);

-- +goose StatementBegin
CREATE FUNCTION surehook.check_node_format() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.format < (SELECT value FROM surehook.counters WHERE name = 'format' FOR SHARE) THEN
        RAISE EXCEPTION 'this release cannot read the data that newer nodes have written: upgrade this node';
    END IF;
    RETURN NEW;
END
$$;
-- +goose StatementEnd
CREATE TRIGGER check_node_format BEFORE INSERT ON surehook.nodes FOR EACH ROW EXECUTE FUNCTION surehook.check_node_format();

-- +goose Down
DROP TRIGGER check_node_format ON surehook.nodes;
DROP FUNCTION surehook.check_node_format();
DELETE FROM surehook.counters WHERE name = 'format';
ALTER TABLE surehook.nodes DROP COLUMN format;
