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

INSERT INTO public.candles VALUES (1798184700, 900, 1, 'BTC-USD', 59878.771, 59878.771, 59878.771, 59878.771);
INSERT INTO public.candles VALUES (1798184700, 900, 1, 'ETH-USD', 3009.5947, 3009.5947, 3009.5947, 3009.5947);
INSERT INTO public.candles VALUES (1798156800, 86400, 1, 'BTC-USD', 59878.771, 59878.771, 59878.771, 59878.771);
INSERT INTO public.candles VALUES (1798156800, 86400, 1, 'ETH-USD', 3009.5947, 3009.5947, 3009.5947, 3009.5947);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x83e72187e8fa4f823a65cff9714515a55a4eb268286e3c75c94a6ae050c42d14', '0xd28933c4309308ce3d744d2581a84e2d8f116a46928e57dbcff1d230f5344eee', 2, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '2026-12-26 07:47:24+00', '{"protocol":1,"networkId":"0xd28933c4309308ce3d744d2581a84e2d8f116a46928e57dbcff1d230f5344eee","epoch":2,"previous":"0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7","start":1798271244,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07","peerId":"16Uiu2HAmHjYiMej4s4Ws828EfMjNwKJ3Z7rQSpQSuTqMjvM6fy9q"},{"address":"0x59B60A1793ecc2ABEB288A0acC224B87751b4820","peerId":"16Uiu2HAmGK9PfPZwXhUMcnDVRr4mGm1osufaLQLuCGBozj3wHKaH"},{"address":"0x79667E54C1FAFa142A90f71E80D92c9513Ef8893","peerId":"16Uiu2HAmQo9DCvuMF6MVQK5LDf3CYjFC5oasEEXA6PPDxomXFJMG"},{"address":"0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4","peerId":"16Uiu2HAmHsharG5cGuDwVBUML7aafbzCpFu4cu4tJ6CuopCi6GiA"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0xd28933c4309308ce3d744d2581a84e2d8f116a46928e57dbcff1d230f5344eee', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-25 07:46:24+00', '{"protocol":1,"networkId":"0xd28933c4309308ce3d744d2581a84e2d8f116a46928e57dbcff1d230f5344eee","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798184784,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07","peerId":"16Uiu2HAmHjYiMej4s4Ws828EfMjNwKJ3Z7rQSpQSuTqMjvM6fy9q"},{"address":"0x59B60A1793ecc2ABEB288A0acC224B87751b4820","peerId":"16Uiu2HAmGK9PfPZwXhUMcnDVRr4mGm1osufaLQLuCGBozj3wHKaH"},{"address":"0x79667E54C1FAFa142A90f71E80D92c9513Ef8893","peerId":"16Uiu2HAmQo9DCvuMF6MVQK5LDf3CYjFC5oasEEXA6PPDxomXFJMG"},{"address":"0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4","peerId":"16Uiu2HAmHsharG5cGuDwVBUML7aafbzCpFu4cu4tJ6CuopCi6GiA"}]}', '[{"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0xee4fd63a8764bba5216dcc554944619f706f304826076e9b45284e603fc808eb24ae88f3fd2b0227ba4f250039819e3611a67af61242a89fb9a41d772fb9caf61b"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x599d73b7e7c8e990578d44f5c7a893a8512ed769c716cceecd8bcca0b36bc87854213b3a19f8e0daa0d1a03f3fb7eb2331b3a2738f041c22f45497fcd4d7bb3e1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x3db0b471c4d054984852274ef495920af8cdabf5c50b2d637e6c947c16ce8d8761f35c001635bb3a793643b4ac4f4ba5ad8d993e52ee250296a6d52c93e633691b"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798271217);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x08a462265cc6654813e94491ee6b8428f44f9025f59db3682e1f58239b9dcf27', '0xd28933c4309308ce3d744d2581a84e2d8f116a46928e57dbcff1d230f5344eee');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20812, 454, '\x92450536b4');
INSERT INTO public.packed_ids VALUES (20812, 716, '\x893ce736b4');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798184808, '2026-12-25 07:46:48.067+00', '2026-12-28 07:46:54.575+00', 5, '\x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '\x612d1c29816396b42cf377eed5ea83724a1c5c7dab6ab1e141f180c6013df4fd', '\x59b60a1793ecc2abeb288a0acc224b87751b4820', '\x00b4aa13a00fbb7fac706e3d2626617a1b0371b1499d9cee33815c8b7f154aae870fcb6663d3699e1a458e601605477f07686f2fd419f324d105d9e023448d76171b018d886e00a9b5f556de8682db3610e80cdfc4aeaf81de0c94b9365213d117e120471661ce0a073afe0fa0ec07c99fb32602922b8551b2e30b18a10d06d08233f41c02ef88c6cb8a59b008c4d485f4679e697679d442593d71b5cc73d4822477dc04ea0b14cb0857842b4c78fc663e2734fdfb0babc140925414dd85376c60eb1965fc1c03874327b949c2f61852c8382f1260c750eb7a79fc6b7f7e66e1e17c030a9b79a86001dc8493fde000ac3456fd60a915a471f5db51bd48c410b17c2c73d60cc52a1c', '\x0f0391ad730e01cb3a4b');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x20dc9fd8957ffbda8ed90a622a4dd258357d09dd9fd39bb4dcf8efaddefa221c', 59877.495, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0xe0179fb2d3d2cf2d26ba650a44ac7e2b02dd915f412143f59fb5564c4233c42f6c9b7cbc1856116597dfe03c07b005d180ea72a9dab3970763f318939f89b8d31b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x00c2e35f4228838dfb837b64d92ef8d44dabef5b3a819d144ccc35b41de962cd5b8f60f3538de5943f0869ed87092b4b0c30a753eeac884dfac9e2dd79feb5a71c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x4c1e6bfef19e907b5df2ab5bc77f4a240dfa617efbc9d5b9e42f00a7ccb39271511e766b6537cb0c0f9684be05f1e750f99d25ef758106bf2c04cc75b36f42161c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0xaf07dba503f4b09d952917e4f9ef7c90b26ab2d5ecda407740d3a65108f832f43847b807c69ec4fcc065278a1b1af3c0c3101b84aa4618b3a5dbac7d7481c8271b"}]', '2026-12-26 07:47:07.583+00', '2026-12-28 07:47:14.089189+00', 'BTC-USD', 1798184814, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0xe9cd787f5384988e4bc48b38fc141bb08e90ec478c8ed61b9889b3077ea780cf', '{0x0f2f7f4e7f7b6c438871276287d4b89d7fc1bc2a9524df7b41c5856cbadc6b20}', '[{"price": "59877.495", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "59877.495", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "59877.495", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "59877.495", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07');
INSERT INTO public.prices VALUES ('0x733a14d9f041b38e18aa4a78926ed5ad20cf4873f1486b3536c27b5e5a31671d', 3009.2673, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0xe0179fb2d3d2cf2d26ba650a44ac7e2b02dd915f412143f59fb5564c4233c42f6c9b7cbc1856116597dfe03c07b005d180ea72a9dab3970763f318939f89b8d31b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x00c2e35f4228838dfb837b64d92ef8d44dabef5b3a819d144ccc35b41de962cd5b8f60f3538de5943f0869ed87092b4b0c30a753eeac884dfac9e2dd79feb5a71c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x4c1e6bfef19e907b5df2ab5bc77f4a240dfa617efbc9d5b9e42f00a7ccb39271511e766b6537cb0c0f9684be05f1e750f99d25ef758106bf2c04cc75b36f42161c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0xaf07dba503f4b09d952917e4f9ef7c90b26ab2d5ecda407740d3a65108f832f43847b807c69ec4fcc065278a1b1af3c0c3101b84aa4618b3a5dbac7d7481c8271b"}]', '2026-12-26 07:47:07.583+00', '2026-12-28 07:47:14.089189+00', 'ETH-USD', 1798184814, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0xe9cd787f5384988e4bc48b38fc141bb08e90ec478c8ed61b9889b3077ea780cf', '{0xe60b1301230e0b0c1830b7a6513cee7b4820e92d023bec918f0699bf01a643cf}', '[{"price": "3009.2673", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "3009.2673", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "3009.2673", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "3009.2673", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07');
INSERT INTO public.prices VALUES ('0x7f692b6d9a5a0d7cab0f37c8adea5372a7cdfc53591e7825212082eb23de4f84', 2994.8598, '0x59B60A1793ecc2ABEB288A0acC224B87751b4820', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x31b5cb8bc61eaa341563733bf08e3b5b579de422ef434cbd362fa91f37bd13dd51ed4a67b0d79fa41a2b410873c703109f33658e3ad2f6b043192a0ec951af5c1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0xd539e4ef01c41396b43a653a98b328b96cccaaf40b3e7c40bfd1af9f0fef91383bbf059c56c61ee7a57f1cda44ce6057d15b67217e6df537ea47da55ebc395cb1b"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x608a0e34065da8caa0781c8acf4882f515244e4dcd7bff0a641b60a564c8b4335ef532ffea92c56e6563fa1fab54d7fae3dc41fec1b2777ba326738f4f334ebe1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x8cbb29c0de0ee7b9445a21efa2c6c98b62ef11189e45a36e5f3f51c11f7b7a3a6f8e5bb26c8cacbeb6c31bc6abe3fd0e9aea2008e76056e142f91d86c9c696461b"}]', '2026-12-26 07:47:08.008+00', '2026-12-28 07:47:14.514309+00', 'ETH-USD', 1798271226, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0x04f4e7feda4d8fa64ee71a8ea4dc6dd972f883c19b3a0b24ee9c7763b9e93e94', '{0x21ce7fd3990f93f35b9e30465aac0cc153da26568daf0620b33980b5785458ec}', '[{"price": "2994.8598", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "2994.8598", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "2994.8598", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "2994.8598", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x59B60A1793ecc2ABEB288A0acC224B87751b4820');
INSERT INTO public.prices VALUES ('0x981abd3ae6c983a96ead0c858d418c144a901f074fc7d77b758195d5cb4e7274', 59807.304, '0x59B60A1793ecc2ABEB288A0acC224B87751b4820', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x31b5cb8bc61eaa341563733bf08e3b5b579de422ef434cbd362fa91f37bd13dd51ed4a67b0d79fa41a2b410873c703109f33658e3ad2f6b043192a0ec951af5c1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0xd539e4ef01c41396b43a653a98b328b96cccaaf40b3e7c40bfd1af9f0fef91383bbf059c56c61ee7a57f1cda44ce6057d15b67217e6df537ea47da55ebc395cb1b"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x608a0e34065da8caa0781c8acf4882f515244e4dcd7bff0a641b60a564c8b4335ef532ffea92c56e6563fa1fab54d7fae3dc41fec1b2777ba326738f4f334ebe1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x8cbb29c0de0ee7b9445a21efa2c6c98b62ef11189e45a36e5f3f51c11f7b7a3a6f8e5bb26c8cacbeb6c31bc6abe3fd0e9aea2008e76056e142f91d86c9c696461b"}]', '2026-12-26 07:47:08.008+00', '2026-12-28 07:47:14.514309+00', 'BTC-USD', 1798271226, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0x04f4e7feda4d8fa64ee71a8ea4dc6dd972f883c19b3a0b24ee9c7763b9e93e94', '{0xfcbcd0c8b7d24a9b1947acaa81b668ede37c82edb1d80fa860792811c06c5e4a}', '[{"price": "59807.304", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "59807.304", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "59807.304", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "59807.304", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x59B60A1793ecc2ABEB288A0acC224B87751b4820');
INSERT INTO public.prices VALUES ('0x4e16fcb9cce928f89d422859c626a95a712f25d579a712a726459f1f46dc5ff0', 2994.988, '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x962a16323f9de2925d46c17039ea0e040622c10fd46fba06aff43b48be292f4a29823acde3b582b3decddbb512bab1c4bcbd00918a3fc89787e6b945ffd5ff781b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x5f6b1cfd2f99cc9ec49b547eca99357160d9a5e5c959091ca43be99206d3e7604278972b9b5004e57212ebc92041f232fbae97874f95bac73d1c81fdfb689d661c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0xb17ae00a759a39fe762e25a5c7cec7a0451c3872b7d8e5a1cc0ee484d463cfac1d7b25f25a4ec6bf37a52d0cdff1c69e9f24edbb60df5689616188545b70287b1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x8c400519d7570f44c425c963222a2b1543da77bbaf0aa5249b286cd6e045c3af6ef0148941c7b2e58ab326ca0252fba3a78d458f65e592462b916dbe23b5690b1c"}]', '2026-12-26 07:47:12.087+00', '2026-12-28 07:47:18.592605+00', 'ETH-USD', 1798271232, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0x38595794a9c50b8cab1cb7fb3ca58c4e75c9460968ae0e7572bb972cb66c17ed', '{0x95eccf5b8783cab6a1814165bd3b24632ced0b7efe96a3c50e69a99eef802379}', '[{"price": "2994.988", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "2994.988", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "2994.988", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "2994.988", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4');
INSERT INTO public.prices VALUES ('0xca370b548db0e77f7ebc497c2da0795ae98d53e56f55cc5d1e8a3df267d586b7', 59804.195, '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x962a16323f9de2925d46c17039ea0e040622c10fd46fba06aff43b48be292f4a29823acde3b582b3decddbb512bab1c4bcbd00918a3fc89787e6b945ffd5ff781b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x5f6b1cfd2f99cc9ec49b547eca99357160d9a5e5c959091ca43be99206d3e7604278972b9b5004e57212ebc92041f232fbae97874f95bac73d1c81fdfb689d661c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0xb17ae00a759a39fe762e25a5c7cec7a0451c3872b7d8e5a1cc0ee484d463cfac1d7b25f25a4ec6bf37a52d0cdff1c69e9f24edbb60df5689616188545b70287b1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x8c400519d7570f44c425c963222a2b1543da77bbaf0aa5249b286cd6e045c3af6ef0148941c7b2e58ab326ca0252fba3a78d458f65e592462b916dbe23b5690b1c"}]', '2026-12-26 07:47:12.087+00', '2026-12-28 07:47:18.592605+00', 'BTC-USD', 1798271232, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0x38595794a9c50b8cab1cb7fb3ca58c4e75c9460968ae0e7572bb972cb66c17ed', '{0x4fa4658bf9a75013344b2c48587e4c7f14384c1b9faf0045f0e8bae6644be304}', '[{"price": "59804.195", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "59804.195", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "59804.195", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "59804.195", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4');
INSERT INTO public.prices VALUES ('0x197056f4e99ff76d5f625fa8ef39158981f4990fa9b000d61ab019ef196b3384', 59818.072, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x2a75755fc3937b42a41527426d5c5b0be367253bb47ac46ef839b671b7d20ab730741baa972601d70aa91649ef2e300acef24efd9638368c1b2ffdc1c5bfb5ef1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x8b735d6f788d5d1d512f81cbcbe0329986b57a250eae3616571e198436b4a0320bf9956ca04135e8de392fd2cab8c5c37937938b13dfe9c88c13268ca4eda4e81c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0xeaca008cd95d016fedd47bd204f2b30315d93c16d0639f7ee8862bee676c563017f3b165145c3f556228005769f171a770988c5fa518e9acc51631b059a82ac51c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x002318a902de0d71ba04a1622fabd98e502cd48a7e144ff7c0ae40a61536474f3861d0822b6e6771ef47239b8ca66adb3ec7820580c1e4ffa754d943d0d8712f1b"}]', '2026-12-26 07:47:18.088+00', '2026-12-28 07:47:24.599359+00', 'BTC-USD', 1798271238, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0xdac9edf385f049d40547780853c54d02a1079b8761a2d018de9d1dd26d1bf0e8', '{0x8adda2b0fd1c4c17a582d8e34e797a147eb4422bc3933651e7ff8399aa971143}', '[{"price": "59818.072", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "59818.072", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "59818.072", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "59818.072", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4');
INSERT INTO public.prices VALUES ('0xe2a70d52fc8c580200107adf60f1e443f75e55775063d1fe80c36024039567a2', 2995.1508, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0x2a75755fc3937b42a41527426d5c5b0be367253bb47ac46ef839b671b7d20ab730741baa972601d70aa91649ef2e300acef24efd9638368c1b2ffdc1c5bfb5ef1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0x8b735d6f788d5d1d512f81cbcbe0329986b57a250eae3616571e198436b4a0320bf9956ca04135e8de392fd2cab8c5c37937938b13dfe9c88c13268ca4eda4e81c"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0xeaca008cd95d016fedd47bd204f2b30315d93c16d0639f7ee8862bee676c563017f3b165145c3f556228005769f171a770988c5fa518e9acc51631b059a82ac51c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0x002318a902de0d71ba04a1622fabd98e502cd48a7e144ff7c0ae40a61536474f3861d0822b6e6771ef47239b8ca66adb3ec7820580c1e4ffa754d943d0d8712f1b"}]', '2026-12-26 07:47:18.088+00', '2026-12-28 07:47:24.599359+00', 'ETH-USD', 1798271238, '0x6e5e161bfe96f5e410a38c116eb841d54aeb954aacf5f9fa0f666215efb097b7', '0xdac9edf385f049d40547780853c54d02a1079b8761a2d018de9d1dd26d1bf0e8', '{0xc7f0d6df4d3ddaca368224707837b58a902d90f12d69992fb9768fbe24e06940}', '[{"price": "2995.1508", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "2995.1508", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "2995.1508", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "2995.1508", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4');
INSERT INTO public.prices VALUES ('0x39e862a0e69e8463a4a6ab91f77a24d1c595d7d2a199850c0fef8d3c12faf4c7', 59828.992, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0xe7fab66ef9e2fb2a285ecba72823c2cce101effedadf794f2289aec41eced7c61ce185e88104314899d124d137f9911221ed0c26c6fa9c27ed6a3b5bd0c2ed7d1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0xd05a38a9b7334ea309d9dc9225062b71646478ceea9835375715e6d2397509cf70e83d73deb957f18194d35f77e834ce3a6f5b1a594ea11e5f31ecdf257f66971b"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x6eb435ae1154167e5de57b4b1be44b36aecafb8165a7797f0fb58fe4684d3277680048e50d5ac7fb9e8de912bf08ff91a112008827e905ef72d66382dae2595c1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0xa323fb5f6446adef5eab6f7cf8739a34af40e718bc05d1a158bbb7821ba2d8167f9969e77cd586a8164b94622774d685c1736c49095cbe210b3479ec23d5ba4f1b"}]', '2026-12-26 07:47:24.092+00', '2026-12-28 07:47:30.597019+00', 'BTC-USD', 1798271244, '0x83e72187e8fa4f823a65cff9714515a55a4eb268286e3c75c94a6ae050c42d14', '0xef7c949ee6bd0be2cdd0c4ce7f0b4267f6bc3fcf6181818e323339d52886903c', '{0xb0aa19dfc5cd31b4b872c1ba7a117bd7ec4c07dd461f1c3a44a9f3860965f876}', '[{"price": "59828.992", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "59828.992", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "59828.992", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "59828.992", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x79667E54C1FAFa142A90f71E80D92c9513Ef8893');
INSERT INTO public.prices VALUES ('0xe50f3f24701c787cd1db73bdcb708cafe0c808e70f8526031f8a8c5ad38388c5', 2995.6132, '0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07', '[{"signer": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07", "signature": "0xe7fab66ef9e2fb2a285ecba72823c2cce101effedadf794f2289aec41eced7c61ce185e88104314899d124d137f9911221ed0c26c6fa9c27ed6a3b5bd0c2ed7d1b"}, {"signer": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820", "signature": "0xd05a38a9b7334ea309d9dc9225062b71646478ceea9835375715e6d2397509cf70e83d73deb957f18194d35f77e834ce3a6f5b1a594ea11e5f31ecdf257f66971b"}, {"signer": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893", "signature": "0x6eb435ae1154167e5de57b4b1be44b36aecafb8165a7797f0fb58fe4684d3277680048e50d5ac7fb9e8de912bf08ff91a112008827e905ef72d66382dae2595c1c"}, {"signer": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4", "signature": "0xa323fb5f6446adef5eab6f7cf8739a34af40e718bc05d1a158bbb7821ba2d8167f9969e77cd586a8164b94622774d685c1736c49095cbe210b3479ec23d5ba4f1b"}]', '2026-12-26 07:47:24.092+00', '2026-12-28 07:47:30.597019+00', 'ETH-USD', 1798271244, '0x83e72187e8fa4f823a65cff9714515a55a4eb268286e3c75c94a6ae050c42d14', '0xef7c949ee6bd0be2cdd0c4ce7f0b4267f6bc3fcf6181818e323339d52886903c', '{0x1d633147c07b691aa01127b2b2ca7cce595d82fa0c970023c32d91a927651595}', '[{"price": "2995.6132", "member": "0x0E01fC4EE95a0B0ea082adEdaF518c5f463F3a07"}, {"price": "2995.6132", "member": "0x59B60A1793ecc2ABEB288A0acC224B87751b4820"}, {"price": "2995.6132", "member": "0x79667E54C1FAFa142A90f71E80D92c9513Ef8893"}, {"price": "2995.6132", "member": "0x89F2b7069D0F1c4b6fEdB321e97DCA2c85A7e0b4"}]', '0x79667E54C1FAFa142A90f71E80D92c9513Ef8893');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798184700);
INSERT INTO public.stale_candles VALUES (1798271100);
INSERT INTO public.stale_candles VALUES (1798271100);
INSERT INTO public.stale_candles VALUES (1798271100);
INSERT INTO public.stale_candles VALUES (1798271100);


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


