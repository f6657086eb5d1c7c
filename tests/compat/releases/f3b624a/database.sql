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

INSERT INTO public.candles VALUES (1798607700, 900, 1, 'BTC-USD', 58792.995, 58792.995, 58792.995, 58792.995);
INSERT INTO public.candles VALUES (1798607700, 900, 1, 'ETH-USD', 2955.8457, 2955.8457, 2955.8457, 2955.8457);
INSERT INTO public.candles VALUES (1798588800, 86400, 1, 'BTC-USD', 58792.995, 58792.995, 58792.995, 58792.995);
INSERT INTO public.candles VALUES (1798588800, 86400, 1, 'ETH-USD', 2955.8457, 2955.8457, 2955.8457, 2955.8457);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x86c2eb6a433781eed08200908d4703d7727b40af49625ecd65f6457239208fb7', '0xa0759bee4cd9f2e1105be370fc32602215719f4c843186e121fad571ffb46619', 2, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '2026-12-31 05:25:00+00', '{"protocol":1,"networkId":"0xa0759bee4cd9f2e1105be370fc32602215719f4c843186e121fad571ffb46619","epoch":2,"previous":"0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18","start":1798694700,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x229970Dbb4951B29bCbe167b05Fd935A94c56259","peerId":"16Uiu2HAm7Nwvc8Nsi5Aevst24S1XDFTn7jy7wSoXVdg5pvj6xsR8"},{"address":"0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3","peerId":"16Uiu2HAmNVKLNRJAaJDs174YxLZnM8Dwg6ro469qQ6nQ3EMmNyTw"},{"address":"0x99664309C77486911f0AbDE5E2F8896CA11CE6C5","peerId":"16Uiu2HAm9Hw3SgvzQfiEqCDvuPavwbZzXSPed1XzPVSrJor8bkL2"},{"address":"0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C","peerId":"16Uiu2HAmBzD84VTAZKfsFGMaPdvwXtdNXbfuZ233Nbsv8rQkoEuH"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0xa0759bee4cd9f2e1105be370fc32602215719f4c843186e121fad571ffb46619', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-30 05:24:12+00', '{"protocol":1,"networkId":"0xa0759bee4cd9f2e1105be370fc32602215719f4c843186e121fad571ffb46619","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798608252,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x229970Dbb4951B29bCbe167b05Fd935A94c56259","peerId":"16Uiu2HAm7Nwvc8Nsi5Aevst24S1XDFTn7jy7wSoXVdg5pvj6xsR8"},{"address":"0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3","peerId":"16Uiu2HAmNVKLNRJAaJDs174YxLZnM8Dwg6ro469qQ6nQ3EMmNyTw"},{"address":"0x99664309C77486911f0AbDE5E2F8896CA11CE6C5","peerId":"16Uiu2HAm9Hw3SgvzQfiEqCDvuPavwbZzXSPed1XzPVSrJor8bkL2"},{"address":"0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C","peerId":"16Uiu2HAmBzD84VTAZKfsFGMaPdvwXtdNXbfuZ233Nbsv8rQkoEuH"}]}', '[{"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0xb466ff8e807e77985fae469e40db636fe8967a2198da1252be7b964ec77e69613c74871baf23dd7240bc7f073fee8a99f8f4f1209d325d9c8e87a0c391b884381b"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xa95289492d557f628a94ac3aa59ca26f67f87c5f39e05657d80ece4cad24623a466b7436cd1da4070cb227a8374552b6ef79788376ffda5b372512504e1881571c"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0xabe13df940870c7efe17c6837065bce4559c68ae820bb76762313f360a872524376e93b4ede09d16a6ad5734cdd8741bef15c3338968420b19d5ec75304ac33d1b"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798694678);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x231a931f5fa95e22dadf8bfca36c28424efeb7e11794ae1ae45601f6b229f650', '0xa0759bee4cd9f2e1105be370fc32602215719f4c843186e121fad571ffb46619');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20817, 958, '\x3a42472607');
INSERT INTO public.packed_ids VALUES (20817, 848, '\xb8d6032607');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798608270, '2026-12-30 05:24:30.065+00', '2027-01-02 05:24:36.57+00', 5, '\x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '\xca69820e0dbfb3be1082ad244659b8d38015f25e8682d547a37fa81e059cfadd', '\x99664309c77486911f0abde5e2f8896ca11ce6c5', '\x007040e0f8ce64c93a1715ef2c421bb4aa30a05262db4256db8b56fab7432cc8a52f2e80b1a3a9da3aca600f72f0654c828ea0d3712045827afd8de16f8610ea4d1b0136e794cba6b6d9ee1d35de962da948be194bcc1d9666297301759dbf6d4bc2b024487225ec853fd41b31b7bde2cfcd84d9caca22ec7ab3f8c2c1e2d9512df9ef1c025393c4c808b97b39bb58f0f2b33a48a50fda56b56860987947e2674d2f12aad5759ca7318c12d71a2e6b070f0e8305800554bf923df90ba92e254a8dff4ec5fe1b03f24e7799ddc99d52db9f116ade3abc87bd9561e5f03fc2bc6b6f790b45ad91cb7a12c1d557f4528dc12025a6af0557b3f500b2514c8d72f19d0223f7d4324f1d1c', '\x0f03811c230e01c306b9');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x7fe9af42508addcd75404c71126d2ed96878bc8ae832a3e0f9e3a754a2e896bc', 58792.086, '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x94d101071e345742eec8549e883265beb1c2c77b9438669617a07dcb5e9f079a1d6cc5a4380bfd9dbdd1650cf5aaaf74b2733eae2c6a52c9224bc45d501c88131b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x5402355abe23dd1c956237f5dd245e9b7be3610cf77129ccbbe08235ea5ae4191e700e36107941b93854f1b57cd145eeff18eafeadfdfc6263ef20617742a9461b"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xa1cb7a3f9e07dbc9329086e0b498ba09522c260645c6c3f082abfeafeae4c28b364d477438617d712d584a66af2847b3f7a5882b989714dc0ffe933c421f935f1c"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0x4baaefb0a63dbb1c6de118f5a77bf71ade3b42f0b9d0230388ac48d57f17eced0a28d4c1f9a353854e6cac6a15740de146e1b3f3ab2946b6c885e12e0f51455d1b"}]', '2026-12-31 05:24:46.873+00', '2027-01-02 05:24:53.379025+00', 'BTC-USD', 1798608276, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0x9e0c231e0ed6ceef665da385f74b45753f16cb79f7549babde78e3cc9cfeba6a', '{0x7df353ba26d41d7daadf96c3318786edaea0852ca9b76fb7c29d1e65c8252bc6}', '[{"price": "58792.086", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "58792.086", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "58792.086", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "58792.086", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x229970Dbb4951B29bCbe167b05Fd935A94c56259');
INSERT INTO public.prices VALUES ('0xdb5816eb6920ea21c0fe630eb9894a274ef6603f6f34b77ac6720838c6ead7ca', 2955.9692, '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x94d101071e345742eec8549e883265beb1c2c77b9438669617a07dcb5e9f079a1d6cc5a4380bfd9dbdd1650cf5aaaf74b2733eae2c6a52c9224bc45d501c88131b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x5402355abe23dd1c956237f5dd245e9b7be3610cf77129ccbbe08235ea5ae4191e700e36107941b93854f1b57cd145eeff18eafeadfdfc6263ef20617742a9461b"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xa1cb7a3f9e07dbc9329086e0b498ba09522c260645c6c3f082abfeafeae4c28b364d477438617d712d584a66af2847b3f7a5882b989714dc0ffe933c421f935f1c"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0x4baaefb0a63dbb1c6de118f5a77bf71ade3b42f0b9d0230388ac48d57f17eced0a28d4c1f9a353854e6cac6a15740de146e1b3f3ab2946b6c885e12e0f51455d1b"}]', '2026-12-31 05:24:46.873+00', '2027-01-02 05:24:53.379025+00', 'ETH-USD', 1798608276, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0x9e0c231e0ed6ceef665da385f74b45753f16cb79f7549babde78e3cc9cfeba6a', '{0xfc4faa4abe6f2deca95a5a7417e3aea896562343bd59d8347f74aa1e9df47a8d}', '[{"price": "2955.9692", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "2955.9692", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "2955.9692", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "2955.9692", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x229970Dbb4951B29bCbe167b05Fd935A94c56259');
INSERT INTO public.prices VALUES ('0x0303b76fae5934b13be7065f85578067f91f67db7acdcf13683f04871ddaa129', 60710.332, '0x229970Dbb4951B29bCbe167b05Fd935A94c56259', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x3cddd81e0be98ed7cda3642dd4bb80e6f9ed85a561a7eeaee32915042833159e2da9aa0f5538d627a60e29267139d24cb7d8491872a9a774ddb8c0c2d269897d1b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x1ebff47ff0a6aa398be479c1d47e6d8d79d143c05382a8361ebcb359c542667d22a117c94cbb088033d4aba83e8037accdf21b4de3525fbf24f61359a185f82f1c"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xe095a50050aec01be33a6ba78cedef822cdfa9e322c05a63bd74ddf835c8d146203e0919556ff90905ea103e34bbb04101914ac9e837842d9ad767eccd79cc7c1b"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0xd66f05ffb6ccfe5051e7c1ff7aed4bbd7b2683e1b70f1684681b65e86a6fe1f57da367914f73880ee8453b4745592436159d007fe07a14fee9a10c13a80d1e9d1b"}]', '2026-12-31 05:24:48.193+00', '2027-01-02 05:24:54.700439+00', 'BTC-USD', 1798694688, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0xf36b0ef1855350cc358b6bca54922e2a682bac2d115e1b0530b60a421db85753', '{0xe920ba5c4ec442084df43e1a7278a1b8b33b2114166f58e2452f5b1db05cb9f5}', '[{"price": "60710.332", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "60710.332", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "60710.332", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "60710.332", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x229970Dbb4951B29bCbe167b05Fd935A94c56259');
INSERT INTO public.prices VALUES ('0x0c84bb168337351fd4647f1717e67c4a8420b1fceadd260844c49a9664db33bd', 2986.7544, '0x229970Dbb4951B29bCbe167b05Fd935A94c56259', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x3cddd81e0be98ed7cda3642dd4bb80e6f9ed85a561a7eeaee32915042833159e2da9aa0f5538d627a60e29267139d24cb7d8491872a9a774ddb8c0c2d269897d1b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x1ebff47ff0a6aa398be479c1d47e6d8d79d143c05382a8361ebcb359c542667d22a117c94cbb088033d4aba83e8037accdf21b4de3525fbf24f61359a185f82f1c"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xe095a50050aec01be33a6ba78cedef822cdfa9e322c05a63bd74ddf835c8d146203e0919556ff90905ea103e34bbb04101914ac9e837842d9ad767eccd79cc7c1b"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0xd66f05ffb6ccfe5051e7c1ff7aed4bbd7b2683e1b70f1684681b65e86a6fe1f57da367914f73880ee8453b4745592436159d007fe07a14fee9a10c13a80d1e9d1b"}]', '2026-12-31 05:24:48.193+00', '2027-01-02 05:24:54.700439+00', 'ETH-USD', 1798694688, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0xf36b0ef1855350cc358b6bca54922e2a682bac2d115e1b0530b60a421db85753', '{0x6d993643a35de6df6f0e2ba1c3d0250a79a914d514aabe6e42670ef2a177cd94}', '[{"price": "2986.7544", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "2986.7544", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "2986.7544", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "2986.7544", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x229970Dbb4951B29bCbe167b05Fd935A94c56259');
INSERT INTO public.prices VALUES ('0x6077d5d7182af1ecb0534e0031fba9be11b2a1b4a203ca023709fe430c4179cf', 60714.733, '0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x456555fb42bfd979ae34400e744033b93a376c57ca23b700b1d7777a9b6910fd3b65d804b7f90a0f6a27dd98fdde7ea73a98faf40cbe9434cf1bcfe0eec9ddbc1c"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x8d2e658b950b5d6401bf0aa48e3da377615e0a9c9a9d5e4f7ea1c2e9aff557740dc37514237def02bf0ce8b6e6a18b13c851efaf22e64416ea2ebba6f48c96e21b"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xcb043954c0ce48edeec35cffb078a83ab4cab347bf6b76edba9a99cd010c4ccd527e8b53013fbcf546185acc7b6b1aec6683cfbde504fc52ee5965406c79218e1c"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0xb21c0531a22377747d26eaf8335adf9c04e0848117909ddc0b90bf665ae326023caf6c80b41d694447bcaf42f0e57637abc4ade069ab246560c2b04fbc6b65c01c"}]', '2026-12-31 05:24:54.105+00', '2027-01-02 05:25:00.612202+00', 'BTC-USD', 1798694694, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0x36f592734a0e1e029f1b5f07c403f767570690fd0c8f45bcc268d69627b5b32e', '{0x1a15dfbb0d192ac98f4d60894e9c673c5d550a9ae1fa8c79c5fcd2650f73a962}', '[{"price": "60714.733", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "60714.733", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "60714.733", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "60714.733", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5');
INSERT INTO public.prices VALUES ('0x7ae5d8e972fbdc2e6ac075e506d8774326041e4cfc5c80beb9f16646594107fd', 2986.4474, '0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0x456555fb42bfd979ae34400e744033b93a376c57ca23b700b1d7777a9b6910fd3b65d804b7f90a0f6a27dd98fdde7ea73a98faf40cbe9434cf1bcfe0eec9ddbc1c"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0x8d2e658b950b5d6401bf0aa48e3da377615e0a9c9a9d5e4f7ea1c2e9aff557740dc37514237def02bf0ce8b6e6a18b13c851efaf22e64416ea2ebba6f48c96e21b"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xcb043954c0ce48edeec35cffb078a83ab4cab347bf6b76edba9a99cd010c4ccd527e8b53013fbcf546185acc7b6b1aec6683cfbde504fc52ee5965406c79218e1c"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0xb21c0531a22377747d26eaf8335adf9c04e0848117909ddc0b90bf665ae326023caf6c80b41d694447bcaf42f0e57637abc4ade069ab246560c2b04fbc6b65c01c"}]', '2026-12-31 05:24:54.105+00', '2027-01-02 05:25:00.612202+00', 'ETH-USD', 1798694694, '0x2845f32e6912b72fc01b4ff40d0456bf2fd9d9611826e827a52db30325c52b18', '0x36f592734a0e1e029f1b5f07c403f767570690fd0c8f45bcc268d69627b5b32e', '{0x40f0337e69b64de23d3635304f38fa11b705c02b4533ba51a3ec230ae728024d}', '[{"price": "2986.4474", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "2986.4474", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "2986.4474", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "2986.4474", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5');
INSERT INTO public.prices VALUES ('0x34432a439ab7c043d7606cccff7c7c060f7768e87e35ecec323af156a6080895', 60731.774, '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0xaa2cb765c24ade4d7047fba3508ba84efbcc750d862cd34b5f100d02c36aeabb002d2d6a1bfac3338463ff23f90e6f7e51d176397bb44a422106a678586450f21b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0xfb581dbbf4b0ffeeec17d220880d7f0e77b9e99bdfac3d7f9e0eb8dae1a44129181ef6bae0fee8cf266c0a72bb4653db9fc29f826e1687135ae9145be396764d1c"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xe17227ed05ba37c8616c271163452335531a5f87253f93e7f8d93b490c74a39350e6aced3177fcad33a9370220b9fb64c4823ac7bc51323f097acb19d25470c41b"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0x6c035179f3c18f591ce82ceec03ce0e4fd58cd4a57f477b334f65d9d448e59021d1a5bf976910fd64da9cfae552e3def094cb8a2cc6b0929019ff97c6ac9ff5a1c"}]', '2026-12-31 05:25:00.068+00', '2027-01-02 05:25:06.574014+00', 'BTC-USD', 1798694700, '0x86c2eb6a433781eed08200908d4703d7727b40af49625ecd65f6457239208fb7', '0x4215daf1b9e56663cf6a3c91b784245ed8b2866b7ed282aa7a4edb16090bbd6c', '{0xa8f23d95645288b858154691425ca171c8f798b7d672c012e787cdd5133e8d90}', '[{"price": "60731.774", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "60731.774", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "60731.774", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "60731.774", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5');
INSERT INTO public.prices VALUES ('0x9651f06dc12e6f0b272749cd89be14a6d66b9789103816863e19d4d216c7c1e3', 2986.7806, '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5', '[{"signer": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259", "signature": "0xaa2cb765c24ade4d7047fba3508ba84efbcc750d862cd34b5f100d02c36aeabb002d2d6a1bfac3338463ff23f90e6f7e51d176397bb44a422106a678586450f21b"}, {"signer": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3", "signature": "0xfb581dbbf4b0ffeeec17d220880d7f0e77b9e99bdfac3d7f9e0eb8dae1a44129181ef6bae0fee8cf266c0a72bb4653db9fc29f826e1687135ae9145be396764d1c"}, {"signer": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5", "signature": "0xe17227ed05ba37c8616c271163452335531a5f87253f93e7f8d93b490c74a39350e6aced3177fcad33a9370220b9fb64c4823ac7bc51323f097acb19d25470c41b"}, {"signer": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C", "signature": "0x6c035179f3c18f591ce82ceec03ce0e4fd58cd4a57f477b334f65d9d448e59021d1a5bf976910fd64da9cfae552e3def094cb8a2cc6b0929019ff97c6ac9ff5a1c"}]', '2026-12-31 05:25:00.068+00', '2027-01-02 05:25:06.574014+00', 'ETH-USD', 1798694700, '0x86c2eb6a433781eed08200908d4703d7727b40af49625ecd65f6457239208fb7', '0x4215daf1b9e56663cf6a3c91b784245ed8b2866b7ed282aa7a4edb16090bbd6c', '{0xb0dbea6bbd810b03fe7c26af13c945af979ebe99d0beae16b31e997d1cbee790}', '[{"price": "2986.7806", "member": "0x229970Dbb4951B29bCbe167b05Fd935A94c56259"}, {"price": "2986.7806", "member": "0x480C7DbE0fE3C3dBa87b1dC4b5F3255c124F14F3"}, {"price": "2986.7806", "member": "0x99664309C77486911f0AbDE5E2F8896CA11CE6C5"}, {"price": "2986.7806", "member": "0xa8c55760d646c0C2d2487Fc5A4aD908D18725B3C"}]', '0x99664309C77486911f0AbDE5E2F8896CA11CE6C5');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798607700);
INSERT INTO public.stale_candles VALUES (1798694100);
INSERT INTO public.stale_candles VALUES (1798694100);
INSERT INTO public.stale_candles VALUES (1798694100);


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


