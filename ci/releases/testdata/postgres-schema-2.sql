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
    CONSTRAINT dedup_attempts_check CHECK ((attempts > 0)),
    CONSTRAINT dedup_check CHECK (((state = 'PROCESSING'::text) = (lease_until IS NOT NULL))),
    CONSTRAINT dedup_state_check CHECK ((state = ANY (ARRAY['PROCESSING'::text, 'DONE'::text])))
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
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'live', 'PROCESSING', 1, '2026-01-01 01:00:00+00', '2026-01-01 00:00:00+00', 1, NULL);
INSERT INTO stored.dedup OVERRIDING SYSTEM VALUE VALUES ('billing', 'done: Müller', 'DONE', 1, NULL, '2026-01-01 00:00:00+00', 2, NULL);
INSERT INTO stored.dedup_ledger VALUES ('e1', 'a', 7, 'billing', 'done: Müller');
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 1);
INSERT INTO stored.effectonce_migrations VALUES ('dedup', 2);
SELECT pg_catalog.setval('stored.dedup_token_seq', 2, true);
ALTER TABLE ONLY stored.dedup
    ADD CONSTRAINT dedup_pkey PRIMARY KEY (consumer, message_id);
ALTER TABLE ONLY stored.effectonce_migrations
    ADD CONSTRAINT effectonce_migrations_pkey PRIMARY KEY (store, version);
CREATE INDEX dedup_prune ON stored.dedup USING btree (updated_at, token) WHERE (state = 'DONE'::text);
