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

INSERT INTO public.candles VALUES (1799188200, 900, 1, 'BTC-USD', 60041.387, 60041.387, 60041.387, 60041.387);
INSERT INTO public.candles VALUES (1799188200, 900, 1, 'ETH-USD', 3013.3569, 3013.3569, 3013.3569, 3013.3569);
INSERT INTO public.candles VALUES (1799107200, 86400, 1, 'BTC-USD', 60041.387, 60041.387, 60041.387, 60041.387);
INSERT INTO public.candles VALUES (1799107200, 86400, 1, 'ETH-USD', 3013.3569, 3013.3569, 3013.3569, 3013.3569);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0x9b086be0d306cff3a8c977cb0f79730e08f6a124784e791cdab4f209afa0c31e', 2, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '2027-01-06 22:32:18+00', '{"protocol":1,"networkId":"0x9b086be0d306cff3a8c977cb0f79730e08f6a124784e791cdab4f209afa0c31e","epoch":2,"previous":"0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140","start":1799274738,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x1379dbA175751d5A46cEbC346727c4fc8112ec5e","peerId":"16Uiu2HAkzoajAnZVCRiD4uMDFhaJ37wamMu3ek77WdzpwE1K2pLu"},{"address":"0x551B916Ac0B92aAad408402B97fE61504f3ed684","peerId":"16Uiu2HAmJBAQXSwRa8WdqqneU9Lv5hy786HppuV8B2XH7Y64mBCQ"},{"address":"0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71","peerId":"16Uiu2HAmNzbuGUnfK5aD8NsSceFGFQ67yTFcVtjZK2inDPhwem8p"},{"address":"0xfeFBd34186df46651b3A19CF35d87b64D0427a45","peerId":"16Uiu2HAmVfjo2kY4aj9pv9m8rpf9XY9vtc3BB8FMVSksEoj65hHT"}]}', NULL);
INSERT INTO public.epochs VALUES ('0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0x9b086be0d306cff3a8c977cb0f79730e08f6a124784e791cdab4f209afa0c31e', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2027-01-05 22:30:06+00', '{"protocol":1,"networkId":"0x9b086be0d306cff3a8c977cb0f79730e08f6a124784e791cdab4f209afa0c31e","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1799188206,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x1379dbA175751d5A46cEbC346727c4fc8112ec5e","peerId":"16Uiu2HAkzoajAnZVCRiD4uMDFhaJ37wamMu3ek77WdzpwE1K2pLu"},{"address":"0x551B916Ac0B92aAad408402B97fE61504f3ed684","peerId":"16Uiu2HAmJBAQXSwRa8WdqqneU9Lv5hy786HppuV8B2XH7Y64mBCQ"},{"address":"0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71","peerId":"16Uiu2HAmNzbuGUnfK5aD8NsSceFGFQ67yTFcVtjZK2inDPhwem8p"},{"address":"0xfeFBd34186df46651b3A19CF35d87b64D0427a45","peerId":"16Uiu2HAmVfjo2kY4aj9pv9m8rpf9XY9vtc3BB8FMVSksEoj65hHT"}]}', '[{"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x77f88852f1627a0296837788124b7dae670bb374a87bf37549b5b8581061b87167a1d11ba8f2bb4b97dbf483bbd60bcedbc5014d1b494efa2595c068bb6bfc171b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x91ec21df42d9914d80af77f14bf0a67484fa744b992f55bac2b029a5cf168eb3153ee4d8b7281ebf2e346e72deddf4ab39250bfa46fe1e2a9ccb6e308b498a511b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x48b5526661cb0f764e6bbdeeeeae5a00401564682cab03d5690753d360a4522c287a1306e503f2809fe3f3b8515e27d88a6f04091a94c813b38f4adb143bb95e1b"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1799274694);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x74430752dea4f52c820e1e97b2bdb34b135678ca707d665e9e00c92852b48233', '0x9b086be0d306cff3a8c977cb0f79730e08f6a124784e791cdab4f209afa0c31e');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20823, 936, '\xc116c99e5e');
INSERT INTO public.packed_ids VALUES (20823, 364, '\xcc87499e5e');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1799188284, '2027-01-05 22:31:24.084+00', '2027-01-08 22:31:30.612+00', 5, '\xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '\x8d34d727ac1f29dd3922932dd482a743a632c5131522db6554c66b585feda281', '\x89a8119e0068771db2362905dae82fcbea1dfa71', '\x00affc8f0e21a0df6a7d0460768befe58163178a941b0bb6450f13aef15b4dca815a370836e5117820ed5d862ba65ecf32cd5142b8fd23dcf4480608464460afc71b0172fa01fa58b002300985b0ab7b05731fceaab336f842498b17fab90483703e28455251c081f10b65aee7cd3dab74b4f7c7466a0d4c92a414c1f40a5527fa27d61c0295752ae8bbcbab12e299cf4900a2dab6f764e2c153fe49fa754cfeacb7e6a2184ee514505cd4b050c572826199ed7de5dbdf3ca1d435d8ed1580ead7113bb3061b03f6896f70eb9cc22b1174acbec4a17a596a7dc16fa4d395b595d390efcb59ed2c107f1f3c79040a6e704dd12ab64dc63fd80eb1a7a47e693ae2d34ee4e01a07931c', '\x0f039428ab0e01cbcd41');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x5e8bcc4415e6bfa875ced90c09f553ad87c05daab7abb3974f1e324e3bc55761', 60043.656, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x047d9e4f4921dfee8ce6639486225c068ca5820fd84bbe7ce4d74e8b43838a411fc736de1aba345dd03972e6cdcb6a830e4d944a264c942835364e89a028d28f1c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x647c6d9afce70865514f5655a7d4bda163505a00b5fcd86f28326f602b601af2034c899e0e0a168c2d064c6fee137ee33ba95193c807452ec28d405e885d9c6a1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0xb41b035ccb681831aacd410a141b81536bc5a2bdcd46d9864207f00e6f6489ef4b3d7de79a78b271e4d0e7e18c9bb2c09b5e20b5137e3daceebcabfa912442f51b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x899f7cc7a9971205f7b12054e848575f7606418a0954910496d6fc44156c9f4b442bafcf6b7cf5154588e1f9a8b73a0082ceeec3af2570c06eee4329a993c3ab1b"}]', '2027-01-06 22:32:03.929+00', '2027-01-08 22:32:10.440651+00', 'BTC-USD', 1799188290, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0x2f94cc0dddd94a3b5873800c9842b80d7e4fd3a036831ca54c676ffe14686655', '{0x33ff0d65772f413e36065f27c64c092cd7b74e7a7cc94a175370388947949222}', '[{"price": "60043.656", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "60043.656", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60043.656", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60043.656", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0xb46946e49444a2a205f7cf8a7ca4a8c7a4e7423c41cfb2d17f567ecf2aeec5bb', 3013.1126, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x047d9e4f4921dfee8ce6639486225c068ca5820fd84bbe7ce4d74e8b43838a411fc736de1aba345dd03972e6cdcb6a830e4d944a264c942835364e89a028d28f1c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x647c6d9afce70865514f5655a7d4bda163505a00b5fcd86f28326f602b601af2034c899e0e0a168c2d064c6fee137ee33ba95193c807452ec28d405e885d9c6a1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0xb41b035ccb681831aacd410a141b81536bc5a2bdcd46d9864207f00e6f6489ef4b3d7de79a78b271e4d0e7e18c9bb2c09b5e20b5137e3daceebcabfa912442f51b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x899f7cc7a9971205f7b12054e848575f7606418a0954910496d6fc44156c9f4b442bafcf6b7cf5154588e1f9a8b73a0082ceeec3af2570c06eee4329a993c3ab1b"}]', '2027-01-06 22:32:03.929+00', '2027-01-08 22:32:10.440651+00', 'ETH-USD', 1799188290, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0x2f94cc0dddd94a3b5873800c9842b80d7e4fd3a036831ca54c676ffe14686655', '{0x568284e0254954e4f33c534384ca449578121ae9d58dfad906806bfc583f9cb9}', '[{"price": "3013.1126", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "3013.1126", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3013.1126", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3013.1126", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0x077713b983e1d13b05b2fb45b2824efd857b3ba87ebd775985d34ef93e4bbb54', 60077.149, '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x4e0aa2cc88c6194f09a883f496227f7a897bd5da3a395830aa95122a77d95b1d27349ed9c2661021b17bb622f90af60508e3072b8ac188260f13204dae98fee41c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x2ee62d5f83ac070ca1e45439aeb39f7b33d7ff06d8a2298c0349e5f60278c4c9538735fcc8a9c2399c6926429488af2771dbf1553277aa94b6fb0c88df658a181b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x9aa828bce8d0c5b22ca6766154c80b3ca6b64afd34d726637e903728df373e176063c32f60858660e2cf86fdba9f7c707efb09101a37e4330ba658bf60fdfef11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0xb1b84838389685eb473a4bed38104e97bc0ff9096a20cc0f27aaf1115a2e3959096a8bacc1e5e0d057c0bfa6e0b054d086c3071807afae75f064d10af465beb71b"}]', '2027-01-06 22:32:06.937+00', '2027-01-08 22:32:13.440882+00', 'BTC-USD', 1799274726, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0xfde2b1ec432471a3b7c653fd21b42fa626ea4aa32121ef32894ebfe8437eacdb', '{0x535ce2d76ea33d2c0901125fc6648797b1bc3ac105737e8b4b019dc1c6d2be16}', '[{"price": "60077.149", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "60077.149", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60077.149", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60077.149", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x1379dbA175751d5A46cEbC346727c4fc8112ec5e');
INSERT INTO public.prices VALUES ('0x420e594f2dc7da18be871ae6499feb052605d5c6d97e177b64f20088511a91cf', 3039.4902, '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x4e0aa2cc88c6194f09a883f496227f7a897bd5da3a395830aa95122a77d95b1d27349ed9c2661021b17bb622f90af60508e3072b8ac188260f13204dae98fee41c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x2ee62d5f83ac070ca1e45439aeb39f7b33d7ff06d8a2298c0349e5f60278c4c9538735fcc8a9c2399c6926429488af2771dbf1553277aa94b6fb0c88df658a181b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x9aa828bce8d0c5b22ca6766154c80b3ca6b64afd34d726637e903728df373e176063c32f60858660e2cf86fdba9f7c707efb09101a37e4330ba658bf60fdfef11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0xb1b84838389685eb473a4bed38104e97bc0ff9096a20cc0f27aaf1115a2e3959096a8bacc1e5e0d057c0bfa6e0b054d086c3071807afae75f064d10af465beb71b"}]', '2027-01-06 22:32:06.937+00', '2027-01-08 22:32:13.440882+00', 'ETH-USD', 1799274726, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0xfde2b1ec432471a3b7c653fd21b42fa626ea4aa32121ef32894ebfe8437eacdb', '{0xb66339b810cf3626498f6b307b4aeb7e0e4a6d319ca41d4a1b4a16220a61c0fb}', '[{"price": "3039.4902", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "3039.4902", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3039.4902", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3039.4902", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x1379dbA175751d5A46cEbC346727c4fc8112ec5e');
INSERT INTO public.prices VALUES ('0xa34a97d557c0ef68929fc413678da1610c5806710cd72231b9d1014f381fa778', 60062.647, '0x1379dbA175751d5A46cEbC346727c4fc8112ec5e', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x7e5bebf08478d6ac1e4f3ad05bf199c6b7238951ea6390b0272c58b3281d3277192b9bfbc357ebbeb1618fe1a557bd9bb544e2b91a6e39393e61e54e417b3f2f1b"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x69bfb22a7b541fbf13cfec1721a8065f83b4fa799738b0c320a88d1a1b9c86d71d83051dc9e06c84c75f3503ee893c1badcff830b1c551094884db2b804c43751c"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0xf2f993807702c7c804734d2d9134057fbfad0baeeb4c57cd4007da6988a31a4d2be90b500dde803185fcfbc48b3b88bba8e2d3ab0ee0e3fd280da1ac5660e40d1b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x9ce9d2e1934ea37c9d81ecbefadb97b94db37c378d07a4eb4b7387ebf79eafdb1c4c55c2593c15814fa0c84257e760e4f708918dfc87cb57c482bf98b2015aa71b"}]', '2027-01-06 22:32:12.108+00', '2027-01-08 22:32:18.711515+00', 'BTC-USD', 1799274732, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0xed75f87897869d61084143808ec50c0e6e1ce754f55c200bde6406f97bc63383', '{0xeb9af44df0bdcc8eeeeb65a3747791d7c57cb0eb6aeaf736b00d6de391c6af7c}', '[{"price": "60062.647", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "60062.647", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60062.647", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60062.647", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0xd6bd0a3459afcfac48ab8df52fa1ce4876d73d61cc0f4720b1667f41494d20f3', 3039.2184, '0x1379dbA175751d5A46cEbC346727c4fc8112ec5e', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x7e5bebf08478d6ac1e4f3ad05bf199c6b7238951ea6390b0272c58b3281d3277192b9bfbc357ebbeb1618fe1a557bd9bb544e2b91a6e39393e61e54e417b3f2f1b"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x69bfb22a7b541fbf13cfec1721a8065f83b4fa799738b0c320a88d1a1b9c86d71d83051dc9e06c84c75f3503ee893c1badcff830b1c551094884db2b804c43751c"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0xf2f993807702c7c804734d2d9134057fbfad0baeeb4c57cd4007da6988a31a4d2be90b500dde803185fcfbc48b3b88bba8e2d3ab0ee0e3fd280da1ac5660e40d1b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x9ce9d2e1934ea37c9d81ecbefadb97b94db37c378d07a4eb4b7387ebf79eafdb1c4c55c2593c15814fa0c84257e760e4f708918dfc87cb57c482bf98b2015aa71b"}]', '2027-01-06 22:32:12.108+00', '2027-01-08 22:32:18.711515+00', 'ETH-USD', 1799274732, '0xd2ee9aa109998589aea827f826f0ca32fdf967a1b783ba5685f27bbb4bd47140', '0xed75f87897869d61084143808ec50c0e6e1ce754f55c200bde6406f97bc63383', '{0x63a02acc7b12560fd1d60de075ac6cc46f670cdb905d093f93914c25cea18a95}', '[{"price": "3039.2184", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "3039.2184", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3039.2184", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3039.2184", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0x541680ca56e98253beafa811c47c9859e33a1d8fb7ad1e9a660575c551aa1759', 60065.369, '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x8d366a990ebc416791042ca47af13f4ef96b64674164bcc9eb0cdec19eb4bcab5f0c78784695f323564d5a15a765baaf1390e6fa03fcda4a78e20980c24ac4391c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0xfa2b179912e4e85db9329935bbd63e6f4fdca5a44d892f3127e729777f79809f2ee07eb389161887fd46701c64b0321a8ac1131e62f41b586e228784a5e6862f1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x5ef56002e8bdf04dc031bd0511a2a4df0c83b4eb14dde25d004e34e937ae725f0ff8efa093f84d4733ac47e65a4f8f1e76def0b55b57924d492a23f10f6626c11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x268cb7f9fe16c988d09428e6adbda4465193d39043b08bc18e0dde1c144d54983b0766e6db1e9c0b8931f5ac67cdfebf75020efe39df1dc8d4451fce9c665bd71c"}]', '2027-01-06 22:32:18.241+00', '2027-01-08 22:32:24.746479+00', 'BTC-USD', 1799274738, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0x4256014a1397baf45a2d7130fda1c22b09c35b2668b8e75cd334a9944c8ee45a', '{0x8a468d4448d26b57f976f0f84c161f21fdea1501f795e472032aac159ffec1d0}', '[{"price": "60065.369", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60065.369", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60065.369", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0x86341efac446c1956304d5df4a76979aa9fbb9b81d76eddfe5cb53a1846da18e', 3038.651, '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x8d366a990ebc416791042ca47af13f4ef96b64674164bcc9eb0cdec19eb4bcab5f0c78784695f323564d5a15a765baaf1390e6fa03fcda4a78e20980c24ac4391c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0xfa2b179912e4e85db9329935bbd63e6f4fdca5a44d892f3127e729777f79809f2ee07eb389161887fd46701c64b0321a8ac1131e62f41b586e228784a5e6862f1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x5ef56002e8bdf04dc031bd0511a2a4df0c83b4eb14dde25d004e34e937ae725f0ff8efa093f84d4733ac47e65a4f8f1e76def0b55b57924d492a23f10f6626c11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x268cb7f9fe16c988d09428e6adbda4465193d39043b08bc18e0dde1c144d54983b0766e6db1e9c0b8931f5ac67cdfebf75020efe39df1dc8d4451fce9c665bd71c"}]', '2027-01-06 22:32:18.241+00', '2027-01-08 22:32:24.746479+00', 'ETH-USD', 1799274738, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0x4256014a1397baf45a2d7130fda1c22b09c35b2668b8e75cd334a9944c8ee45a', '{0xe29ee34a5429573d43eb9ac426e4991ca83d8bc72cbb09f5505971f76cc441f9}', '[{"price": "3038.651", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3038.651", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3038.651", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0x1172ab74a1cce06808f72a7b22392d4c9dd9a182422c168cf8feaa2add79ab6d', 60068.638, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x6554b47b20d45fcfae44935ebe280cd266ab2b96d6719284eb27c753142b46d450f77a10e72b214eccbe77433d6229525b97482574a116484dae56696bbbec751b"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x886dd6d28e73d6566ccf140fb32c8d0ca210303b96b304149b02f95b32687b490d9243c4cc23f66a358d7f090b7a539bbd65ed49ce25e74b2cf76265a507c7cd1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x1e952acb04a7237c589edf819aeba96b2e92a75bfbbabbd0cf3213d12cefcd3873898d64dee5dcac9e91efed8163ee9f1cc3d9bcbe8975dfd461a8a3534b8fd81c"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0xab09c00963aea76d0953ef8f24309bce6aa4352e7622c41ff3336a2d99aab96d74129e102a280592fdc92619df92b7f68e02fd2051d0b656086ee038682f2d911c"}]', '2027-01-06 22:32:21.052+00', '2027-01-08 22:32:27.569182+00', 'BTC-USD', 1799274741, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0x7fe2b0fb5c8501562fa6e955e76ab13be1fb400b63dfb6495ad118c834c2524d', '{0x17952788dc03ae8d44952446cc22887cd2a7135a8affa71302d133f10f60df66}', '[{"price": "60068.638", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "60068.638", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60068.638", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60068.638", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71');
INSERT INTO public.prices VALUES ('0x6a7681bbd6330de200b188fd4b18e1cd5f3b864c5a1ba716bf55301c91f56ecc', 3038.2043, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x6554b47b20d45fcfae44935ebe280cd266ab2b96d6719284eb27c753142b46d450f77a10e72b214eccbe77433d6229525b97482574a116484dae56696bbbec751b"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0x886dd6d28e73d6566ccf140fb32c8d0ca210303b96b304149b02f95b32687b490d9243c4cc23f66a358d7f090b7a539bbd65ed49ce25e74b2cf76265a507c7cd1b"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x1e952acb04a7237c589edf819aeba96b2e92a75bfbbabbd0cf3213d12cefcd3873898d64dee5dcac9e91efed8163ee9f1cc3d9bcbe8975dfd461a8a3534b8fd81c"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0xab09c00963aea76d0953ef8f24309bce6aa4352e7622c41ff3336a2d99aab96d74129e102a280592fdc92619df92b7f68e02fd2051d0b656086ee038682f2d911c"}]', '2027-01-06 22:32:21.052+00', '2027-01-08 22:32:27.569182+00', 'ETH-USD', 1799274741, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0x7fe2b0fb5c8501562fa6e955e76ab13be1fb400b63dfb6495ad118c834c2524d', '{0xa69599cdfecb079b227460d4fc1782fa5395bcaf700ae14e4edf07ab20f151a1}', '[{"price": "3038.2043", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "3038.2043", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3038.2043", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3038.2043", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71');
INSERT INTO public.prices VALUES ('0x5840b06daae8da1f01ec3c1fa8a62bd5f7ecf64864690c752b1409b08a3e4c97', 3038.0287, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x202175b948d44c3a40061e3ca8d8669f2efc454ee2448b11aee102963f95e5a428324b97adf111fcfed24f75d42355d0d9156f7ba816b1d76dfc2b52088efeb81c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0xcdb512784d62d3de29b9e978aaa477da41cb556278765da346381303b35f319a09436d3f8676350b49a8df6d8fd64fcc3c24bd74c7900c76315d9fcaa551f75a1c"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x8d3f30edda8b32864ed346783f752b61411a6713fd0b764987b31d3cf73b26a8762e9616a954efa89c8a1357a3fd9aaf6ef2efea517c3256618af9e6c76aebb11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x55a2462ab7d6e4f1801e6ba672e025a6cc309f46b2976374ee048c5987560057656b842f1e33d91e5c4d4fb1e3c3072cc93f7d1287e0525b6b45d97e137e68801b"}]', '2027-01-06 22:32:24.071+00', '2027-01-08 22:32:30.41248+00', 'ETH-USD', 1799274744, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0xc6e75d1b624df76f490d36a87a01afa72c5c0f91801141cac9af82c484cbfac8', '{0xd5b94a9e7bfd4de48b38846942b14bd71e7891bf2247ff39498a658f8e1bd6a1}', '[{"price": "3038.0287", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "3038.0287", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "3038.0287", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "3038.0287", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');
INSERT INTO public.prices VALUES ('0x88f71f1fb570dc21612552d756a16d5e626cb8ed3393589de1eab4eee2a4f480', 60063.432, '0xfeFBd34186df46651b3A19CF35d87b64D0427a45', '[{"signer": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e", "signature": "0x202175b948d44c3a40061e3ca8d8669f2efc454ee2448b11aee102963f95e5a428324b97adf111fcfed24f75d42355d0d9156f7ba816b1d76dfc2b52088efeb81c"}, {"signer": "0x551B916Ac0B92aAad408402B97fE61504f3ed684", "signature": "0xcdb512784d62d3de29b9e978aaa477da41cb556278765da346381303b35f319a09436d3f8676350b49a8df6d8fd64fcc3c24bd74c7900c76315d9fcaa551f75a1c"}, {"signer": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71", "signature": "0x8d3f30edda8b32864ed346783f752b61411a6713fd0b764987b31d3cf73b26a8762e9616a954efa89c8a1357a3fd9aaf6ef2efea517c3256618af9e6c76aebb11b"}, {"signer": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45", "signature": "0x55a2462ab7d6e4f1801e6ba672e025a6cc309f46b2976374ee048c5987560057656b842f1e33d91e5c4d4fb1e3c3072cc93f7d1287e0525b6b45d97e137e68801b"}]', '2027-01-06 22:32:24.071+00', '2027-01-08 22:32:30.41248+00', 'BTC-USD', 1799274744, '0x8441c238f15973cf8f2db61b18361799af7f6652af9fce6573299f880f53af2b', '0xc6e75d1b624df76f490d36a87a01afa72c5c0f91801141cac9af82c484cbfac8', '{0xdf4945af0c7dd2f170c847a9133e5b8e72da948686b0daf70e472528533095e7}', '[{"price": "60063.432", "member": "0x1379dbA175751d5A46cEbC346727c4fc8112ec5e"}, {"price": "60063.432", "member": "0x551B916Ac0B92aAad408402B97fE61504f3ed684"}, {"price": "60063.432", "member": "0x89A8119e0068771dB2362905Dae82fcbeA1Dfa71"}, {"price": "60063.432", "member": "0xfeFBd34186df46651b3A19CF35d87b64D0427a45"}]', '0x551B916Ac0B92aAad408402B97fE61504f3ed684');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1799188200);
INSERT INTO public.stale_candles VALUES (1799274600);
INSERT INTO public.stale_candles VALUES (1799274600);
INSERT INTO public.stale_candles VALUES (1799274600);
INSERT INTO public.stale_candles VALUES (1799274600);
INSERT INTO public.stale_candles VALUES (1799274600);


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


