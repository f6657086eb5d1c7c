--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: mark_stale_candles(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.mark_stale_candles() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN 
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);
 
        IF current_setting('gossip_price.maintenance', true) = 'on' THEN
            RETURN NULL;
        END IF;
        IF TG_OP = 'TRUNCATE' THEN
            INSERT INTO stale_candles SELECT DISTINCT start FROM candles WHERE seconds = 900;
        END IF;
        IF TG_OP IN ('INSERT', 'UPDATE') THEN
            INSERT INTO stale_candles SELECT DISTINCT round / 900 * 900 FROM added
            WHERE round IS NOT NULL;
        END IF;
        IF TG_OP IN ('DELETE', 'UPDATE') THEN
            INSERT INTO stale_candles SELECT DISTINCT round / 900 * 900 FROM removed
            WHERE round IS NOT NULL;
        END IF;
        RETURN NULL;
     END $$;


--
-- Name: price_history_rows(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.price_history_rows() RETURNS TABLE(pair text, round bigint, price numeric)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    SELECT pair, round, price FROM prices
    UNION ALL
    SELECT p.pair, r.round, unpack_price(substr(r.prices, p.place * r.width + 1, r.width))
    FROM packed_reports AS r JOIN packed_pairs AS p USING (epoch)
    WHERE btrim(substr(r.prices, p.place * r.width + 1, r.width), decode('00', 'hex')) <> ''
$$;


--
-- Name: skip_packed_price(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.skip_packed_price() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN 
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);
 
        PERFORM FROM packed_reports
        WHERE round = NEW.round AND '0x' || encode(root, 'hex') = NEW.prices
          AND '0x' || encode(epoch, 'hex') = NEW.epoch;
        RETURN CASE WHEN NOT FOUND THEN NEW END;
     END $$;


--
-- Name: unpack_price(bytea); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.unpack_price(cell bytea) RETURNS numeric
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
        SELECT (
            ('x' || left(lpad(encode(substr(cell, 2), 'hex'), 24, '0'), 12))::bit(48)::bigint
                * 281474976710656::numeric
            + ('x' || right(lpad(encode(substr(cell, 2), 'hex'), 24, '0'), 12))::bit(48)::bigint
        ) * ('1e' || (get_byte(cell || decode('00', 'hex'), 0) - 18)::text)::numeric
    $$;


--
-- Name: FUNCTION unpack_price(cell bytea); Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON FUNCTION public.unpack_price(cell bytea) IS 'Decodes a cell of packed_reports.prices: one byte e and a big-endian integer m give m * 10^(e - 18). Zero means no price.';


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: alembic_version; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.alembic_version (
    version_num character varying(32) NOT NULL
);


--
-- Name: TABLE alembic_version; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.alembic_version IS 'The revision of this schema; written by gossip-price migrate.';


--
-- Name: candles; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.candles (
    start bigint NOT NULL,
    seconds integer NOT NULL,
    count integer NOT NULL,
    pair text NOT NULL,
    open numeric NOT NULL,
    high numeric NOT NULL,
    low numeric NOT NULL,
    close numeric NOT NULL
);


--
-- Name: TABLE candles; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.candles IS 'Unsigned aggregates of price_history. A period that overlaps an entry of stale_candles is not up to date.';


--
-- Name: COLUMN candles.start; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.start IS 'Start of the period in Unix seconds.';


--
-- Name: COLUMN candles.seconds; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.seconds IS 'Length of the period: 900 or 86400.';


--
-- Name: COLUMN candles.count; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.count IS 'Number of rounds with a price in the period.';


--
-- Name: COLUMN candles.pair; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.pair IS 'BASE-QUOTE.';


--
-- Name: COLUMN candles.open; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.open IS 'First price of the period.';


--
-- Name: COLUMN candles.high; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.high IS 'Highest price of the period.';


--
-- Name: COLUMN candles.low; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.low IS 'Lowest price of the period.';


--
-- Name: COLUMN candles.close; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.candles.close IS 'Last price of the period.';


--
-- Name: epochs; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.epochs (
    hash text NOT NULL,
    network_id text NOT NULL,
    epoch bigint NOT NULL,
    previous text NOT NULL,
    start_time timestamp with time zone NOT NULL,
    document text NOT NULL,
    handover jsonb,
    CONSTRAINT epochs_epoch_check CHECK ((epoch >= 1)),
    CONSTRAINT epochs_handover_check CHECK ((jsonb_typeof(handover) = 'array'::text)),
    CONSTRAINT epochs_hash_check CHECK ((hash ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT epochs_network_id_check CHECK ((network_id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT epochs_previous_check CHECK ((previous ~ '^0x[0-9a-f]{64}$'::text))
);


--
-- Name: TABLE epochs; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.epochs IS 'Every network document ever used, so that any price can be proven later. Each names the hash of the one before: who trusts one hash can check those before it.';


--
-- Name: COLUMN epochs.hash; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.hash IS 'keccak-256 of document.';


--
-- Name: COLUMN epochs.network_id; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.network_id IS 'The network''s 32 random bytes, hex.';


--
-- Name: COLUMN epochs.epoch; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.epoch IS 'The epoch''s number, from 1.';


--
-- Name: COLUMN epochs.previous; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.previous IS 'Hash of the epoch before; zeros for the first.';


--
-- Name: COLUMN epochs.start_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.start_time IS 'From this round on the epoch is in force.';


--
-- Name: COLUMN epochs.document; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.document IS 'The network document''s canonical bytes (compact JSON).';


--
-- Name: COLUMN epochs.handover; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.epochs.handover IS 'Who of this epoch has signed for the next one: array of {signer, signature}, by signer; NULL until a quorum has. Who trusts this epoch can follow.';


--
-- Name: maintenance; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.maintenance (
    only_row boolean DEFAULT true NOT NULL,
    expired_before bigint DEFAULT 0 NOT NULL,
    compacted_before bigint DEFAULT 0 NOT NULL,
    unpackable bigint DEFAULT 0 NOT NULL,
    rescanned_at bigint DEFAULT 0 NOT NULL,
    CONSTRAINT maintenance_only_row_check CHECK (only_row)
);


--
-- Name: TABLE maintenance; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.maintenance IS 'One row with the state of compaction and retention.';


--
-- Name: COLUMN maintenance.only_row; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.maintenance.only_row IS 'Limits the table to one row.';


--
-- Name: COLUMN maintenance.expired_before; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.maintenance.expired_before IS 'Retention deletes the rounds before this Unix time.';


--
-- Name: COLUMN maintenance.compacted_before; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.maintenance.compacted_before IS 'The round at which compaction continues.';


--
-- Name: COLUMN maintenance.unpackable; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.maintenance.unpackable IS 'Rows before that round that compaction left in prices.';


--
-- Name: COLUMN maintenance.rescanned_at; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.maintenance.rescanned_at IS 'Unix time at which compaction last returned to the start.';


--
-- Name: meta; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.meta (
    only_row boolean DEFAULT true NOT NULL,
    store_id bytea NOT NULL,
    network_id text,
    CONSTRAINT meta_network_id_check CHECK ((network_id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT meta_only_row_check CHECK (only_row),
    CONSTRAINT meta_store_id_check CHECK ((octet_length(store_id) = 32))
);


--
-- Name: TABLE meta; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.meta IS 'One row about this database.';


--
-- Name: COLUMN meta.only_row; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.meta.only_row IS 'Holds the table to one row.';


--
-- Name: COLUMN meta.store_id; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.meta.store_id IS '32 random bytes, made once: which database this is. Nodes that name the same one take turns in writing.';


--
-- Name: COLUMN meta.network_id; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.meta.network_id IS 'Whose prices these are: the first network that wrote here.';


--
-- Name: packed_ids; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.packed_ids (
    day integer NOT NULL,
    bucket smallint NOT NULL,
    entries bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000', toast.autovacuum_vacuum_scale_factor='0', toast.autovacuum_vacuum_threshold='20000');
ALTER TABLE ONLY public.packed_ids ALTER COLUMN entries SET STORAGE EXTERNAL;

ALTER TABLE ONLY public.packed_ids REPLICA IDENTITY FULL;


--
-- Name: TABLE packed_ids; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.packed_ids IS 'Index from the id of a packed price to its approximate round.';


--
-- Name: COLUMN packed_ids.day; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_ids.day IS 'UTC day of the round, counted from 1970-01-01.';


--
-- Name: COLUMN packed_ids.bucket; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_ids.bucket IS 'The first 10 bits of the id.';


--
-- Name: COLUMN packed_ids.entries; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_ids.entries IS 'For each price, the last 3 bytes of its id and 2 bytes that hold half of the second of the day.';


--
-- Name: packed_pairs; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.packed_pairs (
    epoch bytea NOT NULL,
    place integer NOT NULL,
    pair text NOT NULL,
    CONSTRAINT packed_pairs_place_check CHECK (((place >= 0) AND (place <= 49999)))
);


--
-- Name: TABLE packed_pairs; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.packed_pairs IS 'The pairs of each epoch that has packed reports.';


--
-- Name: COLUMN packed_pairs.epoch; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_pairs.epoch IS 'Hash of the epoch document.';


--
-- Name: COLUMN packed_pairs.place; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_pairs.place IS 'Index of the pair in packed_reports.prices, from 0.';


--
-- Name: COLUMN packed_pairs.pair; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_pairs.pair IS 'BASE-QUOTE.';


--
-- Name: packed_reports; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.packed_reports (
    round bigint NOT NULL,
    lastsigned_time timestamp with time zone NOT NULL,
    created_time timestamp with time zone NOT NULL,
    width smallint NOT NULL,
    epoch bytea NOT NULL,
    root bytea NOT NULL,
    writer bytea,
    signatures bytea NOT NULL,
    prices bytea NOT NULL,
    CONSTRAINT packed_reports_epoch_check CHECK ((octet_length(epoch) = 32)),
    CONSTRAINT packed_reports_prices_check CHECK ((octet_length(prices) <= (50000 * 13))),
    CONSTRAINT packed_reports_root_check CHECK ((octet_length(root) = 32)),
    CONSTRAINT packed_reports_round_check CHECK ((round >= 0)),
    CONSTRAINT packed_reports_signatures_check CHECK ((octet_length(signatures) <= (256 * 66))),
    CONSTRAINT packed_reports_width_check CHECK (((width >= 2) AND (width <= 13))),
    CONSTRAINT packed_reports_writer_check CHECK ((octet_length(writer) = 20))
)
WITH (toast_tuple_target='2700');
ALTER TABLE ONLY public.packed_reports ALTER COLUMN prices SET STORAGE EXTERNAL;


--
-- Name: TABLE packed_reports; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.packed_reports IS 'Compacted prices, one row per report. Ids and proofs are recomputed from it. Query the view price_history for the prices.';


--
-- Name: COLUMN packed_reports.round; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.round IS 'Start of the round in Unix seconds.';


--
-- Name: COLUMN packed_reports.lastsigned_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.lastsigned_time IS 'Not signed. When the writer saw the last signer.';


--
-- Name: COLUMN packed_reports.created_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.created_time IS 'Not signed. When the rows were inserted into prices.';


--
-- Name: COLUMN packed_reports.width; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.width IS 'Bytes per price in the column prices.';


--
-- Name: COLUMN packed_reports.epoch; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.epoch IS 'Hash of the epoch document (epochs.hash).';


--
-- Name: COLUMN packed_reports.root; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.root IS 'Merkle root over the prices of the round (prices.prices).';


--
-- Name: COLUMN packed_reports.writer; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.writer IS 'Not signed. Address of the node that wrote the rows.';


--
-- Name: COLUMN packed_reports.signatures; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.signatures IS 'For each signer, one byte of member index and 65 bytes r,s,v over the report id.';


--
-- Name: COLUMN packed_reports.prices; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.packed_reports.prices IS 'One cell per pair of the epoch; see unpack_price.';


--
-- Name: price_history; Type: VIEW; Schema: public; Owner: -
--

CREATE VIEW public.price_history AS
 SELECT price_history_rows.pair,
    price_history_rows.round,
    price_history_rows.price
   FROM public.price_history_rows() price_history_rows(pair, round, price);


--
-- Name: VIEW price_history; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON VIEW public.price_history IS 'Pair, round and price of all stored prices, compacted or not.';


--
-- Name: prices; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.prices (
    id text NOT NULL COLLATE pg_catalog."C",
    price numeric NOT NULL,
    first_signer text NOT NULL,
    sign_data jsonb NOT NULL,
    lastsigned_time timestamp with time zone NOT NULL,
    created_time timestamp with time zone DEFAULT now() NOT NULL,
    pair text NOT NULL,
    round bigint NOT NULL,
    epoch text NOT NULL,
    prices text NOT NULL,
    proof text[] NOT NULL,
    observed jsonb,
    writer text,
    CONSTRAINT prices_observed_check CHECK ((jsonb_typeof(observed) = 'array'::text)),
    CONSTRAINT prices_pair_check CHECK ((pair <> ''::text)),
    CONSTRAINT prices_price_check CHECK (((price > (0)::numeric) AND (price < ('79228162515'::bigint)::numeric))),
    CONSTRAINT prices_round_check CHECK ((round >= 0)),
    CONSTRAINT prices_sign_data_check CHECK ((jsonb_typeof(sign_data) = 'array'::text))
)
WITH (toast_tuple_target='2712');


--
-- Name: TABLE prices; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.prices IS 'Prices that a quorum of the network signed, a row for each pair and round. `gossip-price verify` proves each row by itself.';


--
-- Name: COLUMN prices.id; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.id IS 'keccak-256 of the report''s id and the leaf of pair and price, hex: the content decides it.';


--
-- Name: COLUMN prices.price; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.price IS 'The price in the quote currency, exact.';


--
-- Name: COLUMN prices.first_signer; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.first_signer IS 'Address (EIP-55) of the signer whose turn to propose was first.';


--
-- Name: COLUMN prices.sign_data; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.sign_data IS 'Who signed the round''s report: array of {signer, signature}, by signer; 65 bytes r,s,v over the report''s id.';


--
-- Name: COLUMN prices.lastsigned_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.lastsigned_time IS 'LOCAL, not signed: only what the writing node says. When it saw the last new signer.';


--
-- Name: COLUMN prices.created_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.created_time IS 'LOCAL, not signed: only what the writing node says. When this row was inserted (database clock).';


--
-- Name: COLUMN prices.pair; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.pair IS 'BASE-QUOTE, as in the network document.';


--
-- Name: COLUMN prices.round; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.round IS 'The round, named by its start in Unix seconds: the price''s time.';


--
-- Name: COLUMN prices.epoch; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.epoch IS 'Hash of the network document that the signers stand in (epochs.hash).';


--
-- Name: COLUMN prices.prices; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.prices IS 'Root of the Merkle tree over all prices of the round: epoch, round and this are what was signed.';


--
-- Name: COLUMN prices.proof; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.proof IS 'Hashes that lead from the leaf of pair and price to that root.';


--
-- Name: COLUMN prices.observed; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.observed IS 'What each member saw of this pair: array of {member, price}, price null where it saw none; NULL where it is not known any more. Not signed here.';


--
-- Name: COLUMN prices.writer; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.prices.writer IS 'LOCAL, not signed: only what the writing node says. Address (EIP-55) of the node that wrote the row.';


--
-- Name: quarantine; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.quarantine (
    number bigint NOT NULL,
    id text NOT NULL,
    found jsonb NOT NULL,
    reason text NOT NULL,
    moved_by text NOT NULL,
    moved_time timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: TABLE quarantine; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.quarantine IS 'Rows that stood in prices and were not what their id says: somebody changed them, or made them up. Look for who has the password.';


--
-- Name: COLUMN quarantine.number; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.number IS 'In the order in which they were moved here.';


--
-- Name: COLUMN quarantine.id; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.id IS 'The id under which the row stood; the true row, where there is one, stands there now.';


--
-- Name: COLUMN quarantine.found; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.found IS 'The whole row as it was found.';


--
-- Name: COLUMN quarantine.reason; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.reason IS 'Why it proves nothing; the labels of gossip-price verify.';


--
-- Name: COLUMN quarantine.moved_by; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.moved_by IS 'LOCAL, not signed: address (EIP-55) of the node that moved it.';


--
-- Name: COLUMN quarantine.moved_time; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.quarantine.moved_time IS 'When it was moved (database clock).';


--
-- Name: quarantine_number_seq; Type: SEQUENCE; Schema: public; Owner: -
--

ALTER TABLE public.quarantine ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quarantine_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: stale_candles; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.stale_candles (
    start bigint NOT NULL
);

ALTER TABLE ONLY public.stale_candles REPLICA IDENTITY FULL;


--
-- Name: TABLE stale_candles; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.stale_candles IS 'Periods whose prices changed after their candles were computed.';


--
-- Name: COLUMN stale_candles.start; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON COLUMN public.stale_candles.start IS 'Start of a period of 900 s in Unix seconds.';


--
-- Data for Name: alembic_version; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.alembic_version VALUES ('r0003');


--
-- Data for Name: candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.candles VALUES (1799299800, 900, 1, 'BTC-USD', 59996.109, 59996.109, 59996.109, 59996.109);
INSERT INTO public.candles VALUES (1799299800, 900, 1, 'ETH-USD', 2970.636, 2970.636, 2970.636, 2970.636);
INSERT INTO public.candles VALUES (1799280000, 86400, 1, 'BTC-USD', 59996.109, 59996.109, 59996.109, 59996.109);
INSERT INTO public.candles VALUES (1799280000, 86400, 1, 'ETH-USD', 2970.636, 2970.636, 2970.636, 2970.636);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0xa800a517c3cfd9dd499c5b4c6583d3b4acb6710a4ed272d768303b936eac4667', '0xab286dc2bf03d5191f752ba15562f3f45d564a699e5e0f304577da6c2774a16d', 2, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '2027-01-08 05:32:00+00', '{"protocol":1,"networkId":"0xab286dc2bf03d5191f752ba15562f3f45d564a699e5e0f304577da6c2774a16d","epoch":2,"previous":"0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942","start":1799386320,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9","peerId":"16Uiu2HAmMRo4U7Ab9UYaM4YMTcwpj1RDEKrrhBpb1vKaEBhDByPU"},{"address":"0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c","peerId":"16Uiu2HAmAMb5zenk9TdMBXcWcsqGkphefuQKDXKWP5FDVZhPTav8"},{"address":"0xc88be5805FF8e3fC185139cca4BBcD304E16f70C","peerId":"16Uiu2HAm5ett56JB1ZyeJb7Jrem8hBLzArxAyhXrFRxvBmVR5KMR"},{"address":"0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663","peerId":"16Uiu2HAm8NtedMSCYPCSs6ZpqAAdgvS9PzexPgMrbXnHsFshXv6X"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0xab286dc2bf03d5191f752ba15562f3f45d564a699e5e0f304577da6c2774a16d', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2027-01-07 05:30:54+00', '{"protocol":1,"networkId":"0xab286dc2bf03d5191f752ba15562f3f45d564a699e5e0f304577da6c2774a16d","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1799299854,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9","peerId":"16Uiu2HAmMRo4U7Ab9UYaM4YMTcwpj1RDEKrrhBpb1vKaEBhDByPU"},{"address":"0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c","peerId":"16Uiu2HAmAMb5zenk9TdMBXcWcsqGkphefuQKDXKWP5FDVZhPTav8"},{"address":"0xc88be5805FF8e3fC185139cca4BBcD304E16f70C","peerId":"16Uiu2HAm5ett56JB1ZyeJb7Jrem8hBLzArxAyhXrFRxvBmVR5KMR"},{"address":"0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663","peerId":"16Uiu2HAm8NtedMSCYPCSs6ZpqAAdgvS9PzexPgMrbXnHsFshXv6X"}]}', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0xf8ef7586978041af1a216ee77d164fc70452e75dcde84b26c5e6e75a88c6c0e4436a18361185c13786328ea97723742d49ed73c22d6b8316e0f57bc7de41cdbe1b"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0x8c75abd9261ceb29739911777b6865afa5b18bebc0c7b77cb350732f372c5d502863e822e756d101ce524f0d739ff255a06ae1cd1b3fa5ced4a97f1b6e39b7d31c"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x491c5da0163d1287fc931084c137021716751eea74affa4591a1f59f7d15261d5cd2f9a55bd31e68f2cce25e461281c9c8d5b163dece33f48f054f69e3bd6e1f1b"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1799386287);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\xd17adbcde215a35c7253cb1650ee1dfe57426da252ac17ab46a6ab561b00f2b1', '0xab286dc2bf03d5191f752ba15562f3f45d564a699e5e0f304577da6c2774a16d');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20825, 534, '\x2c905b26d3');
INSERT INTO public.packed_ids VALUES (20825, 1023, '\xd28ab226d3');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1799299878, '2027-01-07 05:31:18.109+00', '2027-01-10 05:31:24.614+00', 5, '\x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '\xf3cce98b276bc776c00c4ad06dbb0745082c171c3dd0fa4fed345fc50efbe6f2', '\x96af1bfa052e6d7cc379a6cf3a222d92aa8bd3c9', '\x008a5ecc7f6c5217d9a301402916f312a087bd2f0267af2f31f9b1298b4bf8d8ae2d24387847600c16070e14e87620b32acafaa33f43c4b7ffaf3ba2de80974d0e1c010cf9cff63ae6ad5930d7f31ca2c6d5a1ae2bd98173b6cedb9fe7078665d91bea6d9fa7bb999643a0a9cdb3d10155005f1acf1181e496046a45c68a522a8049f41b026c71aa00bff0a0b725ee1d8b896a4abed8291960900039634e17654908634d3f6e51038f711e6036bc8e3f96dbdf37063f73d191b601e9a5e6bc21f0caa13a7e1c0390212a5f4986480138c488f575d895aa6b4a31c2d44f02f742ee241f8302dd193e359a33d245104da1c22e2276bc0e3087db4b95dda2b3ea077c38b4abb6d0331b', '\x0f039377cd0f002d540c');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0xd5de5eeb350e6b6b8d4ad4c517711b0959433835840d7331ddbb28bcbc8c7894', 2971.0398, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x8ff948b43404cf0a2c9e63147e99a8bae50be13f2fc0304f00811632b1c10c825837c3f14ded241452efb37b4b416379b541fe396b7b098bb534d88585bc34e21b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x19808fd240cb9795397bb09791cd2339b7d2714cd34e52cc7f6e366656c75fd9200054f9962343c83e00b26d52cbb08354afb495dd81935a43f9cd471fd6a6761c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0x0600301fb6fd4a403efe43a52afae4c484e44334478a35de84e5d96c1414f03d3cc7f321bbc9c63dd65a5bd8dc3e3edcf0bb638428890f816f2b9b4cdc20ca8c1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x08b79ffe8db6707ec6a540aaf2b428e518835339866f778017a5c1f5f0df8f977ccdc86d12d5c8757a2f82c61fd37406d897b62612f8eaf2928802605be0bc501c"}]', '2027-01-08 05:31:42.227+00', '2027-01-10 05:31:48.73193+00', 'ETH-USD', 1799299884, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0xd5519b321bbeddf1013cfc97d150bf871b9fea90ec7ac5082895eed59cef2136', '{0xcab0b46d6e2935e5321559c5d5e28220a22b851886cc3186cc18218ebd7d3e4d}', '[{"price": "2971.0398", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2971.0398", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2971.0398", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2971.0398", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0xe6993aa5ce5ea7ff519f011ade488708e949adea3dcdaf2617582b5a59f456f7', 60008.025, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x8ff948b43404cf0a2c9e63147e99a8bae50be13f2fc0304f00811632b1c10c825837c3f14ded241452efb37b4b416379b541fe396b7b098bb534d88585bc34e21b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x19808fd240cb9795397bb09791cd2339b7d2714cd34e52cc7f6e366656c75fd9200054f9962343c83e00b26d52cbb08354afb495dd81935a43f9cd471fd6a6761c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0x0600301fb6fd4a403efe43a52afae4c484e44334478a35de84e5d96c1414f03d3cc7f321bbc9c63dd65a5bd8dc3e3edcf0bb638428890f816f2b9b4cdc20ca8c1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x08b79ffe8db6707ec6a540aaf2b428e518835339866f778017a5c1f5f0df8f977ccdc86d12d5c8757a2f82c61fd37406d897b62612f8eaf2928802605be0bc501c"}]', '2027-01-08 05:31:42.227+00', '2027-01-10 05:31:48.73193+00', 'BTC-USD', 1799299884, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0xd5519b321bbeddf1013cfc97d150bf871b9fea90ec7ac5082895eed59cef2136', '{0xd5f01a634f6572fea69487c446e24fd875ebe335feb194f40c13a1c7327c7319}', '[{"price": "60008.025", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60008.025", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60008.025", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60008.025", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0xbc42aaff0315eb21533c704ff355ba5d3b7843f31e58936181044851540d73d3', 2983.7913, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x29e779d58f56da524ac67ac4a257ed0bed2866d5e53b94d9a6fdcb2ecda3fde405e36d9f0b0cb4a70f2d372273da0616ce535f2874cd7da1c23d132edae4a3371b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x37a6e49aade6909d166a19703946660bbbfb27654f4790b4e4c9f86c56f21632144693d32b7db1410ddfd99b816b7697979c80494f684cce0ca318f115962c051b"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xe2aa29027fbd46fba7cdf8add493d2758084da8e188c9a782c06e5d508c8471833c2c1fbd14657442020b9d8dddb02e95d7b3799708686c7e22c4fabfd841d4b1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xf3ae6b6be7f127182d5f831486fa91fbe84a3e940257882dd4dee85d5820eb8005bf6607630b3e8bc347f0eecca9bcd418eba1b575d83238e0ea6f5d9575276f1c"}]', '2027-01-08 05:31:42.754+00', '2027-01-10 05:31:49.261001+00', 'ETH-USD', 1799386302, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0xe2db266a659fe1eaed217b707a17be9658ff3158fc1dc5730e3f4fafa47a941c', '{0x9a87fc67db9df5377da5de550ec79e7c694f1f99cc8d763581e636e00d0c0cef}', '[{"price": "2983.7913", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2983.7913", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2983.7913", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2983.7913", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0xe70df1441e7361d732cb0241e73cc60e729e56e20d7e3415a6e804bfd2caff97', 60096.47, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x29e779d58f56da524ac67ac4a257ed0bed2866d5e53b94d9a6fdcb2ecda3fde405e36d9f0b0cb4a70f2d372273da0616ce535f2874cd7da1c23d132edae4a3371b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x37a6e49aade6909d166a19703946660bbbfb27654f4790b4e4c9f86c56f21632144693d32b7db1410ddfd99b816b7697979c80494f684cce0ca318f115962c051b"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xe2aa29027fbd46fba7cdf8add493d2758084da8e188c9a782c06e5d508c8471833c2c1fbd14657442020b9d8dddb02e95d7b3799708686c7e22c4fabfd841d4b1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xf3ae6b6be7f127182d5f831486fa91fbe84a3e940257882dd4dee85d5820eb8005bf6607630b3e8bc347f0eecca9bcd418eba1b575d83238e0ea6f5d9575276f1c"}]', '2027-01-08 05:31:42.754+00', '2027-01-10 05:31:49.261001+00', 'BTC-USD', 1799386302, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0xe2db266a659fe1eaed217b707a17be9658ff3158fc1dc5730e3f4fafa47a941c', '{0x28f8c01347cd99fba1f060ca339473fb6b716362337e747004c0d5c2ed038949}', '[{"price": "60096.47", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60096.47", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60096.47", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60096.47", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0x280d2ff8cf633fc9eb3c240310dc8189d265e0ea522b71c731d55d786adab931', 2983.7495, '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x2d31db2487fc12ba38b51fe46dcb48fae0895f77bda787388b2881ce8cdba96f3797f3705dc111321b03d8cf7a23af6e7b3613dde95d31ceff9d24609ba63b8c1c"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x1cf340ad516a5f46746cda810f1ec8492f87b839e4bb8e78da745312823d569a70b57d5a948f2c10df95e4db7339da951caf0eb784919a83b847719205a103f61c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xdab7bba6d7c00d0839b6d34efc6da066c209eed8ea98af576b9a5c85fe5408826380894704767998168adb650601c737042e710316b05c4cc3f99ee8ac15316b1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x0c8ab8ffa804cf60ecafd4ce373563bb5042c29d7a578cd7f214b824eed35c4705dc9b6ca6dc49a6a53903e25a27017100c8e84c705401ef6b927767a36708121b"}]', '2027-01-08 05:31:48.036+00', '2027-01-10 05:31:54.538479+00', 'ETH-USD', 1799386308, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0x7ba70e9a1e0fe576d1441ec1ec0816f690815d63b16318046b13802f93dd31d7', '{0x2a538fc7fd1e96fb1d3eeeaebd04fb495d14eeffd1f2046c8c5f92bb597a68bd}', '[{"price": "2983.7495", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2983.7495", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2983.7495", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2983.7495", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C');
INSERT INTO public.prices VALUES ('0xf1425e1b713426b85fc3b05a38c467d0faa5b99d0f85d73c5e26b42ffb500f02', 60100.193, '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x2d31db2487fc12ba38b51fe46dcb48fae0895f77bda787388b2881ce8cdba96f3797f3705dc111321b03d8cf7a23af6e7b3613dde95d31ceff9d24609ba63b8c1c"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x1cf340ad516a5f46746cda810f1ec8492f87b839e4bb8e78da745312823d569a70b57d5a948f2c10df95e4db7339da951caf0eb784919a83b847719205a103f61c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xdab7bba6d7c00d0839b6d34efc6da066c209eed8ea98af576b9a5c85fe5408826380894704767998168adb650601c737042e710316b05c4cc3f99ee8ac15316b1b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x0c8ab8ffa804cf60ecafd4ce373563bb5042c29d7a578cd7f214b824eed35c4705dc9b6ca6dc49a6a53903e25a27017100c8e84c705401ef6b927767a36708121b"}]', '2027-01-08 05:31:48.036+00', '2027-01-10 05:31:54.538479+00', 'BTC-USD', 1799386308, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0x7ba70e9a1e0fe576d1441ec1ec0816f690815d63b16318046b13802f93dd31d7', '{0x04f310bff1ddd298b2f37d3d2d7adb456bbae9fdecbfb35e9223798ee048b379}', '[{"price": "60100.193", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60100.193", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60100.193", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60100.193", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C');
INSERT INTO public.prices VALUES ('0x3162ff03489ba01406e12ee4dba9499215f400704e191295204c4cec2ef51d7a', 2983.3709, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x8c58f4487818bb2edff7cc6262ec810d9a018c4a573910c1b8f4e08f912d13eb2a4b17218a42e98c0e335c351c7437cbe075786cc75022a21f0113e00c82f9891b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x2fe0e483771993fde7235062e78e419557cafbdd05aa496584eacd95f2823cd04f9882777136d9059d2c7ae12b30e10897000ee3da73c1bcb5d707845e15d6ee1b"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xbc90e54a9b387e3551bdbfa65e1b9ad934d699ecc3b5e9c9aa44f604cfcdb8bd126227a1d734b116c96e144090f531bb4cf28e9af43f69ea5b264979e53387f61b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xcb075fa278263eb8033c1e537fa43da8271144c6b0e2d575d368e5840e807e964884b5a631597dba82056bc830470abd9f2ba0a5dc1acb26cd1809fe72fc0d201b"}]', '2027-01-08 05:31:54.062+00', '2027-01-10 05:32:00.569047+00', 'ETH-USD', 1799386314, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0x6b255322070f7df37a1a99cf93cf854fcfa9901ae92fb0be369dfbc6f299709e', '{0x533fa7ef364d2b8aa4d96aa25a195cf6b490a4a296bec53429e8ae4333952db4}', '[{"price": "2983.3709", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2983.3709", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2983.3709", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2983.3709", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0x4d972e3f8a74045010f2d7f1fe9519ae98a8415ed994476e68f45d7695ee090a', 60089.208, '0xc88be5805FF8e3fC185139cca4BBcD304E16f70C', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x8c58f4487818bb2edff7cc6262ec810d9a018c4a573910c1b8f4e08f912d13eb2a4b17218a42e98c0e335c351c7437cbe075786cc75022a21f0113e00c82f9891b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0x2fe0e483771993fde7235062e78e419557cafbdd05aa496584eacd95f2823cd04f9882777136d9059d2c7ae12b30e10897000ee3da73c1bcb5d707845e15d6ee1b"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xbc90e54a9b387e3551bdbfa65e1b9ad934d699ecc3b5e9c9aa44f604cfcdb8bd126227a1d734b116c96e144090f531bb4cf28e9af43f69ea5b264979e53387f61b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xcb075fa278263eb8033c1e537fa43da8271144c6b0e2d575d368e5840e807e964884b5a631597dba82056bc830470abd9f2ba0a5dc1acb26cd1809fe72fc0d201b"}]', '2027-01-08 05:31:54.062+00', '2027-01-10 05:32:00.569047+00', 'BTC-USD', 1799386314, '0x236e8b9147c38a695a00c0c053e4dcbf7312f664615015910eab8cb470473942', '0x6b255322070f7df37a1a99cf93cf854fcfa9901ae92fb0be369dfbc6f299709e', '{0x1dc38f2a9b914f740f01df87b15225531a2f602073409c2533c80f6ee1ea65af}', '[{"price": "60089.208", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60089.208", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60089.208", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60089.208", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0xce00a10b1969d348f7aa65f69a644a986a77348127f286a53e24a6d27d97c93c', 2983.0587, '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x18c8a0bf52a87d551d395aca6c2a4b6168b5758798760ee9f5f1d57a5168d6d44b8fa1fe1cd491894cabb53bec604ee6be335438543adffec16426b88822604a1b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0xb034b7d7a509bd24ba2b77d6e78110ff1189d0f9d88065fab3028343a5011af120a27e4236059c0a4c9a2917c16e5ee8f24470d8af4663e867259abd6f176d2c1c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xe0bc44c50ba4486c46a3a40c86279622a804480ec60341e7ba1baace8fe732c3424b4ca946f2be2ef82290ddb2335d1c3cf48c95be7875a327cbb280d00a3e201c"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x7bfbfe01cff2507afbeb229ad795a37b688385050f95b878ca52b354e85649cb31c872d344995fe742eeaeaf42e988afa026df7179de925da4f5d8e29c870fa11c"}]', '2027-01-08 05:32:00.054+00', '2027-01-10 05:32:06.55715+00', 'ETH-USD', 1799386320, '0xa800a517c3cfd9dd499c5b4c6583d3b4acb6710a4ed272d768303b936eac4667', '0x1cc229cafc0ff9ae348420b48f175b645291671544c05df44b47186154e0e7f9', '{0x3bc7fb321cd4b07ee2ffb14304438b5b6d95588002c2b15b85eb4c214f7963c2}', '[{"price": "2983.0587", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2983.0587", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2983.0587", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2983.0587", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c');
INSERT INTO public.prices VALUES ('0xfb0ab2ea669c12f2e85e07d0e3d54c42bab585af5cf31c18f21ae73fc626f321', 60098.928, '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x18c8a0bf52a87d551d395aca6c2a4b6168b5758798760ee9f5f1d57a5168d6d44b8fa1fe1cd491894cabb53bec604ee6be335438543adffec16426b88822604a1b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0xb034b7d7a509bd24ba2b77d6e78110ff1189d0f9d88065fab3028343a5011af120a27e4236059c0a4c9a2917c16e5ee8f24470d8af4663e867259abd6f176d2c1c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0xe0bc44c50ba4486c46a3a40c86279622a804480ec60341e7ba1baace8fe732c3424b4ca946f2be2ef82290ddb2335d1c3cf48c95be7875a327cbb280d00a3e201c"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0x7bfbfe01cff2507afbeb229ad795a37b688385050f95b878ca52b354e85649cb31c872d344995fe742eeaeaf42e988afa026df7179de925da4f5d8e29c870fa11c"}]', '2027-01-08 05:32:00.054+00', '2027-01-10 05:32:06.55715+00', 'BTC-USD', 1799386320, '0xa800a517c3cfd9dd499c5b4c6583d3b4acb6710a4ed272d768303b936eac4667', '0x1cc229cafc0ff9ae348420b48f175b645291671544c05df44b47186154e0e7f9', '{0x5b3ddabcaff1fa468fa2ca0aa58cb6c71aca617fe5100cee37205d31ff33037a}', '[{"price": "60098.928", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60098.928", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60098.928", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60098.928", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c');
INSERT INTO public.prices VALUES ('0x2283a231c4a2173e3790a68817e2dc6fc66bd6f65dc393c2f1f14c3d62d4f635', 60098.276, '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x17fd82a8efb777d242ab9812e34fc1f4516b03d21cc40da1283af19bed2b583e399a9ca7427b32fb344111b0ccc88dc93724117116df2f4f8e41b961599132c11b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0xc3ec8a550e84bcbadbb23f648da19abb313c5a2f200f44b0d000f75284e055064bd01ab9b4adae617643647320452e0bb678425f91a75e9876ad8c1d8d0e09b41c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0x7db2fcac4f79216a15dc8032e6182909f60d08277ffa596b057e39c0f679479925b676fdf781a7103f043cb5cb2f97e7fbe4b4d4b85a3fb6778c133bfdb6dd931b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xdcd32d5f8861a1f8bde1b7e319cbfcd0f1ada8277318ea5c68499aaaf8bc30bd1915c4ac8ee3d73e0253bccc4af6f9097e29011388ca41b51cf1501b77ab2b581c"}]', '2027-01-08 05:32:03.036+00', '2027-01-10 05:32:09.193617+00', 'BTC-USD', 1799386323, '0xa800a517c3cfd9dd499c5b4c6583d3b4acb6710a4ed272d768303b936eac4667', '0x86e6c57f83de82d28dd6cbe48be4e3156ce4d99caf1eaea63b5ceee9dcf8fb95', '{0x6bb19010bbbeb4e818d1bd9be17153d61cad2380ae34a4eed89b9cf601d9843e}', '[{"price": "60098.276", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "60098.276", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "60098.276", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "60098.276", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');
INSERT INTO public.prices VALUES ('0x2be4ea2786b39aefa15b5c73872222a0ad967ac5a83a7472df33634969074e61', 2983.3784, '0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c', '[{"signer": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9", "signature": "0x17fd82a8efb777d242ab9812e34fc1f4516b03d21cc40da1283af19bed2b583e399a9ca7427b32fb344111b0ccc88dc93724117116df2f4f8e41b961599132c11b"}, {"signer": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c", "signature": "0xc3ec8a550e84bcbadbb23f648da19abb313c5a2f200f44b0d000f75284e055064bd01ab9b4adae617643647320452e0bb678425f91a75e9876ad8c1d8d0e09b41c"}, {"signer": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C", "signature": "0x7db2fcac4f79216a15dc8032e6182909f60d08277ffa596b057e39c0f679479925b676fdf781a7103f043cb5cb2f97e7fbe4b4d4b85a3fb6778c133bfdb6dd931b"}, {"signer": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663", "signature": "0xdcd32d5f8861a1f8bde1b7e319cbfcd0f1ada8277318ea5c68499aaaf8bc30bd1915c4ac8ee3d73e0253bccc4af6f9097e29011388ca41b51cf1501b77ab2b581c"}]', '2027-01-08 05:32:03.036+00', '2027-01-10 05:32:09.193617+00', 'ETH-USD', 1799386323, '0xa800a517c3cfd9dd499c5b4c6583d3b4acb6710a4ed272d768303b936eac4667', '0x86e6c57f83de82d28dd6cbe48be4e3156ce4d99caf1eaea63b5ceee9dcf8fb95', '{0x9e42464a35f55173803c01db8e9b0c5d5ac8d82a14df7674b70d3922328830f4}', '[{"price": "2983.3784", "member": "0x96af1BFA052e6D7CC379A6cf3A222D92Aa8bd3c9"}, {"price": "2983.3784", "member": "0xA99AB1C3069F2f8F47fBa0b4983bF9fA4E848b3c"}, {"price": "2983.3784", "member": "0xc88be5805FF8e3fC185139cca4BBcD304E16f70C"}, {"price": "2983.3784", "member": "0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663"}]', '0xe21eC7fc71b16A700fACBBb70c2B99Bf3cAb4663');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1799299800);
INSERT INTO public.stale_candles VALUES (1799386200);
INSERT INTO public.stale_candles VALUES (1799386200);
INSERT INTO public.stale_candles VALUES (1799386200);
INSERT INTO public.stale_candles VALUES (1799386200);
INSERT INTO public.stale_candles VALUES (1799386200);


--
-- Name: quarantine_number_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.quarantine_number_seq', 1, false);


--
-- Name: alembic_version alembic_version_pkc; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.alembic_version
    ADD CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num);


--
-- Name: candles candles_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.candles
    ADD CONSTRAINT candles_pkey PRIMARY KEY (pair, seconds, start);


--
-- Name: epochs epochs_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.epochs
    ADD CONSTRAINT epochs_pkey PRIMARY KEY (hash);


--
-- Name: maintenance maintenance_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.maintenance
    ADD CONSTRAINT maintenance_pkey PRIMARY KEY (only_row);


--
-- Name: meta meta_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.meta
    ADD CONSTRAINT meta_pkey PRIMARY KEY (only_row);


--
-- Name: packed_pairs packed_pairs_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.packed_pairs
    ADD CONSTRAINT packed_pairs_pkey PRIMARY KEY (pair, epoch);


--
-- Name: packed_reports packed_reports_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.packed_reports
    ADD CONSTRAINT packed_reports_pkey PRIMARY KEY (round, root, epoch);


--
-- Name: prices prices_epoch_check; Type: CHECK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE public.prices
    ADD CONSTRAINT prices_epoch_check CHECK (((octet_length(epoch) = 66) AND (epoch ~ '^0x[0-9a-f]*$'::text))) NOT VALID;


--
-- Name: prices prices_first_signer_check; Type: CHECK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE public.prices
    ADD CONSTRAINT prices_first_signer_check CHECK (((octet_length(first_signer) = 42) AND (first_signer ~ '^0x[0-9a-fA-F]*$'::text))) NOT VALID;


--
-- Name: prices prices_id_check; Type: CHECK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE public.prices
    ADD CONSTRAINT prices_id_check CHECK (((octet_length(id) = 66) AND (id ~ '^0x[0-9a-f]*$'::text))) NOT VALID;


--
-- Name: prices prices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.prices
    ADD CONSTRAINT prices_pkey PRIMARY KEY (id);


--
-- Name: prices prices_prices_check; Type: CHECK CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE public.prices
    ADD CONSTRAINT prices_prices_check CHECK (((octet_length(prices) = 66) AND (prices ~ '^0x[0-9a-f]*$'::text))) NOT VALID;


--
-- Name: quarantine quarantine_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.quarantine
    ADD CONSTRAINT quarantine_pkey PRIMARY KEY (number);


--
-- Name: candles_seconds_start; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX candles_seconds_start ON public.candles USING btree (seconds, start);


--
-- Name: packed_ids_bucket_day; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX packed_ids_bucket_day ON public.packed_ids USING btree (bucket, day);


--
-- Name: prices_pair_round; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX prices_pair_round ON public.prices USING btree (pair, round) INCLUDE (price);


--
-- Name: prices_round_id; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX prices_round_id ON public.prices USING btree (round, id);


--
-- Name: quarantine_id; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX quarantine_id ON public.quarantine USING btree (id);


--
-- Name: stale_candles_start; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX stale_candles_start ON public.stale_candles USING btree (start);


--
-- Name: prices skip_packed; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER skip_packed BEFORE INSERT ON public.prices FOR EACH ROW WHEN (((new.round)::double precision < (date_part('epoch'::text, now()) - (1800)::double precision))) EXECUTE FUNCTION public.skip_packed_price();


--
-- Name: packed_reports stale_candles_delete; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_delete AFTER DELETE ON public.packed_reports REFERENCING OLD TABLE AS removed FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: prices stale_candles_delete; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_delete AFTER DELETE ON public.prices REFERENCING OLD TABLE AS removed FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: packed_reports stale_candles_insert; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_insert AFTER INSERT ON public.packed_reports REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: prices stale_candles_insert; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_insert AFTER INSERT ON public.prices REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: packed_reports stale_candles_truncate; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_truncate AFTER TRUNCATE ON public.packed_reports FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: prices stale_candles_truncate; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_truncate AFTER TRUNCATE ON public.prices FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: packed_reports stale_candles_update; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_update AFTER UPDATE ON public.packed_reports REFERENCING OLD TABLE AS removed NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- Name: prices stale_candles_update; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER stale_candles_update AFTER UPDATE ON public.prices REFERENCING OLD TABLE AS removed NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION public.mark_stale_candles();


--
-- PostgreSQL database dump complete
--


