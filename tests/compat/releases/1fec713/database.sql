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

INSERT INTO public.candles VALUES (1798471800, 900, 1, 'BTC-USD', 60958.068, 60958.068, 60958.068, 60958.068);
INSERT INTO public.candles VALUES (1798471800, 900, 1, 'ETH-USD', 2988.2053, 2988.2053, 2988.2053, 2988.2053);
INSERT INTO public.candles VALUES (1798416000, 86400, 1, 'BTC-USD', 60958.068, 60958.068, 60958.068, 60958.068);
INSERT INTO public.candles VALUES (1798416000, 86400, 1, 'ETH-USD', 2988.2053, 2988.2053, 2988.2053, 2988.2053);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0xf1781bcf7080390e48dd8c64c3015346e465d8ebd8ec235bbdff94377d0aff16', '0x68cfec02e2956ae0a3b888361b275eeb09d017c057852de7c8def8cea66e2c9a', 2, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '2026-12-29 15:33:48+00', '{"protocol":1,"networkId":"0x68cfec02e2956ae0a3b888361b275eeb09d017c057852de7c8def8cea66e2c9a","epoch":2,"previous":"0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26","start":1798558428,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x3B2db852e3fb82997126c6E9B64DBAF4906338e7","peerId":"16Uiu2HAkuT6BTiKRkKWaCyetai1fK3Hehcc2Q8DbLCkxrX5D35Cg"},{"address":"0x867A34b23b32D6ee411132dEa8d74b1C3a329195","peerId":"16Uiu2HAmHzpieDQ4kHY4cVgdwTkEHTvXA4SQ2Yh4cfGGTgSgL6SY"},{"address":"0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4","peerId":"16Uiu2HAmQR4Es7TcAmeY5NLc9mPaoLXt9ZqQFj4JCban22JPgUBR"},{"address":"0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a","peerId":"16Uiu2HAmKBs21ZArXWd93CazSn4gdLNjUqkjfEo4RQy2h1ZPeKUW"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0x68cfec02e2956ae0a3b888361b275eeb09d017c057852de7c8def8cea66e2c9a', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-28 15:32:48+00', '{"protocol":1,"networkId":"0x68cfec02e2956ae0a3b888361b275eeb09d017c057852de7c8def8cea66e2c9a","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798471968,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x3B2db852e3fb82997126c6E9B64DBAF4906338e7","peerId":"16Uiu2HAkuT6BTiKRkKWaCyetai1fK3Hehcc2Q8DbLCkxrX5D35Cg"},{"address":"0x867A34b23b32D6ee411132dEa8d74b1C3a329195","peerId":"16Uiu2HAmHzpieDQ4kHY4cVgdwTkEHTvXA4SQ2Yh4cfGGTgSgL6SY"},{"address":"0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4","peerId":"16Uiu2HAmQR4Es7TcAmeY5NLc9mPaoLXt9ZqQFj4JCban22JPgUBR"},{"address":"0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a","peerId":"16Uiu2HAmKBs21ZArXWd93CazSn4gdLNjUqkjfEo4RQy2h1ZPeKUW"}]}', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0xe2100384a3a26bfe2dd1580e7d6310dbe0b6f05f208808dbc90ffcde7b80e8a905fc3d10f01f5ec6e9a2358146675ba258476a3e36560eaf20e846f3b7f823261c"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x804ba9ab52beb9ca4fcb4a5b390f16d59537c9716917446a7d85bf132c55fa8f7555a161ec1f16f3cbbe3e4d94b327c7a940cad2a5917a8f2919a89dc8a33a7b1c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0xf1a8555acb7c5d217c7e7adf5cbf79cc20391bf11fd4a0c883bf401aea32ca02097d35713f6e948c3461cb582802ff4bdb778dd59bcf001f7f8b1570651d2d1a1c"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798558400);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x30851fcfb90a71a02159a2692e28113bc4f204b92f0385a52d968e8fb909f05b', '0x68cfec02e2956ae0a3b888361b275eeb09d017c057852de7c8def8cea66e2c9a');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20815, 157, '\x5871ce6d5c');
INSERT INTO public.packed_ids VALUES (20815, 482, '\x6a00616d5c');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798471992, '2026-12-28 15:33:12.058+00', '2026-12-31 15:33:18.626+00', 5, '\x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '\xe9f6e83f5f3cae24c3ef3a54dc93179871d698499c393402c622b8f715ca7013', '\x867a34b23b32d6ee411132dea8d74b1c3a329195', '\x00d78efe642c4460850d633524484ded2bfd29ae5501c69972920ae66b3a14a5c0552c19ef46cea0b84a9c1446d50356206a35942cedd0ebfc02bb097e064b92141b0133d59286d0610cb059d61646c4575ee76c621e44ead3244107ec3a4ab298973e29fa57f75fef4c68ad211742cd42a65d70d6429b6c84276ed3fe085c84dbb2311c026427d13bafb405d6033135af1e998967ae61e15f60f79cc4a4f3ad49fe46e0b2321d4654b5ea7f5ebaba63a179b27e69e1c8dc515e9d7cb27476887a4250348f1b03bea531841c9d755bc1b3ca9a6f83301066af924303f91d76e4afe93de2939ca438f88dc4a195f5a26fab07ac634537b6b6595fdb5f784a606c241276bcada79c1c', '\x0f03a225740e01c7f6c5');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x54fa58ccad774ad792c2981c06684f7fda5fd5be4275fff2132c0ef02af27aa3', 2987.9736, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0xe8373b29dbf0ec08a291ccabeb01de64adc0f785e94fbfd3dba9e0d3a5c4d5cb3971391c25735a251937eebf5b6fa7873d628e4700de752b2a29414acd0803f11b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x91718a9d50bd224d304ccd65afba70c8a65c0ed7671ba6c7f6834444957549d2787a2d83933cbe74b0148424e6d4ff53dfa0f50748d0484537c33196b4929b181b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x6924f7e501640f65ccda042443444612cfff1c4c5093c66b28e905a185bcd29c458a3bfd42a3a9a2af4db51e941ac2c28918352a1141c12b6b3f63f4565ad2401c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x3a62a1e6b6524a6587615cdc2ee90a2f4b94bb7ee2f324aefe7d573ee73f4d2979619ee1e2a79903e985138d600de32ae99a8a67ef9dd1f4ac70ebf0567ff9d31c"}]', '2026-12-29 15:33:34.617+00', '2026-12-31 15:33:41.123525+00', 'ETH-USD', 1798471998, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0xbd7d7d1e6f462dae2484a0dfc720a11d2ebfad172f11002674cfa6409b504c33', '{0x48eb02e018dabe845e7be7cabed70be0e2a5773511140ac3843b106f0c7c6159}', '[{"price": "2987.9736", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "2987.9736", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "2987.9736", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "2987.9736", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7');
INSERT INTO public.prices VALUES ('0xfaf0ee7e49663a26c7a1f1133f92d4dc20fc974d3faadf065ccb4feefdb80df6', 60937.859, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0xe8373b29dbf0ec08a291ccabeb01de64adc0f785e94fbfd3dba9e0d3a5c4d5cb3971391c25735a251937eebf5b6fa7873d628e4700de752b2a29414acd0803f11b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x91718a9d50bd224d304ccd65afba70c8a65c0ed7671ba6c7f6834444957549d2787a2d83933cbe74b0148424e6d4ff53dfa0f50748d0484537c33196b4929b181b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x6924f7e501640f65ccda042443444612cfff1c4c5093c66b28e905a185bcd29c458a3bfd42a3a9a2af4db51e941ac2c28918352a1141c12b6b3f63f4565ad2401c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x3a62a1e6b6524a6587615cdc2ee90a2f4b94bb7ee2f324aefe7d573ee73f4d2979619ee1e2a79903e985138d600de32ae99a8a67ef9dd1f4ac70ebf0567ff9d31c"}]', '2026-12-29 15:33:34.617+00', '2026-12-31 15:33:41.123525+00', 'BTC-USD', 1798471998, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0xbd7d7d1e6f462dae2484a0dfc720a11d2ebfad172f11002674cfa6409b504c33', '{0xd10a9d348050fdb060fc7b55a3e907e531e116fcc19b548437a2d4ac4d0f71d9}', '[{"price": "60937.859", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "60937.859", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "60937.859", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "60937.859", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7');
INSERT INTO public.prices VALUES ('0xbbe0df82c68ab809261bd0e1acf4df670fdd553d2cc25e11db0f9d8026977e77', 2992.0359, '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x13d1f9ffd972f0c4a32fb807a3d9af443662e525ccc310a060729ee6d9450f2965544a00fc53a7e138729f9e9ed7a5d85373ec45348be7c165d09a1be74077a21b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x7d13ce7927be55a6d4136401bb0b48499501d32617905d762c03dbdbda9a581a2220de1f58ac3d3151c147a516e08a064feec856d8909358120d889358dbd9341b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x53e0edaa03a38039bb7488cfbca2dec904e0e146437e3105896bbf0cd49f30013d8d9e88447606c9b74e9f2452c79c5acd2793ca263796883f3836ce1b951d7c1c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x10dc7bd5572be77228b92dee9cedb6dd285a87723b5278b46dbea1746dd7dd3628b5352301808611501a37f4e108d74b71de55636a23f12eaa8d4d2db3804d8e1b"}]', '2026-12-29 15:33:36.357+00', '2026-12-31 15:33:42.869468+00', 'ETH-USD', 1798558416, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0x690720dffd8e598f6f4907717abe916ab45b493f5088bb89bae260ecf1735ff6', '{0xbfb956c27da91885b970c91b23a8a898b4fb74d5b36eb6968bdfe9d9d769ef43}', '[{"price": "2992.0359", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "2992.0359", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "2992.0359", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "2992.0359", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');
INSERT INTO public.prices VALUES ('0xe928ba8ea5f747ca4934e6f25b819552a75d466951bc5606988f43bd1f897959', 60078.082, '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x13d1f9ffd972f0c4a32fb807a3d9af443662e525ccc310a060729ee6d9450f2965544a00fc53a7e138729f9e9ed7a5d85373ec45348be7c165d09a1be74077a21b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x7d13ce7927be55a6d4136401bb0b48499501d32617905d762c03dbdbda9a581a2220de1f58ac3d3151c147a516e08a064feec856d8909358120d889358dbd9341b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x53e0edaa03a38039bb7488cfbca2dec904e0e146437e3105896bbf0cd49f30013d8d9e88447606c9b74e9f2452c79c5acd2793ca263796883f3836ce1b951d7c1c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x10dc7bd5572be77228b92dee9cedb6dd285a87723b5278b46dbea1746dd7dd3628b5352301808611501a37f4e108d74b71de55636a23f12eaa8d4d2db3804d8e1b"}]', '2026-12-29 15:33:36.357+00', '2026-12-31 15:33:42.869468+00', 'BTC-USD', 1798558416, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0x690720dffd8e598f6f4907717abe916ab45b493f5088bb89bae260ecf1735ff6', '{0x4d18c24888c4904f3b2a6c3e1f785667520f97a0dc715a2088c8da48338f9edf}', '[{"price": "60078.082", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "60078.082", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "60078.082", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "60078.082", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');
INSERT INTO public.prices VALUES ('0x36df9c01ac36e3ef21d7c9b1d3018ab8f34c2399873eb2e907161a0e2d77423f', 60076.906, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x5f215f0ca7d6cb8e426193c9889479725870147601b856eb6c2a4e28138e21af448be77a08fa7d7751ce0f7d05bfdc12f181ec49dfca27255eb82df9f8ace7871c"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x2a21d98eb36f40b88908dc4d996397c8b65dab8979b67c408244a6ce576a529e3f9778452e3c1f2d09616837b18c1f7ffecd386f5f830f4cd672f6a35ab6ae311b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x75413a961ac99a0b815d56690493aae1c6648a7272f76a8288f96c9f094c51d460747a844ef4a97f944e5f77e0b0753497b090fb3b1939e5e79bcf61ddc856521c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x6c3d7526734ff8a62c41730e54a228003f2ead507f9e8b1fa1717cd0ecd896c45e720517dab039dc4a3c8f1fd24b88506508a3fa8c46cc0ad73e2647236258971c"}]', '2026-12-29 15:33:42.084+00', '2026-12-31 15:33:48.594233+00', 'BTC-USD', 1798558422, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0x1a56101a596bc3ba1d4b7f0565017afc5791129eefb78f1333adc80298ff6e14', '{0x8805e420f3480442b3903b00fd3c05213d894148bb1c27667531d8f5259bc05f}', '[{"price": "60076.906", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "60076.906", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "60076.906", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "60076.906", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a');
INSERT INTO public.prices VALUES ('0x8cfca218b9ff80aac9a5b5861d14f935c234fcd410a6d2a009d2da605d99477e', 2991.7075, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x5f215f0ca7d6cb8e426193c9889479725870147601b856eb6c2a4e28138e21af448be77a08fa7d7751ce0f7d05bfdc12f181ec49dfca27255eb82df9f8ace7871c"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x2a21d98eb36f40b88908dc4d996397c8b65dab8979b67c408244a6ce576a529e3f9778452e3c1f2d09616837b18c1f7ffecd386f5f830f4cd672f6a35ab6ae311b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x75413a961ac99a0b815d56690493aae1c6648a7272f76a8288f96c9f094c51d460747a844ef4a97f944e5f77e0b0753497b090fb3b1939e5e79bcf61ddc856521c"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0x6c3d7526734ff8a62c41730e54a228003f2ead507f9e8b1fa1717cd0ecd896c45e720517dab039dc4a3c8f1fd24b88506508a3fa8c46cc0ad73e2647236258971c"}]', '2026-12-29 15:33:42.084+00', '2026-12-31 15:33:48.594233+00', 'ETH-USD', 1798558422, '0x711387a4976e24d92981eca70b60c2e6c09ff98e1da4ca5ca94c457547b48a26', '0x1a56101a596bc3ba1d4b7f0565017afc5791129eefb78f1333adc80298ff6e14', '{0x5b980dd5952297b2ab6d268b316a063d417a8c4d934415cd4586db56791cedcd}', '[{"price": "2991.7075", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "2991.7075", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "2991.7075", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "2991.7075", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a');
INSERT INTO public.prices VALUES ('0x4485321d82e431d3b43e172919a053d296b420759f87e9aea04fdeb327a58ec8', 60087.754, '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x2fafdfcbe283e0c7c6317fe2c7d54ffbf08457813c7d206bba51e6af550b4e6a74c250e64ba226afdeb0bbe59bebed50c1eaee1016802e1e57d613de74ae41621b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x2ac0fe8451a58e165db57efbeceff0686fc2bca8def282fdac9584dc92c1f90977f51185e673f1dd7088485ab28d64c699739d267997449d927bb1e0f56807d71c"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x4e3f6c044b3efba6f44f335912f309c0a53c4ff8641261044310a585e3b6a30b2dcfa815d4a9193d8177a29ed418c76f5a18e87bafa2384729b048e46113b2181b"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0xa949a56c5f9891d000849b76c6fbff5e7499e23ddfac78f6c2ccabc13a725eff311b5c4c070a75b5452d473e9a54afc1dceb4b3ad2bd3f28e364c1bd9156630c1b"}]', '2026-12-29 15:33:48.079+00', '2026-12-31 15:33:54.583894+00', 'BTC-USD', 1798558428, '0xf1781bcf7080390e48dd8c64c3015346e465d8ebd8ec235bbdff94377d0aff16', '0xc4fb2471452a1b7be448e4599b279bf2d15f6d9f3eba1a06c73a1eed5a4703a1', '{0xd97532b2d53b9efc19c33c19f8eaf6fa5b4c21859c8c53352cfce4f9e9e981ea}', '[{"price": "60087.754", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "60087.754", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "60087.754", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "60087.754", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');
INSERT INTO public.prices VALUES ('0x8c6aa850891116da1883575104c06a34c376907b2f346e08e0f50be53fe63a9e', 2991.6466, '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0x2fafdfcbe283e0c7c6317fe2c7d54ffbf08457813c7d206bba51e6af550b4e6a74c250e64ba226afdeb0bbe59bebed50c1eaee1016802e1e57d613de74ae41621b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x2ac0fe8451a58e165db57efbeceff0686fc2bca8def282fdac9584dc92c1f90977f51185e673f1dd7088485ab28d64c699739d267997449d927bb1e0f56807d71c"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x4e3f6c044b3efba6f44f335912f309c0a53c4ff8641261044310a585e3b6a30b2dcfa815d4a9193d8177a29ed418c76f5a18e87bafa2384729b048e46113b2181b"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0xa949a56c5f9891d000849b76c6fbff5e7499e23ddfac78f6c2ccabc13a725eff311b5c4c070a75b5452d473e9a54afc1dceb4b3ad2bd3f28e364c1bd9156630c1b"}]', '2026-12-29 15:33:48.079+00', '2026-12-31 15:33:54.583894+00', 'ETH-USD', 1798558428, '0xf1781bcf7080390e48dd8c64c3015346e465d8ebd8ec235bbdff94377d0aff16', '0xc4fb2471452a1b7be448e4599b279bf2d15f6d9f3eba1a06c73a1eed5a4703a1', '{0x6ceba6a3f78f4c8f0a2971df6d4644cf12bb7f701166818d72a9064380383f5e}', '[{"price": "2991.6466", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "2991.6466", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "2991.6466", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "2991.6466", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');
INSERT INTO public.prices VALUES ('0x161fa2b62dfe713c497b1c38aeb53048a12bf9ebd04fe956fe6c977f38a3621f', 60089.882, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0xbed49f4be2462d024b7cfbc72d3a412937d2c992ad40ad125d583906d49fda824e602a73e0f40c207427a89a9b7f58849ac17fc2254d647ac7d48fe8deda78101b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x06f8f0a0260f06e0990d3733bda5b0de2b283f903cf141919da41ddc728c79df773b63f533f0d9b010042939a4746eed884f5ede0298dc53d86a2fbbe9b433331b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x1105e6d09636b54ce80e26333a7c589587aa841ea3f80f4d368974b851f2ad86025193784ab8be47a85536eaa3ffae11e403ed894cf4a4d6d5423531746e5b631b"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0xf72e0e66fef9700afe0072a3fbc00b43282b142880518e517e0117b3063d131218e2e6b042b3e003ce5776d12d0811ad8102d41aa0644eaf9c34a8ae3a67d4311b"}]', '2026-12-29 15:33:51.081+00', '2026-12-31 15:33:57.35767+00', 'BTC-USD', 1798558431, '0xf1781bcf7080390e48dd8c64c3015346e465d8ebd8ec235bbdff94377d0aff16', '0x4a9a896f5dccb5403e0d48d00e095a7322665ed74642401eff1ea593e167055b', '{0xed20636cf5da1a39c72a84d55956aa20fdb249bb92e066a478b81d8b2240ddcc}', '[{"price": "60089.882", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "60089.882", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "60089.882", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "60089.882", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');
INSERT INTO public.prices VALUES ('0xfc06e7b969f7606c362f392056f2a6d08325eaac833fe3a89246050a29434a5e', 2991.0153, '0x3B2db852e3fb82997126c6E9B64DBAF4906338e7', '[{"signer": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7", "signature": "0xbed49f4be2462d024b7cfbc72d3a412937d2c992ad40ad125d583906d49fda824e602a73e0f40c207427a89a9b7f58849ac17fc2254d647ac7d48fe8deda78101b"}, {"signer": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195", "signature": "0x06f8f0a0260f06e0990d3733bda5b0de2b283f903cf141919da41ddc728c79df773b63f533f0d9b010042939a4746eed884f5ede0298dc53d86a2fbbe9b433331b"}, {"signer": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4", "signature": "0x1105e6d09636b54ce80e26333a7c589587aa841ea3f80f4d368974b851f2ad86025193784ab8be47a85536eaa3ffae11e403ed894cf4a4d6d5423531746e5b631b"}, {"signer": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a", "signature": "0xf72e0e66fef9700afe0072a3fbc00b43282b142880518e517e0117b3063d131218e2e6b042b3e003ce5776d12d0811ad8102d41aa0644eaf9c34a8ae3a67d4311b"}]', '2026-12-29 15:33:51.081+00', '2026-12-31 15:33:57.35767+00', 'ETH-USD', 1798558431, '0xf1781bcf7080390e48dd8c64c3015346e465d8ebd8ec235bbdff94377d0aff16', '0x4a9a896f5dccb5403e0d48d00e095a7322665ed74642401eff1ea593e167055b', '{0x69a7ca1332d706e7f1b121654c4ad1e2e7a4fffc1b2613639e70563c704c9e29}', '[{"price": "2991.0153", "member": "0x3B2db852e3fb82997126c6E9B64DBAF4906338e7"}, {"price": "2991.0153", "member": "0x867A34b23b32D6ee411132dEa8d74b1C3a329195"}, {"price": "2991.0153", "member": "0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4"}, {"price": "2991.0153", "member": "0xB0AF6aaA3872A58f4f233f58C8b1b28f00F1734a"}]', '0xa0C3F6cAF33cCED9a9C4D709c611729966B8f2A4');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798471800);
INSERT INTO public.stale_candles VALUES (1798558200);
INSERT INTO public.stale_candles VALUES (1798558200);
INSERT INTO public.stale_candles VALUES (1798558200);
INSERT INTO public.stale_candles VALUES (1798558200);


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


