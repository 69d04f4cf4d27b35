CREATE SCHEMA stored;
CREATE TABLE stored.dedup (
    consumer text NOT NULL COLLATE pg_catalog."C",
    message_id text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL COLLATE pg_catalog."C",
    attempts integer NOT NULL,
    lease_until timestamp with time zone,
    updated_at timestamp with time zone NOT NULL,
    token bigint NOT NULL,
    nonce text COLLATE pg_catalog."C",
    released boolean DEFAULT false NOT NULL,
    reason text COLLATE pg_catalog."C",
    result bytea,
    CONSTRAINT dedup_attempts_check CHECK ((attempts > 0)),
    CONSTRAINT dedup_check CHECK (((state = 'PROCESSING'::text) = (lease_until IS NOT NULL)))
);
CREATE TABLE stored.dedup_inbox (
    consumer text NOT NULL COLLATE pg_catalog."C",
    message_id text NOT NULL COLLATE pg_catalog."C",
    applied_at timestamp with time zone NOT NULL,
    seq bigint NOT NULL
);
ALTER TABLE stored.dedup_inbox ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME stored.dedup_inbox_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE stored.dedup_ledger (
    effect_id text NOT NULL COLLATE pg_catalog."C",
    account text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL,
    consumer text NOT NULL COLLATE pg_catalog."C",
    message_id text NOT NULL COLLATE pg_catalog."C"
);
ALTER TABLE stored.dedup ALTER COLUMN token ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME stored.dedup_token_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE stored.effectonce_migrations (
    store text NOT NULL COLLATE pg_catalog."C",
    version integer NOT NULL
);
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'live', 'PROCESSING', 1, '2026-01-01 01:00:00+00', '2026-01-01 00:00:00+00', 1, NULL, false, NULL, NULL);
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'done: Müller', 'DONE', 1, NULL, '2026-01-01 00:00:00+00', 2, NULL, false, NULL, NULL);
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'dead', 'DEAD', 1, NULL, '2026-01-01 00:00:00+00', 3, NULL, false, 'no such account', NULL);
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'result', 'DONE', 1, NULL, '2026-01-01 00:00:00+00', 4, NULL, false, NULL, '\x726563656970742035');
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'released', 'PROCESSING', 1, '2026-01-01 00:00:00+00', '2026-01-01 00:00:00+00', 5, NULL, true, 'try later', NULL);
INSERT INTO stored.dedup_inbox OVERRIDING SYSTEM VALUE VALUES ('billing', 'inbox', '2026-01-01 00:00:00+00', 1);
INSERT INTO stored.dedup_ledger VALUES ('e1', 'a', 7, 'billing', 'done: Müller');
INSERT INTO stored.dedup_ledger VALUES ('e2', 'a', 5, 'billing', 'inbox');
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 1);
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 2);
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 3);
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 4);
SELECT pg_catalog.setval('stored.dedup_inbox_seq_seq', 1, true);
SELECT pg_catalog.setval('stored.dedup_token_seq', 5, true);
ALTER TABLE ONLY stored.dedup_inbox
    ADD CONSTRAINT dedup_inbox_pkey PRIMARY KEY (consumer, message_id);
ALTER TABLE ONLY stored.dedup
    ADD CONSTRAINT dedup_pkey PRIMARY KEY (consumer, message_id);
ALTER TABLE stored.dedup
    ADD CONSTRAINT dedup_states CHECK (((state = ANY (ARRAY['PROCESSING'::text, 'DONE'::text, 'DEAD'::text])) AND ((state = 'DONE'::text) OR (result IS NULL)))) NOT VALID;
ALTER TABLE ONLY stored.effectonce_migrations
    ADD CONSTRAINT effectonce_migrations_pkey PRIMARY KEY (store, version);
CREATE INDEX dedup_inbox_old ON stored.dedup_inbox USING btree (applied_at, seq);
CREATE INDEX dedup_prune ON stored.dedup USING btree (updated_at, token) WHERE (state = 'DONE'::text);
