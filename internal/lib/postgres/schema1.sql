CREATE TABLE andon_installation (id text PRIMARY KEY, key_check bytea NOT NULL, format integer NOT NULL);
CREATE TABLE andon_lease (one integer PRIMARY KEY CHECK (one = 1), term bigint NOT NULL, holder text NOT NULL, node text NOT NULL, until timestamptz NOT NULL);
CREATE TABLE andon_lane (name text PRIMARY KEY, holder text NOT NULL, writes bigint NOT NULL);
CREATE TABLE andon_node (name text PRIMARY KEY, address text NOT NULL, bus text NOT NULL, version text NOT NULL, ledger_size bigint NOT NULL, owner text NOT NULL, gateway text NOT NULL, seen timestamptz NOT NULL);
CREATE TABLE andon_replication (one integer PRIMARY KEY CHECK (one = 1), probed timestamptz);
INSERT INTO andon_lease VALUES (1, 0, '', '', 'epoch');
INSERT INTO andon_lane VALUES ('ledger', '', 0), ('files', '', 0);
INSERT INTO andon_replication VALUES (1, NULL);

CREATE TABLE andon_checkpoint (one integer PRIMARY KEY CHECK (one = 1), size bigint NOT NULL, note bytea NOT NULL);
CREATE TABLE andon_entry (seq bigint PRIMARY KEY, leaf bytea NOT NULL);
CREATE TABLE andon_hash (idx bigint PRIMARY KEY, hash bytea NOT NULL);
CREATE TABLE andon_body (sum bytea PRIMARY KEY, data bytea NOT NULL);
CREATE TABLE andon_personal (name bytea PRIMARY KEY, sealed bytea); -- NULL means erased.
CREATE TABLE andon_cosigned (size bigint PRIMARY KEY, note bytea NOT NULL);

-- A row is one version of a file. It has no name until all its pieces are stored.
CREATE TABLE andon_file (id text PRIMARY KEY, name text COLLATE "C" UNIQUE, size bigint NOT NULL, size_check bytea NOT NULL, modified timestamptz NOT NULL);
CREATE TABLE andon_piece (file text REFERENCES andon_file ON DELETE CASCADE, start bigint, sealed bytea NOT NULL, PRIMARY KEY (file, start));
ALTER TABLE andon_piece ALTER sealed SET STORAGE EXTERNAL; -- Encrypted data does not compress.

-- The error codes of these functions are listed in errors.go.

-- Fails unless the holder owns the lane, and the database has that many of its writes.
CREATE FUNCTION andon_check(_lane text, _holder text, _writes bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	stored bigint := (SELECT writes FROM andon_lane WHERE name = _lane AND holder = _holder);
BEGIN
	IF stored IS NULL THEN
		RAISE 'this node is not the leader' USING ERRCODE = 'AN001';
	ELSIF stored < _writes THEN
		RAISE 'the database has lost writes' USING ERRCODE = 'AN002';
	END IF;
END $$;

-- Begins the write with that number.
CREATE FUNCTION andon_fence(_lane text, _holder text, _write bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE andon_lane SET writes = _write WHERE name = _lane AND holder = _holder AND writes = _write - 1;
	IF NOT FOUND THEN
		PERFORM andon_check(_lane, _holder, _write);
		RAISE 'this write has already committed' USING ERRCODE = 'AN003';
	END IF;
END $$;

-- Takes the lease if it has ended and the node can read the data.
CREATE FUNCTION andon_lead(_installation text, _schema integer, _format integer, _holder text, _node text, _minimum bigint, _lease interval) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM andon_lease WHERE until <= clock_timestamp() FOR UPDATE;
	IF FOUND THEN
		UPDATE andon_installation SET format = _format
			WHERE id = _installation AND format <= _format AND (SELECT max(version) FROM andon_migration) = _schema;
	END IF;
	IF FOUND THEN
		-- A leader that let its lease run out is not listed until it registers again.
		UPDATE andon_node SET seen = now() - interval '1 minute' FROM andon_lease WHERE name = node AND holder <> '' AND name <> _node;
		UPDATE andon_lane SET holder = _holder, writes = 0;
		UPDATE andon_lease SET term = greatest(term + 1, _minimum), holder = _holder, node = _node, until = clock_timestamp() + _lease;
		NOTIFY andon;
	END IF;
END $$;

-- Appends to the ledger. As a function, it is planned only once for each connection.
CREATE FUNCTION andon_append(_at bigint, _size bigint, _note bytea, _leaves bytea[], _first_hash bigint, _hashes bytea[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF _size = 0 THEN
		INSERT INTO andon_checkpoint VALUES (1, 0, _note) ON CONFLICT DO NOTHING;
	ELSE
		UPDATE andon_checkpoint SET size = _size, note = _note WHERE one = 1 AND size = _at;
	END IF;
	IF NOT FOUND THEN
		RAISE 'the audit log has another size' USING ERRCODE = 'AN004';
	END IF;
	INSERT INTO andon_entry SELECT _at + n - 1, leaf FROM unnest(_leaves) WITH ORDINALITY AS l (leaf, n);
	INSERT INTO andon_hash SELECT _first_hash + n - 1, hash FROM unnest(_hashes) WITH ORDINALITY AS h (hash, n);
	NOTIFY andon;
END $$ SET plan_cache_mode = force_generic_plan;
