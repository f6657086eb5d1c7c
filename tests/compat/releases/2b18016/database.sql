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

INSERT INTO public.candles VALUES (1798819200, 900, 1, 'BTC-USD', 59692.099, 59692.099, 59692.099, 59692.099);
INSERT INTO public.candles VALUES (1798819200, 900, 1, 'ETH-USD', 3003.4989, 3003.4989, 3003.4989, 3003.4989);
INSERT INTO public.candles VALUES (1798761600, 86400, 1, 'BTC-USD', 59692.099, 59692.099, 59692.099, 59692.099);
INSERT INTO public.candles VALUES (1798761600, 86400, 1, 'ETH-USD', 3003.4989, 3003.4989, 3003.4989, 3003.4989);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x4ce1c80fc7ea7e2199710f3a70d354e7827c03d2dd4eee6df460a3c7d3153ee6', '0x25335fe0c8f487856f5ac8a5c996173366fa47f0b93557196322a9be72dde373', 2, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '2027-01-02 16:07:48+00', '{"protocol":1,"networkId":"0x25335fe0c8f487856f5ac8a5c996173366fa47f0b93557196322a9be72dde373","epoch":2,"previous":"0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee","start":1798906068,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x03074D745B0c269d728B5f929e317ef5A9C9a041","peerId":"16Uiu2HAkvWSoU95YVngwemjPfaGcajtsTDLpbRyhu7v7NHRkhpRP"},{"address":"0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a","peerId":"16Uiu2HAm7YeX5xFZrG3qKmEpsnkwU2NaBcee2wm9gUNPud46yXuT"},{"address":"0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1","peerId":"16Uiu2HAm6rVvuoqjX6ne93FTRJSATikDqNY6NqotDU14Qh7rFddD"},{"address":"0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC","peerId":"16Uiu2HAmLRs1udVS1RmLEx2DCQeii7PMU1KZRPeLoCYpGdqWNaHB"}]}', NULL);
INSERT INTO public.epochs VALUES ('0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0x25335fe0c8f487856f5ac8a5c996173366fa47f0b93557196322a9be72dde373', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2027-01-01 16:07:06+00', '{"protocol":1,"networkId":"0x25335fe0c8f487856f5ac8a5c996173366fa47f0b93557196322a9be72dde373","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798819626,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x03074D745B0c269d728B5f929e317ef5A9C9a041","peerId":"16Uiu2HAkvWSoU95YVngwemjPfaGcajtsTDLpbRyhu7v7NHRkhpRP"},{"address":"0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a","peerId":"16Uiu2HAm7YeX5xFZrG3qKmEpsnkwU2NaBcee2wm9gUNPud46yXuT"},{"address":"0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1","peerId":"16Uiu2HAm6rVvuoqjX6ne93FTRJSATikDqNY6NqotDU14Qh7rFddD"},{"address":"0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC","peerId":"16Uiu2HAmLRs1udVS1RmLEx2DCQeii7PMU1KZRPeLoCYpGdqWNaHB"}]}', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0x72e5e98c39391df8a70d25b1d0161a776b2c825a0668304542709725b068f2277b4b40c50c6b24a284e8270e3d97e4ce58431e9bc62af2d9a0666fa37b2eebb21b"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0xd55dddef3272827e543a1d0904ed04b69d63547b985a88800b9a0967399c05bf66c7c36668c04e514ccd2837936679fe61700db17ed2fef2bf49384d004a86f81b"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0x6902057c3df93f446e1209495a14aee38b10be47e1f2af75dc95746bdc4cf2717683d6373bae2f1fdb95cbfc581aca270bea244c81d7cf2622e2de53a91b2a5a1b"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798906046);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x7cc54edf9bc099f2b17bb6dd7418c8fe927757fbdcc02f441d787db048b8f43d', '0x25335fe0c8f487856f5ac8a5c996173366fa47f0b93557196322a9be72dde373');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20819, 444, '\xeb1b06715b');
INSERT INTO public.packed_ids VALUES (20819, 779, '\xec003a715b');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798819638, '2027-01-01 16:07:18.035+00', '2027-01-04 16:07:24.537+00', 5, '\xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '\x09fd4b0f7938be8718dd31ba54f770b98e4464679614fce2def15eeb5c992d03', '\x03074d745b0c269d728b5f929e317ef5a9c9a041', '\x006161e17729f916290d5d17cd422f00fc0a378e4f2af15f9e808fa81b4651bddc65f4ec1d375dc96407bb4c2225a840302cc94c49e48e2d6e172b99ca4daf35c11b01f7bb0a3718061764b8f42e13b097ab45a29c028831fc04e374c965ac2e3060942ec3be1518624c5502c019843ac142a7aff345a45dcec28cb3536183536562521b02fee24fe1cf275904ce083c860cc8569fa2cc2b4000b9b990f250888131b1a57f1d2628725ea3c84d0cb54c0a6c6426aa299f0978ecedfd763572d4086f5819721c03c03c55a067b84f5a4536c81ef1105bc085e9cb638817b0536a45c75ef410110121c800c778b85798b71ee67a24bc94d7a4dd74597c7441d7844c63bdd13809b71c', '\x0f038ed4430e01ca4c2d');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x63871d0d35517ed00da6a8b7cffb42608cefc5619c07cb1a83e2c59ca5b081fc', 3004.3848, '0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xc75b8933e16d77eadc327a68d02a6a9be997872971641204900a5779398074c70d24ff877f34575cf4352588f85184eb2a14864fb36c7f9a24a2ef86c72f3e5b1b"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0xf09e4f8379914a036d00dafb6072b78e326a7d4bfb2706fe112cdce283d74738189045af31791ae51a65352740840939813df11e26e940021aaed57e2ffcb4381b"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xd5c843b97d814db2bef2c0bc844dc0742af110cbb4f57284e30e1beb8cf6631975819e0073900ed1d25777143d7fc5308c3c9272cb57a5127dfcd2c14ca2cb8e1c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0x8ce5333c961b3743da8e8bd2534d143ff8de1d0e70db2ed85a2e7069d5e78b643a66783520666a7ab8728d2c6b4f1365a2eaacf557151b6a1a6de4fef9221f051c"}]', '2027-01-02 16:07:33.399+00', '2027-01-04 16:07:39.904201+00', 'ETH-USD', 1798819644, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0xd4fe2e49ef9392e3a5b01b235a53734c3c34a7e25bf481d63b737e5bd124252a', '{0x4e642053a5a30382041fa8828918c1bbc7f7e71956da490f609d429234b4177f}', '[{"price": "3004.3848", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "3004.3848", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "3004.3848", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "3004.3848", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a');
INSERT INTO public.prices VALUES ('0x8510736c7d857e52bdb2dd933c04c6ad81b94fd52b63cf28621c6fceeace696c', 59678.133, '0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xc75b8933e16d77eadc327a68d02a6a9be997872971641204900a5779398074c70d24ff877f34575cf4352588f85184eb2a14864fb36c7f9a24a2ef86c72f3e5b1b"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0xf09e4f8379914a036d00dafb6072b78e326a7d4bfb2706fe112cdce283d74738189045af31791ae51a65352740840939813df11e26e940021aaed57e2ffcb4381b"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xd5c843b97d814db2bef2c0bc844dc0742af110cbb4f57284e30e1beb8cf6631975819e0073900ed1d25777143d7fc5308c3c9272cb57a5127dfcd2c14ca2cb8e1c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0x8ce5333c961b3743da8e8bd2534d143ff8de1d0e70db2ed85a2e7069d5e78b643a66783520666a7ab8728d2c6b4f1365a2eaacf557151b6a1a6de4fef9221f051c"}]', '2027-01-02 16:07:33.399+00', '2027-01-04 16:07:39.904201+00', 'BTC-USD', 1798819644, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0xd4fe2e49ef9392e3a5b01b235a53734c3c34a7e25bf481d63b737e5bd124252a', '{0x77d9fb635cc646c75ca2721d0c08e284fa2a941ffc6739efba746f6668e86521}', '[{"price": "59678.133", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "59678.133", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "59678.133", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "59678.133", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a');
INSERT INTO public.prices VALUES ('0x2b35386f46ccfa6e262f2f8df2538ae0f06f830b0c10dd052991272224158e27', 60183.375, '0x03074D745B0c269d728B5f929e317ef5A9C9a041', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0x16596570b46a5f874a361a0d21b890c165dc848afa84594b8201ec814739cc0b31ed64947d7a94c078c548ef92b1527426225f2c670bfc0bd6bca3be9fac15fa1b"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0xf3c7fb0f7a23892f30c10e15630542a24de4f1418fab20af035aee04046bee2b2a085b52f26023468c825e9f71393efbb7cddfc824d262067d1a54239c1076b01c"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xf74001087042ff979c807df85059443a270c1dc143a8b666019fabe9c08f7f9579484d83586bdc681aa4fccf39c77b8bb9156a5594cbbc303354736b45f63e1b1c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xce6297b7af5e1308db055efbb83ddb3e9a70e148808c4b734d47a8cc05e8bc3631074ed04a3d49af4d0cf00f3d1780aa3a87b8efe9942cf18f2d7e8b9c0edc8b1c"}]', '2027-01-02 16:07:36.181+00', '2027-01-04 16:07:42.689463+00', 'BTC-USD', 1798906056, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0x0cdcf0b979e564581eff07eb8e89925702f8ef134bcb3bff994fd50143449047', '{0xcc8de95d4eb966b58dfdd17e9fd2c38684efc73f97c3b4fde56974f8b4a0dd25}', '[{"price": "60183.375", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "60183.375", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "60183.375", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "60183.375", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');
INSERT INTO public.prices VALUES ('0x41df7d856a51a6acf284dfcd72e381067139db80049900774487bf88de6b2312', 2941.8957, '0x03074D745B0c269d728B5f929e317ef5A9C9a041', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0x16596570b46a5f874a361a0d21b890c165dc848afa84594b8201ec814739cc0b31ed64947d7a94c078c548ef92b1527426225f2c670bfc0bd6bca3be9fac15fa1b"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0xf3c7fb0f7a23892f30c10e15630542a24de4f1418fab20af035aee04046bee2b2a085b52f26023468c825e9f71393efbb7cddfc824d262067d1a54239c1076b01c"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xf74001087042ff979c807df85059443a270c1dc143a8b666019fabe9c08f7f9579484d83586bdc681aa4fccf39c77b8bb9156a5594cbbc303354736b45f63e1b1c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xce6297b7af5e1308db055efbb83ddb3e9a70e148808c4b734d47a8cc05e8bc3631074ed04a3d49af4d0cf00f3d1780aa3a87b8efe9942cf18f2d7e8b9c0edc8b1c"}]', '2027-01-02 16:07:36.181+00', '2027-01-04 16:07:42.689463+00', 'ETH-USD', 1798906056, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0x0cdcf0b979e564581eff07eb8e89925702f8ef134bcb3bff994fd50143449047', '{0x440ff53a40ebb2a36fe6dfdc216caeb79452eedd60bd030200e664379d35680b}', '[{"price": "2941.8957", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "2941.8957", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "2941.8957", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "2941.8957", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');
INSERT INTO public.prices VALUES ('0x3ad24fc42ce9ffb4fad8b2d108aee3f2fe2395c03d49d17ba97cb3207c3c07d4', 2942.2801, '0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xbf7ab1bb73504c0f3aeb9db47954a380eea2c7a51fe89ff2a30d692a392624306a6dd9c5b7741730b10791863e7fd1f5d44ca6599ee03de30657c15e6f930cb41c"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0x5759c51ae67582f49ba6501d7f7da6398204b40dba1bc0823898a41ed76a02ac6eff8fa3ee8dafc57e5db647a68d8daa909a5df1d8602a86d4c0e06b633dc9701b"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xac7e5c70e5107af26741206c18c3bc4ec04b87b9229ee164d49e1e6aa0ab4af07938286e9f3422145e80d75b9eb702c4c90c0cba81b080df4549a6eb5b570bf11c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xe278ec6dc79a059ea985599d584a750fb888b038c2cb323f2c3f4e70b50e3f212836e92c34cce0ddc441e3f038ecdd9abc43d21ad235cdc8c696b531f3c4ff181b"}]', '2027-01-02 16:07:42.028+00', '2027-01-04 16:07:48.543289+00', 'ETH-USD', 1798906062, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0xf046bf27873e1810db50f37792d64fd4b6c6fd19df466f4c47a818e3c39dd880', '{0x26f036252a829be8e3d8f4297605730ee89457103acdb5b9b6db30faa5009fbd}', '[{"price": "2942.2801", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "2942.2801", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "2942.2801", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "2942.2801", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');
INSERT INTO public.prices VALUES ('0xd8113eaa7b8922bb24d6ccc7d2ef0c989e15ef5f0defa70511434d3626398149', 60185.782, '0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xbf7ab1bb73504c0f3aeb9db47954a380eea2c7a51fe89ff2a30d692a392624306a6dd9c5b7741730b10791863e7fd1f5d44ca6599ee03de30657c15e6f930cb41c"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0x5759c51ae67582f49ba6501d7f7da6398204b40dba1bc0823898a41ed76a02ac6eff8fa3ee8dafc57e5db647a68d8daa909a5df1d8602a86d4c0e06b633dc9701b"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0xac7e5c70e5107af26741206c18c3bc4ec04b87b9229ee164d49e1e6aa0ab4af07938286e9f3422145e80d75b9eb702c4c90c0cba81b080df4549a6eb5b570bf11c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xe278ec6dc79a059ea985599d584a750fb888b038c2cb323f2c3f4e70b50e3f212836e92c34cce0ddc441e3f038ecdd9abc43d21ad235cdc8c696b531f3c4ff181b"}]', '2027-01-02 16:07:42.028+00', '2027-01-04 16:07:48.543289+00', 'BTC-USD', 1798906062, '0xa82b5e196c6a4265c07401a3f646d7ea6e6546d5ff08e238282f845bc09304ee', '0xf046bf27873e1810db50f37792d64fd4b6c6fd19df466f4c47a818e3c39dd880', '{0x19851c668d2b84fced9b81735c2e55ca0a4bfe7ba52a38cb78ec06ef356ca324}', '[{"price": "60185.782", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "60185.782", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "60185.782", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "60185.782", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');
INSERT INTO public.prices VALUES ('0x11f53ea5affa5f16b1229baf64fb363c96054b1ad73e0d8009363199754dc74a', 2942.6652, '0x03074D745B0c269d728B5f929e317ef5A9C9a041', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xa44f8586ab167b5a55ddbe22e547e49857b1aa586afe6a157269ca019bd98bf50442e26c417ab6f7a0d64f186f1a39c8bc0d3df4c2bdb3eb0147a84221224ace1c"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0x06295979d706c16648d6f980fdb843c3bbd96abbc7c547d421ebec5891974f1547a411c3af655756e695164d9abe04bfb90eaf4d3c72af84e1ac3ace2c3082ff1c"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0x19b8cbcddcebb9ea89d4585790e9bdd0f5f78bdb93c98f59f464b286ea4a9c095ba001e48bb7b9e3ce9d5802aa3a5acd059cb6ccfe4f856a4c65e70c572a6ef11c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xd0c9093bd8693f25dc64b0704ccb04df679a6d81eef054f9c8b1669118dfb5d148eef7c0af0d763c78f418617090142e7ac5584905fad1104463c3ca7fadd97b1b"}]', '2027-01-02 16:07:48.061+00', '2027-01-04 16:07:54.566872+00', 'ETH-USD', 1798906068, '0x4ce1c80fc7ea7e2199710f3a70d354e7827c03d2dd4eee6df460a3c7d3153ee6', '0xcf552baac5e47d602c5776e5aa4315853a6e2e5b97768bcd10ccbbee67519609', '{0xf2aad4bedb309c61557afe093ffdac245291c34d3058fbce0403f82521f00c75}', '[{"price": "2942.6652", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "2942.6652", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "2942.6652", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "2942.6652", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');
INSERT INTO public.prices VALUES ('0xc1470d3c7331cadd3bec99e0e3e1759d4e10b3f6afcfdba1af070fbc8322c292', 60192.955, '0x03074D745B0c269d728B5f929e317ef5A9C9a041', '[{"signer": "0x03074D745B0c269d728B5f929e317ef5A9C9a041", "signature": "0xa44f8586ab167b5a55ddbe22e547e49857b1aa586afe6a157269ca019bd98bf50442e26c417ab6f7a0d64f186f1a39c8bc0d3df4c2bdb3eb0147a84221224ace1c"}, {"signer": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a", "signature": "0x06295979d706c16648d6f980fdb843c3bbd96abbc7c547d421ebec5891974f1547a411c3af655756e695164d9abe04bfb90eaf4d3c72af84e1ac3ace2c3082ff1c"}, {"signer": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1", "signature": "0x19b8cbcddcebb9ea89d4585790e9bdd0f5f78bdb93c98f59f464b286ea4a9c095ba001e48bb7b9e3ce9d5802aa3a5acd059cb6ccfe4f856a4c65e70c572a6ef11c"}, {"signer": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC", "signature": "0xd0c9093bd8693f25dc64b0704ccb04df679a6d81eef054f9c8b1669118dfb5d148eef7c0af0d763c78f418617090142e7ac5584905fad1104463c3ca7fadd97b1b"}]', '2027-01-02 16:07:48.061+00', '2027-01-04 16:07:54.566872+00', 'BTC-USD', 1798906068, '0x4ce1c80fc7ea7e2199710f3a70d354e7827c03d2dd4eee6df460a3c7d3153ee6', '0xcf552baac5e47d602c5776e5aa4315853a6e2e5b97768bcd10ccbbee67519609', '{0x7870d268d3b487dd39ef06da667f1fa94727c6e6295a58f2eaaef4a889663d0f}', '[{"price": "60192.955", "member": "0x03074D745B0c269d728B5f929e317ef5A9C9a041"}, {"price": "60192.955", "member": "0x1e79BEF6A47f8B6474C3c752468f7d54bAC4616a"}, {"price": "60192.955", "member": "0x77ae1ce4AF4aBaF8CAB843f9EC5Bb184b702e8C1"}, {"price": "60192.955", "member": "0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC"}]', '0xa54AB5643a2C234272c3cC450553Df9F72bD9ebC');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798819200);
INSERT INTO public.stale_candles VALUES (1798905600);
INSERT INTO public.stale_candles VALUES (1798905600);
INSERT INTO public.stale_candles VALUES (1798905600);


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


