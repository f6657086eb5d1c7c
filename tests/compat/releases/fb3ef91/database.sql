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

INSERT INTO public.candles VALUES (1798363800, 900, 1, 'BTC-USD', 59585.489, 59585.489, 59585.489, 59585.489);
INSERT INTO public.candles VALUES (1798363800, 900, 1, 'ETH-USD', 3025.6427, 3025.6427, 3025.6427, 3025.6427);
INSERT INTO public.candles VALUES (1798329600, 86400, 1, 'BTC-USD', 59585.489, 59585.489, 59585.489, 59585.489);
INSERT INTO public.candles VALUES (1798329600, 86400, 1, 'ETH-USD', 3025.6427, 3025.6427, 3025.6427, 3025.6427);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x2394f306640b85b7fc84311d5e50d00b673c629a383f80b862d3b6905b6f908f', '0xfbd0919353bd7d041a58182ff973ad0ae45c16f2023ee64ecb2577aba6cecd21', 2, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '2026-12-28 09:37:48+00', '{"protocol":1,"networkId":"0xfbd0919353bd7d041a58182ff973ad0ae45c16f2023ee64ecb2577aba6cecd21","epoch":2,"previous":"0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365","start":1798450668,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x80af752C08D9675a67d798F02f36a64e1c5078Ce","peerId":"16Uiu2HAmDFKxm8ZsAHra216zDgk13GA3HsUtjB9RrP6aM79rLVL5"},{"address":"0xab037a1200A016a5b2394D92c7d21e2D28C562dc","peerId":"16Uiu2HAmGS797LMhY1SnCZbNpcWWS4s9NohWtYnz94zQYf8qU167"},{"address":"0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d","peerId":"16Uiu2HAm7ZxbniSnfJ2Zyhrp5uzbag6Ceap4LQ6qzULbVA648ms8"},{"address":"0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF","peerId":"16Uiu2HAmGVji9BoHSfmkTSKVVqizxLMSauuKYi3FPj9H1c8gRknh"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0xfbd0919353bd7d041a58182ff973ad0ae45c16f2023ee64ecb2577aba6cecd21', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-27 09:36:48+00', '{"protocol":1,"networkId":"0xfbd0919353bd7d041a58182ff973ad0ae45c16f2023ee64ecb2577aba6cecd21","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798364208,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x80af752C08D9675a67d798F02f36a64e1c5078Ce","peerId":"16Uiu2HAmDFKxm8ZsAHra216zDgk13GA3HsUtjB9RrP6aM79rLVL5"},{"address":"0xab037a1200A016a5b2394D92c7d21e2D28C562dc","peerId":"16Uiu2HAmGS797LMhY1SnCZbNpcWWS4s9NohWtYnz94zQYf8qU167"},{"address":"0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d","peerId":"16Uiu2HAm7ZxbniSnfJ2Zyhrp5uzbag6Ceap4LQ6qzULbVA648ms8"},{"address":"0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF","peerId":"16Uiu2HAmGVji9BoHSfmkTSKVVqizxLMSauuKYi3FPj9H1c8gRknh"}]}', '[{"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x0bd9f35e9a6254497a8e16d5c8d8d124274204c0767e50b5dfa79309d1d308b9384eb2f9404f0721240ea040501b09e4dca74148194db2dddbc5ba20d5219e051c"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xdbdf52a6be3ed956d9db1b9adb07638b8d7b56c52c0e86182a1a5ecb2a9524225397c2edce91c7595031d012d755fdc0fb17fb9a66986b5baa6f491cff0a8b231b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xeba4a33bdd1a82a3e3756c5bf545c84260855a8325dc9b6d264044c98e29b94d5cc89d13cfb3ac97e88d8d40437315341862528d8f247a3be71ec9b1f6b95a581c"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798450642);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x92d1d8cd9ace3a2ffff4e7786ee0c8d555f733b5f2052ee676c8b844a18379ca', '0xfbd0919353bd7d041a58182ff973ad0ae45c16f2023ee64ecb2577aba6cecd21');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20814, 22, '\xf70da643a4');
INSERT INTO public.packed_ids VALUES (20814, 253, '\x08a08043a4');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798364232, '2026-12-27 09:37:12.118+00', '2026-12-30 09:37:18.625+00', 5, '\x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '\x149301f726b67f342905b7f4ec6df95a0060ca840e4e8a04bae6d3f81c1c47a9', '\xf257a3d301e8d2f6ebeca16794df49d1e3a21b7d', '\x0011b04695e3d36b9e784273b79926552eed12a3c773d0d4c95e31a832935f20f206565b9e1c05e32c62b072f521217e7e4aa4e53a25b357d1a23412850d9cca2a1c01cc0fe01b9104bc3169ee4ba07b201b51d2c651a22266957af9a75f15bfa055282dba13ed0dbf74a7bdba0799f02e1076316beb4ccc980d815ff4104143d29d041c0264f4e5f040c8d4c1bb3e83eccb2d08757c668b790df93ec61e9ea2d2d47a89ff738ed2274aa46a221921c3cf55b6344187b2e5826cf0e620690a97d2b70b48911c03dfbdf130bb8dbeb6467636b79c93ff6fc2a4b5f254485afcc4009ad7c8559f5221a18cc7f191fc15429c4fdfd112d21f6e114b51ee9df27af408a3da7f9ae1e71c', '\x0f038d33d10e01cdad2b');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x00b7fdafcc58ed51763ee2a799db8509d487ba4101844f223d4c688df5227404', 3025.5334, '0x80af752C08D9675a67d798F02f36a64e1c5078Ce', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0x6ece5c77c56ff9b2de4849e91217970d319c287890717a1a221ec7726ffcf5316ac9f77ca9c1a8d8f6550cdd7fe3cbb976aabb2267fdb2139037ff699022ea5e1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x71137ce42e06a14775bc3fa3b97163a7e65b354533a9a4520e71c3262a7e2ea9196c9aec01b36e968a95f7bea099eb06d9dd0b96e95fbfc74ccc7aa1af713c521b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0x85c3f747bb8a2314ccf1071738122c92a00cda51d3672b8ae9cdf8440f54cc2b40d7914f9af8dc198b47ad137e8b774fad169bb61fc022695ceaebc9dff02eb91c"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0x1bc38eb77dc59f50ed1cbd154a9bde56299dc8eb42c7e57e899af8533dbb290e55a923afffa42e09798f7ac9aa7f473a1e2c763e6e5bd95c250ec46d164077801b"}]', '2026-12-28 09:37:34.632+00', '2026-12-30 09:37:41.13645+00', 'ETH-USD', 1798364238, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x3c571cc68ce58b2d96cfe5630bf2f76dbf4d166d10772e8687cff5224bf6fcb5', '{0x16209368659d808aed3d08e795e8efefa3b3d706398f4c6ee0f3e608a582dce4}', '[{"price": "3025.5334", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "3025.5334", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "3025.5334", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "3025.5334", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x75fa8f1c1ecb4ce8737fad78424e579fab96de550a391e47d4b30ecf8c7bfd70', 59561.5, '0x80af752C08D9675a67d798F02f36a64e1c5078Ce', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0x6ece5c77c56ff9b2de4849e91217970d319c287890717a1a221ec7726ffcf5316ac9f77ca9c1a8d8f6550cdd7fe3cbb976aabb2267fdb2139037ff699022ea5e1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x71137ce42e06a14775bc3fa3b97163a7e65b354533a9a4520e71c3262a7e2ea9196c9aec01b36e968a95f7bea099eb06d9dd0b96e95fbfc74ccc7aa1af713c521b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0x85c3f747bb8a2314ccf1071738122c92a00cda51d3672b8ae9cdf8440f54cc2b40d7914f9af8dc198b47ad137e8b774fad169bb61fc022695ceaebc9dff02eb91c"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0x1bc38eb77dc59f50ed1cbd154a9bde56299dc8eb42c7e57e899af8533dbb290e55a923afffa42e09798f7ac9aa7f473a1e2c763e6e5bd95c250ec46d164077801b"}]', '2026-12-28 09:37:34.632+00', '2026-12-30 09:37:41.13645+00', 'BTC-USD', 1798364238, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x3c571cc68ce58b2d96cfe5630bf2f76dbf4d166d10772e8687cff5224bf6fcb5', '{0xf6e0c08943e184536224c48cd0c84dc2d2837e0ce204083682795a667c0c28b1}', '[{"price": "59561.5", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "59561.5", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "59561.5", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "59561.5", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x927ab3adf6d9281991e7e8acbb34d7414934ed2daaf5ad205aef111795fe0ddb', 61190.263, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xc5c466046265012f39e5ff6792bfe162798e2573127901818d88803a5411674f21339299ddd5c9d1f5cd78c1d7e2733494bc3c71e2aef75c0705987b66e3fc8d1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x6792fc7278f3ba4a0e8adae741fe60af2fa45176d71b22fec5595bf4172e93017d6b43d03526c73a64a0f2364fe7a93577b1207cb86b3834534a8c5e82be2b1e1b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0x7d3d6caa01653a0e2670aa79a727f22f013240e381893ff605706ed0c983d4365cf289a1fa07fa860f0f27966f11225c11d11320deaf84d100249d94cf6dedfe1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0x958f7bd7df44a09b389b8d943c08bd1c3fa55e8483dfe95f4e30748306b1e47a6514156483019f509de6652366d90f70b26680b978f78cab2b1d993080495d621c"}]', '2026-12-28 09:37:36.347+00', '2026-12-30 09:37:42.869671+00', 'BTC-USD', 1798450656, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x2c011aaff7b047bf16a31b0fd977d3a132afc5808282fdb02dad9fbd3811c6af', '{0x494fc4ee65b1eb827d7ce0e72932ee3059c92c17b1778b944507dca3622eb83f}', '[{"price": "61190.263", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "61190.263", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "61190.263", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "61190.263", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x96856aafb90d5a9e2727e4e9e9e3a8665782bf184f55d6eb6f6de72fdb3d6e92', 2994.1387, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xc5c466046265012f39e5ff6792bfe162798e2573127901818d88803a5411674f21339299ddd5c9d1f5cd78c1d7e2733494bc3c71e2aef75c0705987b66e3fc8d1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x6792fc7278f3ba4a0e8adae741fe60af2fa45176d71b22fec5595bf4172e93017d6b43d03526c73a64a0f2364fe7a93577b1207cb86b3834534a8c5e82be2b1e1b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0x7d3d6caa01653a0e2670aa79a727f22f013240e381893ff605706ed0c983d4365cf289a1fa07fa860f0f27966f11225c11d11320deaf84d100249d94cf6dedfe1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0x958f7bd7df44a09b389b8d943c08bd1c3fa55e8483dfe95f4e30748306b1e47a6514156483019f509de6652366d90f70b26680b978f78cab2b1d993080495d621c"}]', '2026-12-28 09:37:36.347+00', '2026-12-30 09:37:42.869671+00', 'ETH-USD', 1798450656, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x2c011aaff7b047bf16a31b0fd977d3a132afc5808282fdb02dad9fbd3811c6af', '{0x48f39674951a02e850526335ee37d62932f8e1afa1d7bb5aa3251119f712602b}', '[{"price": "2994.1387", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "2994.1387", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "2994.1387", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "2994.1387", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x7a4c50f3afffae39f52ee46676399744288e0ea99bb1028736ff7b6644d7bfff', 2995.0699, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0x2913d6bee9eb4c5876069e4b7c7eec5e69660ad117a8fc6901ac38bc8f42f02816fc6b8d16b049983c734c2f1cc2653ab6dad4a296f7c6a9f225426c7fe7a1b71b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x03b29925d73d93c3528c1585abe4ad6ac7fe7ecdb1b98f362cffe170c435420b001c31e1ea5d83e2fc3cec019931b82d10e0cc61b56fe3cddd3238b011bcdf4d1c"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xff182e6cca3c17ed79b8bf682abec564a5506930e80eee598f6243d756f638c369d14a90ef1ada226fd7fa997549c545f130928d76e03fb44726feca4bf772801c"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xa80f20564f7dc493e68880333d0d271473cfa44b843673eebe1549a6cd4529c800aeeeb29866355752228d6ba65a40a3ae1dbda42b8645c7b059a40ca3a81c181b"}]', '2026-12-28 09:37:42.219+00', '2026-12-30 09:37:48.725182+00', 'ETH-USD', 1798450662, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x5d0d150b06a6f164e68e62e947d565ff987fac1889ff9c02cb40000d5da1de3d', '{0xd5751bc47292675b6003e707a22b5a6db57c2c3297e13ea2e6377120da9d8dcd}', '[{"price": "2995.0699", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "2995.0699", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "2995.0699", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "2995.0699", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0xfb3c10850742c4ce4e6f6056a1bdce5bfbd928f49c0c48f07454c119fc085743', 61175.099, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0x2913d6bee9eb4c5876069e4b7c7eec5e69660ad117a8fc6901ac38bc8f42f02816fc6b8d16b049983c734c2f1cc2653ab6dad4a296f7c6a9f225426c7fe7a1b71b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x03b29925d73d93c3528c1585abe4ad6ac7fe7ecdb1b98f362cffe170c435420b001c31e1ea5d83e2fc3cec019931b82d10e0cc61b56fe3cddd3238b011bcdf4d1c"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xff182e6cca3c17ed79b8bf682abec564a5506930e80eee598f6243d756f638c369d14a90ef1ada226fd7fa997549c545f130928d76e03fb44726feca4bf772801c"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xa80f20564f7dc493e68880333d0d271473cfa44b843673eebe1549a6cd4529c800aeeeb29866355752228d6ba65a40a3ae1dbda42b8645c7b059a40ca3a81c181b"}]', '2026-12-28 09:37:42.219+00', '2026-12-30 09:37:48.725182+00', 'BTC-USD', 1798450662, '0x4f3e8a0161d0416a6661c5de8a9daaa77d0b586a2c065a24855ef5a130021365', '0x5d0d150b06a6f164e68e62e947d565ff987fac1889ff9c02cb40000d5da1de3d', '{0xbfcfc37bf2c4b3329c40b49e83e3682d82101395947c08024a71b1ff49693ab2}', '[{"price": "61175.099", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "61175.099", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "61175.099", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "61175.099", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x0da78fc3bf620262e02f9c84bfea4a4f26026d86637a4f930307649158bfd1d2', 61179.067, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xbfeeac7c5d4b9423a61e42c0f02e930fb925a0219baecc2713f839f770e6d49513339de95d3562f065e806244bc15987dbf2f067a2b27fcf5f937e6ed7222b661c"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x98e4b7de88e0055efd3a83c9f24708f40e6ee68e910416804f1d3bc5d853cbcf290a2eca0908438bafd3f61ccd8ddf2c89ea3c0d6257d28da1da8b8631e3cfdc1b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xb3e69ecdcf9d467c422f3816030a4fd31e4ba4c82eb962091488f975ae6ee0db41bc728c17a4aba8dd0ce7d5163061e81ea692dcd52a23c3c1eef9192b733f4f1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xb76f9fabef19ac72f1d14691f20ef2e7bab6c2eadb0cfd481b68d9bdf15139323227933ea6310100a512d40284590cf7e76525cba52069d6ce51aec9635627091b"}]', '2026-12-28 09:37:48.098+00', '2026-12-30 09:37:54.602865+00', 'BTC-USD', 1798450668, '0x2394f306640b85b7fc84311d5e50d00b673c629a383f80b862d3b6905b6f908f', '0xdd4c4d910415d4bfa9eedaa654d0132ecfb544a0d055dacd2056d173ef54f73a', '{0x75e1f197250452966abe99242bcd810b7cce85ec8bee753515a43e6a3c3b7cca}', '[{"price": "61179.067", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "61179.067", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "61179.067", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "61179.067", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x2785ec6367819ecb9fbad468cdca7ec056228c7e2ac166ac0382f3af98423c03', 2996.0376, '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xbfeeac7c5d4b9423a61e42c0f02e930fb925a0219baecc2713f839f770e6d49513339de95d3562f065e806244bc15987dbf2f067a2b27fcf5f937e6ed7222b661c"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x98e4b7de88e0055efd3a83c9f24708f40e6ee68e910416804f1d3bc5d853cbcf290a2eca0908438bafd3f61ccd8ddf2c89ea3c0d6257d28da1da8b8631e3cfdc1b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xb3e69ecdcf9d467c422f3816030a4fd31e4ba4c82eb962091488f975ae6ee0db41bc728c17a4aba8dd0ce7d5163061e81ea692dcd52a23c3c1eef9192b733f4f1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xb76f9fabef19ac72f1d14691f20ef2e7bab6c2eadb0cfd481b68d9bdf15139323227933ea6310100a512d40284590cf7e76525cba52069d6ce51aec9635627091b"}]', '2026-12-28 09:37:48.098+00', '2026-12-30 09:37:54.602865+00', 'ETH-USD', 1798450668, '0x2394f306640b85b7fc84311d5e50d00b673c629a383f80b862d3b6905b6f908f', '0xdd4c4d910415d4bfa9eedaa654d0132ecfb544a0d055dacd2056d173ef54f73a', '{0x6ca57b651ebef4080437e28041eb1df4b92d16c9786e85aaeca0f115477c343b}', '[{"price": "2996.0376", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "2996.0376", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "2996.0376", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "2996.0376", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF');
INSERT INTO public.prices VALUES ('0x02464c1ca5cb9b643ba8a2dffc2c422cc44bda05463ad7ef332385aab48ead5c', 2996.0392, '0x80af752C08D9675a67d798F02f36a64e1c5078Ce', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xf5ec27b7ac74b8f2e44a2d46e7ccc99fe7297bce2a9e8c2d501e97f926a6a7a12d1a68926706e9502a391ed86bc61607a37d6cfbb8b73e134571177acc79f31f1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x2e45d70c95799e5e897d9b4702e1f28129dd0703ca814f62e28038e9358d8cc7689a264b1e382457727716ba3843230f83c6ea319f235146eecef0898755fb361b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xa6ea18ce82138e4e8c0293676d7a480f319372a8aefd277739feb6d21c9a679736d3d90a9eaacca7e41ce09619259ec6290393eae89c72f3aa36a8447de29bcb1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xeb1593a1c0a37a0ea59d863f47bbd607743ed15618220f6a22499f8558de64fd76f2db74ddb91c8c3cb50c1aff8d46c360f445dd606bf6273b062e3788da56081c"}]', '2026-12-28 09:37:51.072+00', '2026-12-30 09:37:57.7685+00', 'ETH-USD', 1798450671, '0x2394f306640b85b7fc84311d5e50d00b673c629a383f80b862d3b6905b6f908f', '0x08d65481b5d4f21b5fbe76eb879397f5ebef580a87bbef2d288cf9f8717f2904', '{0xaea4ea25e055b1d146260886d626c00077adcc879056509a095869ad49fe944d}', '[{"price": "2996.0392", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "2996.0392", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "2996.0392", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "2996.0392", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d');
INSERT INTO public.prices VALUES ('0x2bf07fdda1b516c3e48f707c3b86ed6a4c7e743354be695eb9156f6d7f9fcfb8', 61169.83, '0x80af752C08D9675a67d798F02f36a64e1c5078Ce', '[{"signer": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce", "signature": "0xf5ec27b7ac74b8f2e44a2d46e7ccc99fe7297bce2a9e8c2d501e97f926a6a7a12d1a68926706e9502a391ed86bc61607a37d6cfbb8b73e134571177acc79f31f1b"}, {"signer": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc", "signature": "0x2e45d70c95799e5e897d9b4702e1f28129dd0703ca814f62e28038e9358d8cc7689a264b1e382457727716ba3843230f83c6ea319f235146eecef0898755fb361b"}, {"signer": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d", "signature": "0xa6ea18ce82138e4e8c0293676d7a480f319372a8aefd277739feb6d21c9a679736d3d90a9eaacca7e41ce09619259ec6290393eae89c72f3aa36a8447de29bcb1b"}, {"signer": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF", "signature": "0xeb1593a1c0a37a0ea59d863f47bbd607743ed15618220f6a22499f8558de64fd76f2db74ddb91c8c3cb50c1aff8d46c360f445dd606bf6273b062e3788da56081c"}]', '2026-12-28 09:37:51.072+00', '2026-12-30 09:37:57.7685+00', 'BTC-USD', 1798450671, '0x2394f306640b85b7fc84311d5e50d00b673c629a383f80b862d3b6905b6f908f', '0x08d65481b5d4f21b5fbe76eb879397f5ebef580a87bbef2d288cf9f8717f2904', '{0x5b7fe5020be868a3c39554bb37988e7e0d7f4c45f5c6775412e5a858bbd51f20}', '[{"price": "61169.83", "member": "0x80af752C08D9675a67d798F02f36a64e1c5078Ce"}, {"price": "61169.83", "member": "0xab037a1200A016a5b2394D92c7d21e2D28C562dc"}, {"price": "61169.83", "member": "0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d"}, {"price": "61169.83", "member": "0xfE9a75fc21EEcA5DA5e3ED14101799176Ff385FF"}]', '0xf257A3D301E8d2F6EbecA16794dF49D1E3A21b7d');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798363800);
INSERT INTO public.stale_candles VALUES (1798450200);
INSERT INTO public.stale_candles VALUES (1798450200);
INSERT INTO public.stale_candles VALUES (1798450200);
INSERT INTO public.stale_candles VALUES (1798450200);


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


