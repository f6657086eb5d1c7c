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

INSERT INTO public.candles VALUES (1798051500, 900, 1, 'BTC-USD', 59518.934, 59518.934, 59518.934, 59518.934);
INSERT INTO public.candles VALUES (1798051500, 900, 1, 'ETH-USD', 2972.8366, 2972.8366, 2972.8366, 2972.8366);
INSERT INTO public.candles VALUES (1797984000, 86400, 1, 'BTC-USD', 59518.934, 59518.934, 59518.934, 59518.934);
INSERT INTO public.candles VALUES (1797984000, 86400, 1, 'ETH-USD', 2972.8366, 2972.8366, 2972.8366, 2972.8366);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x42f763f4df8622ba090531820dede71c8f02aea2b705d3390d65d6925cfbe508', '0x5455ef3a6efb096183a2fbc1b7aad2ee4df7a6451b517e35c0a7b16b5132d3f9', 2, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '2026-12-24 18:51:30+00', '{"protocol":1,"networkId":"0x5455ef3a6efb096183a2fbc1b7aad2ee4df7a6451b517e35c0a7b16b5132d3f9","epoch":2,"previous":"0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8","start":1798138290,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989","peerId":"16Uiu2HAkwzSzpUMjmNdhQV1vXpj8izxpF6wRfahBNQ9ktR8vTXpo"},{"address":"0x2Dd3cde51949BCF7d6069883699De2d157422a43","peerId":"16Uiu2HAm3zJwDVapACanCfXXobYHDpCTG1fzmGFQfpUWy76ZauDp"},{"address":"0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819","peerId":"16Uiu2HAmCVVumD69pv88dizSvE3n4ow5yqAoYMnaUM5tZwpEthZr"},{"address":"0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E","peerId":"16Uiu2HAm36gXSEzN3KqxievjrWKmpAvU8YdsfgYtXJRzbzCZnaCS"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x5455ef3a6efb096183a2fbc1b7aad2ee4df7a6451b517e35c0a7b16b5132d3f9', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-23 18:50:30+00', '{"protocol":1,"networkId":"0x5455ef3a6efb096183a2fbc1b7aad2ee4df7a6451b517e35c0a7b16b5132d3f9","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798051830,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989","peerId":"16Uiu2HAkwzSzpUMjmNdhQV1vXpj8izxpF6wRfahBNQ9ktR8vTXpo"},{"address":"0x2Dd3cde51949BCF7d6069883699De2d157422a43","peerId":"16Uiu2HAm3zJwDVapACanCfXXobYHDpCTG1fzmGFQfpUWy76ZauDp"},{"address":"0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819","peerId":"16Uiu2HAmCVVumD69pv88dizSvE3n4ow5yqAoYMnaUM5tZwpEthZr"},{"address":"0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E","peerId":"16Uiu2HAm36gXSEzN3KqxievjrWKmpAvU8YdsfgYtXJRzbzCZnaCS"}]}', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0xb842b7b8555a78359140db6ccef8128a216ba35f7d033b028fd5de42b094328012af59e1bf6a6413a85cc747a4be221a640177cfc68abbb5d98e57e57e6e75b01c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x0271a285807a7ad9e6983faf6ceda59800a5592cb3e0421cf0b142ebb37ab34755d87de3d8ad4f6ab0d7add640ec2c0b1458a18b498eed596aa7219f1cf086a81c"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0xb610af07d3f290beb89347a1c0324aef379ef9d9a8cd76169d6dee8690da1f0b32a5754456dd8cdae3f3396c242ad2f5165a2426e092b11a61260ac56cad63f51c"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798138262);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x7bf0c73ca2ca10963a86a73c014851dd2f3bbdcace19be530e6117f37fef62d9', '0x5455ef3a6efb096183a2fbc1b7aad2ee4df7a6451b517e35c0a7b16b5132d3f9');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20810, 368, '\x9f04268487');
INSERT INTO public.packed_ids VALUES (20810, 573, '\x300fe38487');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798051854, '2026-12-23 18:50:54.085+00', '2026-12-26 18:51:00.594+00', 5, '\x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '\x6fa2515408800759a2d0d6bb4249147ac6e714eed6426b821f369b5d7c992ca6', '\x95e12fdb6e1ef21b3f6ca641d802b35ec966d819', '\x00864364e3082c408f62f5b9dae0c3a0668b37ac0ef40965bb32eae39d887d60bb35942c18e87ff68b589a8084dca87ecd6e85e1eaa1899acd708fc3abab309af11b0111e48f4c383873fe9c2ddb1d8ce28710c67111ddabe2ad1d40f4ce11c93660801948d26a1736fb91f935ea502053be81be4562dbea560b258b2e523ef4155dde1b02f9045aaf1baa6c9fd77318ca4a4a80bc78686d70da0a7df125dbb5be1e9fb36a60415dd3956089de0f1802422c2c159c4e8c6c8c263352fb8ad09bebee2eaab71c03e4869987919b9ebd254bad182398a6b37419e5b7a3db696b44fcf8e600a3d54010c361789eefbaa4412b504f7f445d9f1179b89a4773ccc4b21808f6bed003ad1b', '\x0f038c2fd60e01c59e6e');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x24fe5d1234ac9d7a40ec1d23cb4968454fae9d1aa838bad39045704b17f255ac', 59515, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x0733aaa407f411ffd593d2a759386bbe5957fce1b61ac29e0d5d97186963d9cc071109a289f306a6ae7d597004e80aa3d0cc7399389c56c9e88c88ebdd3738ab1b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x5383263fd4208c5057d5d51a3e996548a9c122a9cb3bce03974996bf0a50e9d454974ba5a9e2592203e153ec046b466a4d3022853da214ade9f2d6cce906f9b41c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x13dc76783f0bd535534a9e42ed82609ef5058e094afc9aa73382792d126c6cd176a13208a3ff4f4e785cf9b002f11e255a11cf580a7da9340020f78c3d7b55a91b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0xceb26ea145bd55277bf2d13c6b0dedc558ee70942566adff60314e05fbc1ef3f6f83d5c7500ca12866e6474afbf87f4f03925a82c0d7d49c297d22f94f24b8fc1b"}]', '2026-12-24 18:51:12.265+00', '2026-12-26 18:51:18.770605+00', 'BTC-USD', 1798051860, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x6005289ddd3844f7e7c20f590a517648d5ea2b825de6b5eeb818a8d22602bdd2', '{0x52c662cd73f05855e25d71cfc42ef7605d68ddf9442b47acf6cec1453101d670}', '[{"price": "59515", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "59515", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "59515", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "59515", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819');
INSERT INTO public.prices VALUES ('0xa6a0796af08eba545f744bef72a1b3acf204b8609ad9fd106df32ee468953174', 2972.2979, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x0733aaa407f411ffd593d2a759386bbe5957fce1b61ac29e0d5d97186963d9cc071109a289f306a6ae7d597004e80aa3d0cc7399389c56c9e88c88ebdd3738ab1b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x5383263fd4208c5057d5d51a3e996548a9c122a9cb3bce03974996bf0a50e9d454974ba5a9e2592203e153ec046b466a4d3022853da214ade9f2d6cce906f9b41c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x13dc76783f0bd535534a9e42ed82609ef5058e094afc9aa73382792d126c6cd176a13208a3ff4f4e785cf9b002f11e255a11cf580a7da9340020f78c3d7b55a91b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0xceb26ea145bd55277bf2d13c6b0dedc558ee70942566adff60314e05fbc1ef3f6f83d5c7500ca12866e6474afbf87f4f03925a82c0d7d49c297d22f94f24b8fc1b"}]', '2026-12-24 18:51:12.265+00', '2026-12-26 18:51:18.770605+00', 'ETH-USD', 1798051860, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x6005289ddd3844f7e7c20f590a517648d5ea2b825de6b5eeb818a8d22602bdd2', '{0xf570e645dd8ed6ca3378f123019c0c876500b02eb0f230c259765d3ce765e8a5}', '[{"price": "2972.2979", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2972.2979", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2972.2979", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2972.2979", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819');
INSERT INTO public.prices VALUES ('0xb3f62b752a798fb3ffa5b3316a64d9e26ca9987da798c99c72dd73b9c9479722', 2994.0087, '0x2Dd3cde51949BCF7d6069883699De2d157422a43', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x6509d54e2ea314e8b86c493668df8cfa192f7b3306fda300b55a7ae2b96594ec76d03a7045872cb37353f3a7b7736dbf0a91c46a1e1026f1d73b07beff4a8a7d1b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0xed44ebe944b17dd6d0c1ff2ea1a61ad28cd91deea72bd0f4bdcb1dbef97af21d0f679fc90c31430a17adfe88f1426fe7580777cb77e20daa99c89fe60539f7d81b"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x22ff93871394c45462ede8a4cf69f053e85ce7a5fd4e090393f06ad2cc8b7ea21405bf5889aae58c1cc5f739fc6707c2ff7e49402753e3da9c2972eb80516edf1b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x5d18aad07f3e681612f21577635c43a852a4620c872055e423da1f0bebe5726d5f8f920636bf85913f02d2509bba8f685a26ae19f02b242ec64449ea6743b3e11b"}]', '2026-12-24 18:51:12.306+00', '2026-12-26 18:51:18.810836+00', 'ETH-USD', 1798138272, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x50c273b1dd7f8d1734d056ffbc4afb8d0a5562a977f5b45375dbcdd22aea10c8', '{0x42e725338ea93d78df5edc74c6064afd2e1a34d016611b7065b4ce79ea49b653}', '[{"price": "2994.0087", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2994.0087", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2994.0087", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2994.0087", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0xfee43cf48a295c1c4361d4dcb37ea49736a0f094b8f01e9a8da7484408d07f0a', 60157.329, '0x2Dd3cde51949BCF7d6069883699De2d157422a43', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x6509d54e2ea314e8b86c493668df8cfa192f7b3306fda300b55a7ae2b96594ec76d03a7045872cb37353f3a7b7736dbf0a91c46a1e1026f1d73b07beff4a8a7d1b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0xed44ebe944b17dd6d0c1ff2ea1a61ad28cd91deea72bd0f4bdcb1dbef97af21d0f679fc90c31430a17adfe88f1426fe7580777cb77e20daa99c89fe60539f7d81b"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x22ff93871394c45462ede8a4cf69f053e85ce7a5fd4e090393f06ad2cc8b7ea21405bf5889aae58c1cc5f739fc6707c2ff7e49402753e3da9c2972eb80516edf1b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x5d18aad07f3e681612f21577635c43a852a4620c872055e423da1f0bebe5726d5f8f920636bf85913f02d2509bba8f685a26ae19f02b242ec64449ea6743b3e11b"}]', '2026-12-24 18:51:12.306+00', '2026-12-26 18:51:18.810836+00', 'BTC-USD', 1798138272, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x50c273b1dd7f8d1734d056ffbc4afb8d0a5562a977f5b45375dbcdd22aea10c8', '{0x55e99ccfd6074b906259ffaf2758cc81742d5349a64049d79817d3cff8827945}', '[{"price": "60157.329", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "60157.329", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "60157.329", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "60157.329", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0x33222232a3a8963d11cc78e325cbf5dbae4c87e2c1a27e0608f6a8e150794cef', 2993.7582, '0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x8c05ba773a21f863735cedd4e97aefbc86e61d064c39752d870d750d4441a5fe57e929ae7e5af4889a28ce4e81f7aa5a287a65decb5c09baf25a8fc36d7c00e31b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x8788bf5a297f61f61859ee6a9e57f75cc12b87010823e840c896577016770e8f08b291457cc45163da93dec3241aa7608f994c492cda41e4253d7dbe80b954ee1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0xbf61cfc8eb07df12e8707b5d2d050e8485984b86aca8ac571cc1ed7d2d7a704d749e50acd837d8a26737713cdd3bab2e719dc7c066a426b5378261a6811240b31b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x69e2b5269feb0dc6536cfc5ad637daeaaba959460f6213f8eb085f5c745b5e814d1328a5a7c68ea7b53cb6c4ac40479aa0e6c23ce0d9df436520ef71ca8605101c"}]', '2026-12-24 18:51:18.099+00', '2026-12-26 18:51:24.608734+00', 'ETH-USD', 1798138278, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x59354dbe5a083a3d21f5a596428a1316b40de92d1af36fb1bdd6770c46e0b707', '{0xcb6e2806fbe1613987a757c57e6fc7096a16f9b99dfe6870400b3447aa0fb00b}', '[{"price": "2993.7582", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2993.7582", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2993.7582", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2993.7582", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0xe980135eec1b9916b4a51aa14a1b0ca6d6ed3884325dfd1777a23048f804e382', 60149.648, '0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x8c05ba773a21f863735cedd4e97aefbc86e61d064c39752d870d750d4441a5fe57e929ae7e5af4889a28ce4e81f7aa5a287a65decb5c09baf25a8fc36d7c00e31b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x8788bf5a297f61f61859ee6a9e57f75cc12b87010823e840c896577016770e8f08b291457cc45163da93dec3241aa7608f994c492cda41e4253d7dbe80b954ee1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0xbf61cfc8eb07df12e8707b5d2d050e8485984b86aca8ac571cc1ed7d2d7a704d749e50acd837d8a26737713cdd3bab2e719dc7c066a426b5378261a6811240b31b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x69e2b5269feb0dc6536cfc5ad637daeaaba959460f6213f8eb085f5c745b5e814d1328a5a7c68ea7b53cb6c4ac40479aa0e6c23ce0d9df436520ef71ca8605101c"}]', '2026-12-24 18:51:18.099+00', '2026-12-26 18:51:24.608734+00', 'BTC-USD', 1798138278, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x59354dbe5a083a3d21f5a596428a1316b40de92d1af36fb1bdd6770c46e0b707', '{0x45cc0f21266361eececc712605b54daff0b6664b22c780e6562eb79bd4c02100}', '[{"price": "60149.648", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "60149.648", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "60149.648", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "60149.648", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0xb01c78fbf39513ddf17f98faea4d5dccf725f5e27348f62ed7f0894092649aac', 60137.719, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x32ae88d44e7333c238f4379e82bb146a3ee39bc483d9434751b53308e771d87f4e6edb26bfbd6007fd8e334f8e91a92e0616893d984edff2d8f9b692a3fa09e51c"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x290360376f64b8e861521654f7085c533f0b5059d3d850c45d3e3300ec97ead63696c7aa0a320d6b96066f721093b2377f494469bf92ffbc6e0f5d786165669e1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x1e0bc419c9e640defe7a13adc559b9810d0282c8ce252f544415d6c0f84571f776aa70d7aa11c53e4bcd4b1563be5bcd74872f3cdb49b1231d64e8f3bdd24dc31c"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x278926b6bde0745eb02884a131fa6483db6725e3d6e70a9352af5abc586f9a32765d15f885e0177cf4b8515b09275d5556d551b53fb2aaf5d098c66773e1684f1b"}]', '2026-12-24 18:51:24.122+00', '2026-12-26 18:51:30.628431+00', 'BTC-USD', 1798138284, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x56e14b982bd2f3ea0cc8f6509c01643f3bc28397b2ab5515b1a73b9b79331a8b', '{0x92e8599b01f49020b9cb7eac5e2968902c9d5c3e6dcef5dd10143ad26bc3852e}', '[{"price": "60137.719", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "60137.719", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "60137.719", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "60137.719", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0xd49f5f802f1b6bf33a68c9fb5c840a931cec483c625bba512167bf787a79b532', 2992.954, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x32ae88d44e7333c238f4379e82bb146a3ee39bc483d9434751b53308e771d87f4e6edb26bfbd6007fd8e334f8e91a92e0616893d984edff2d8f9b692a3fa09e51c"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x290360376f64b8e861521654f7085c533f0b5059d3d850c45d3e3300ec97ead63696c7aa0a320d6b96066f721093b2377f494469bf92ffbc6e0f5d786165669e1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x1e0bc419c9e640defe7a13adc559b9810d0282c8ce252f544415d6c0f84571f776aa70d7aa11c53e4bcd4b1563be5bcd74872f3cdb49b1231d64e8f3bdd24dc31c"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x278926b6bde0745eb02884a131fa6483db6725e3d6e70a9352af5abc586f9a32765d15f885e0177cf4b8515b09275d5556d551b53fb2aaf5d098c66773e1684f1b"}]', '2026-12-24 18:51:24.122+00', '2026-12-26 18:51:30.628431+00', 'ETH-USD', 1798138284, '0x661a1a0efae08eab8622a92bff84ad6bf3e76c9702b9cfeed8db98d0d3eb43f8', '0x56e14b982bd2f3ea0cc8f6509c01643f3bc28397b2ab5515b1a73b9b79331a8b', '{0xae8cdedaf5ee8a38e87a3e4aac895bf712a1e75478e5d6918c354399f6abed4e}', '[{"price": "2992.954", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2992.954", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2992.954", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2992.954", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0x046d24a42ba842521fdfd30e1ebf70e0158feaf72222c2098ce9fdf7b3248bed', 2993.844, '0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x574bdca1ce7a9dec07ed26f94cd31d24ad451ee85853dcef419dec8ab299abb313eba10b55937f6f41087180cb8eba0e13cb3e75ea7a54a4ffdadf0e870b8b701b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0xac3f026b92e19cf6aa800b5cdff067a382b0a6c1a8e238371adfc784318420f46fc22e9c8738e7da23ea4a1198fcdb25e7bab545a108ec64cab6037ec3b5b4921b"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x9b472f6a9001d93a206a9c211d0a55601d7fa9b6dc009acc7e485ef39ee6c2a16f57b231c24178aecec550fb192bb209c60d34413605b467ed60c9edb47f081c1c"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x262016b536ed2a95efdc077f5202460076243837fd851b8f450bf04f190816210e01e97852ef95d73bb80a08b4b559325e4bffa0726be9318e23ff21e647745c1b"}]', '2026-12-24 18:51:30.085+00', '2026-12-26 18:51:36.591512+00', 'ETH-USD', 1798138290, '0x42f763f4df8622ba090531820dede71c8f02aea2b705d3390d65d6925cfbe508', '0x5af8c43b070b878220de4406af7c8a2616ccc2e82efc983e36dea1fbd9075f09', '{0xbd006ffd0b6bbff01926c2b3136928461ac0fa6c83be0a425e4f0c13c5ca5dae}', '[{"price": "2993.844", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2993.844", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2993.844", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2993.844", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0x7da306e7d2e28d828f70ed7c02e6c1173e8b89f7fec30472a5aecc46fc1e6edc', 60146.627, '0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x574bdca1ce7a9dec07ed26f94cd31d24ad451ee85853dcef419dec8ab299abb313eba10b55937f6f41087180cb8eba0e13cb3e75ea7a54a4ffdadf0e870b8b701b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0xac3f026b92e19cf6aa800b5cdff067a382b0a6c1a8e238371adfc784318420f46fc22e9c8738e7da23ea4a1198fcdb25e7bab545a108ec64cab6037ec3b5b4921b"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x9b472f6a9001d93a206a9c211d0a55601d7fa9b6dc009acc7e485ef39ee6c2a16f57b231c24178aecec550fb192bb209c60d34413605b467ed60c9edb47f081c1c"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0x262016b536ed2a95efdc077f5202460076243837fd851b8f450bf04f190816210e01e97852ef95d73bb80a08b4b559325e4bffa0726be9318e23ff21e647745c1b"}]', '2026-12-24 18:51:30.085+00', '2026-12-26 18:51:36.591512+00', 'BTC-USD', 1798138290, '0x42f763f4df8622ba090531820dede71c8f02aea2b705d3390d65d6925cfbe508', '0x5af8c43b070b878220de4406af7c8a2616ccc2e82efc983e36dea1fbd9075f09', '{0x0abfad4f2be86b1ad66cc83ecc54bec680493ba458064764786a169e50ce447b}', '[{"price": "60146.627", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "60146.627", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "60146.627", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "60146.627", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x2Dd3cde51949BCF7d6069883699De2d157422a43');
INSERT INTO public.prices VALUES ('0x88a7114f0b1e2432e7c8d6d10ef5dac4d9020cbe130a2a7d6463a37db6021f11', 2993.6728, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x294c43e7991da017e2f0bdb46d70bcee91e86cb17b68ddef694768d37ac5db645aeb8b1c8674c39efb707d0a65c5dd8ae5ffba2d7090e5b7eb5646515d6164b01b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x0ea89d7bea967655e9665e879b6502353a07771c1c51b1324c3a41e81a2bf3d957045071b935a671c23693116477705fb1223f57d6efee247f936ddbb37a1ded1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x08890fe033d6b59fc1f29bcd76bf295468417ada25f04099b56db5546b1b381e09125271fc7623ab1bcbea72899cd8c8e6a7b6e2c8ff6562216194016e2075891b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0xcea2264be6dfe8771f214d696b950b2732ba3e1ddf2eb016e973252b870534f02652a3053eb62d9c270211eb6a9c824f49418adbbdadc3c4546dc00690b792e81c"}]', '2026-12-24 18:51:33.064+00', '2026-12-26 18:51:39.153028+00', 'ETH-USD', 1798138293, '0x42f763f4df8622ba090531820dede71c8f02aea2b705d3390d65d6925cfbe508', '0x1b7e2d6da612a8a4783fec137255e3a436ca03204c436cc9b99a28e36126874f', '{0x59225fd31c17d6f9f4dcf3b8e11b96fa1f294fb5a159344d39f93c66a5331658}', '[{"price": "2993.6728", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "2993.6728", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "2993.6728", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "2993.6728", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989');
INSERT INTO public.prices VALUES ('0xc32a181b29936f6fd33743ae14782844b0fac1599221ae14b0f05fc1c8c555a8', 60150.527, '0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E', '[{"signer": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989", "signature": "0x294c43e7991da017e2f0bdb46d70bcee91e86cb17b68ddef694768d37ac5db645aeb8b1c8674c39efb707d0a65c5dd8ae5ffba2d7090e5b7eb5646515d6164b01b"}, {"signer": "0x2Dd3cde51949BCF7d6069883699De2d157422a43", "signature": "0x0ea89d7bea967655e9665e879b6502353a07771c1c51b1324c3a41e81a2bf3d957045071b935a671c23693116477705fb1223f57d6efee247f936ddbb37a1ded1c"}, {"signer": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819", "signature": "0x08890fe033d6b59fc1f29bcd76bf295468417ada25f04099b56db5546b1b381e09125271fc7623ab1bcbea72899cd8c8e6a7b6e2c8ff6562216194016e2075891b"}, {"signer": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E", "signature": "0xcea2264be6dfe8771f214d696b950b2732ba3e1ddf2eb016e973252b870534f02652a3053eb62d9c270211eb6a9c824f49418adbbdadc3c4546dc00690b792e81c"}]', '2026-12-24 18:51:33.064+00', '2026-12-26 18:51:39.153028+00', 'BTC-USD', 1798138293, '0x42f763f4df8622ba090531820dede71c8f02aea2b705d3390d65d6925cfbe508', '0x1b7e2d6da612a8a4783fec137255e3a436ca03204c436cc9b99a28e36126874f', '{0x5aada7c727e78aa2c415b4b16c9c1d4371c24914c30564867b46115096ebc17b}', '[{"price": "60150.527", "member": "0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989"}, {"price": "60150.527", "member": "0x2Dd3cde51949BCF7d6069883699De2d157422a43"}, {"price": "60150.527", "member": "0x95E12fdb6e1Ef21B3f6ca641d802B35Ec966d819"}, {"price": "60150.527", "member": "0xEAA8F618B0b735F1a9a9a4279f64a81FaD7A640E"}]', '0x0643F94E4652dfA9D8dd531AcABeC285C6aB4989');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798051500);
INSERT INTO public.stale_candles VALUES (1798137900);
INSERT INTO public.stale_candles VALUES (1798137900);
INSERT INTO public.stale_candles VALUES (1798137900);
INSERT INTO public.stale_candles VALUES (1798137900);
INSERT INTO public.stale_candles VALUES (1798137900);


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


