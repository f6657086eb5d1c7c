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

INSERT INTO public.candles VALUES (1798901100, 900, 1, 'BTC-USD', 60179.626, 60179.626, 60179.626, 60179.626);
INSERT INTO public.candles VALUES (1798901100, 900, 1, 'ETH-USD', 2896.0356, 2896.0356, 2896.0356, 2896.0356);
INSERT INTO public.candles VALUES (1798848000, 86400, 1, 'BTC-USD', 60179.626, 60179.626, 60179.626, 60179.626);
INSERT INTO public.candles VALUES (1798848000, 86400, 1, 'ETH-USD', 2896.0356, 2896.0356, 2896.0356, 2896.0356);


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x8e7f0f22abc825194531c06a3c2b67fd4868f8dd1ecf56a52e4037afde7fa7c3', '0xab9b601957d24d73e4e94202f513adce43ade8103304d2521127415af47cb428', 2, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '2027-01-03 14:47:18+00', '{"protocol":1,"networkId":"0xab9b601957d24d73e4e94202f513adce43ade8103304d2521127415af47cb428","epoch":2,"previous":"0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8","start":1798987638,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x05694A55ACd89EF8E604Da8AA08E459C65BF3759","peerId":"16Uiu2HAmSktXbTffSKiyiv3fhDM93gNN7BqzmWcZx9M3JMXGF9cb"},{"address":"0x22dd1b253D17B2585Bb468fbFd66691901d86830","peerId":"16Uiu2HAm6bceekADuQTVBNmif5qxfiQJJFXGvczq7dbZK5MwoMez"},{"address":"0x86B3825661DB15653688a80557896EBe7c59ef69","peerId":"16Uiu2HAmM1kr4EcyjnJikh7dGiAttTuaMHSVepwV1xnFGXrEchPc"},{"address":"0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82","peerId":"16Uiu2HAmK7UYgERJNUoUzfFpYsPZUzwXLF7KQi98UjLQwtXbyfaR"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0xab9b601957d24d73e4e94202f513adce43ade8103304d2521127415af47cb428', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2027-01-02 14:46:12+00', '{"protocol":1,"networkId":"0xab9b601957d24d73e4e94202f513adce43ade8103304d2521127415af47cb428","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798901172,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x05694A55ACd89EF8E604Da8AA08E459C65BF3759","peerId":"16Uiu2HAmSktXbTffSKiyiv3fhDM93gNN7BqzmWcZx9M3JMXGF9cb"},{"address":"0x22dd1b253D17B2585Bb468fbFd66691901d86830","peerId":"16Uiu2HAm6bceekADuQTVBNmif5qxfiQJJFXGvczq7dbZK5MwoMez"},{"address":"0x86B3825661DB15653688a80557896EBe7c59ef69","peerId":"16Uiu2HAmM1kr4EcyjnJikh7dGiAttTuaMHSVepwV1xnFGXrEchPc"},{"address":"0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82","peerId":"16Uiu2HAmK7UYgERJNUoUzfFpYsPZUzwXLF7KQi98UjLQwtXbyfaR"}]}', '[{"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x0caa65b2d238b1537d1eb41e799b536d651fda68aa01dbea3ffb63acd7c98b732610e5049d7a077aa30a04040bcaed714b2c71d49fbaadecbf69a03019f96e221c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0xb474c9d152bb70374ae5076aaf9ba9e1d0a5d15a085071990102460b51544e2f5c6aee14d9b9bde30e2cf3cb6caaf1abe5522c2b0007da1801c657fba201fff21b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0xade4c0c1596415e5d76f9713f12b672529c3e050e20803ae3138619f19a4c6a86ddab95d22978d72af378c99ad285318ef3f70e28b28cf668b6f1e6f1a8005331c"}]');


--
-- Data for Name: maintenance; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.maintenance VALUES (true, 0, 0, 0, 1798987611);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x5086e6ef914fa9c7468f9d068a1b49ed19bbd2d43c86547fb6279f11c8e30b36', '0xab9b601957d24d73e4e94202f513adce43ade8103304d2521127415af47cb428');


--
-- Data for Name: packed_ids; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_ids VALUES (20820, 133, '\x34696067e9');
INSERT INTO public.packed_ids VALUES (20820, 989, '\x95c3a667e9');


--
-- Data for Name: packed_pairs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_pairs VALUES ('\x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', 0, 'BTC-USD');
INSERT INTO public.packed_pairs VALUES ('\x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', 1, 'ETH-USD');


--
-- Data for Name: packed_reports; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.packed_reports VALUES (1798901202, '2027-01-02 14:46:42.17+00', '2027-01-05 14:46:48.675+00', 5, '\x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '\xbac3806a8c6b676cea9512961dd6f8df1be9a5d232d1b2e99f6e3b66dbdfee3a', '\x05694a55acd89ef8e604da8aa08e459c65bf3759', '\x00241f1a0328dabb77207a221c3a48781809afa881d42a1c1c449f97e8d2fa575f6df84c22d0833bf0faf3e2dafb9ad2bb6792dc6609d0835bdfb55dc586db70c01c010c9723a36dcabce86e4ba062aa8076544eff5876dae900a1fce34301ddc8c60b7f4740ce7110deef3a93d57eeedcf951b7976e4f402ed599e464252688505fb21c02b87ade1f343442427ab6c1d59977613c3b08d80a2d29b37d3f15f69727a6046303a61279877c9bd16381c276e1cf4412bfc353ed021fe8fe85755fd09bfeff0d1b03e512306e33eeec0ac5ed2616c6d5d28a9fadf8132fb59e4c598fc63d56adb20d15fcf9735efbdd8377607a5abb1ae91f982d6879b4fa4a3bbdd1b02a4699fb571b', '\x0f039644aa0e01b9e664');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x9bb2cd870aab9458901ba177558f7ad3f9caea4b6736ae56810e5ca64d69e82d', 60200.697, '0x05694A55ACd89EF8E604Da8AA08E459C65BF3759', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x63ed5b9017db7b67f76fd52a528a992446295c2586f0b5a89dc711ac03e7f3f93eaf984cd3994d489c8e9fc6bf7aa8555243618dccdd9951f96350a0c2d68e451b"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0xa9761acf47c659f075cf87f30d646fc34f1ce7dce27e37a120bdc3c6d1e9a60f7c3fb67f394d0924a3cc1876fa1e6dd228b377a2db4d2954ab3ea0cceff249441c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0xa7534ac6e12ec125d1065f82a7d4330f24c260834b82cb0bb9050a635bf5339f2e26f49f6ca9729e73234e125cbc2e19e3573586ec6e7881277d9d434fcaba4d1b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x1bbfa68fbe3d26fb600d397216e3f34a26310b1a0ccbd693581aee7ff321f1a77df35c30e94d1c255081a365822d87797aee00285ef00a7a7a0f924e2353427e1b"}]', '2027-01-03 14:47:03.961+00', '2027-01-05 14:47:10.467009+00', 'BTC-USD', 1798901208, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0x11a4260b611ea5b18a5fd29273f1a1f56da835db8a7f9fc3bd79816987ee0040', '{0xcb218e27c37fbee8207070115e609001c641c4b467b94e0435d7c5b56e6685ae}', '[{"price": "60200.697", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "60200.697", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "60200.697", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "60200.697", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0xd3447f22b77821e2e0c6a561af423052a0d6fdd392c8c2e53bd6d058104e07ff', 2897.4674, '0x05694A55ACd89EF8E604Da8AA08E459C65BF3759', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x63ed5b9017db7b67f76fd52a528a992446295c2586f0b5a89dc711ac03e7f3f93eaf984cd3994d489c8e9fc6bf7aa8555243618dccdd9951f96350a0c2d68e451b"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0xa9761acf47c659f075cf87f30d646fc34f1ce7dce27e37a120bdc3c6d1e9a60f7c3fb67f394d0924a3cc1876fa1e6dd228b377a2db4d2954ab3ea0cceff249441c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0xa7534ac6e12ec125d1065f82a7d4330f24c260834b82cb0bb9050a635bf5339f2e26f49f6ca9729e73234e125cbc2e19e3573586ec6e7881277d9d434fcaba4d1b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x1bbfa68fbe3d26fb600d397216e3f34a26310b1a0ccbd693581aee7ff321f1a77df35c30e94d1c255081a365822d87797aee00285ef00a7a7a0f924e2353427e1b"}]', '2027-01-03 14:47:03.961+00', '2027-01-05 14:47:10.467009+00', 'ETH-USD', 1798901208, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0x11a4260b611ea5b18a5fd29273f1a1f56da835db8a7f9fc3bd79816987ee0040', '{0x82a42b97a32cf979963c1e62b9e5042bede35f0de0c4ca5ddcc1a07ca0843d77}', '[{"price": "2897.4674", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "2897.4674", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "2897.4674", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "2897.4674", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0x6f51cda0ec93a6391d2cd55e8d557d35d5b8ab7ed145e00614cc440f148d58ce', 60487.554, '0x22dd1b253D17B2585Bb468fbFd66691901d86830', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x1e29f8ba199d6a884f2677fd299b7863a36ff6be0a5dffc50f45f0cc68dd2a594e320101c7ddcb51413f2b948ac9730d9bce47cc87cec0ee3f1f947f6a31ebc21c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x451d5a143d97ac5dc6347a15c6ff2bc88393ebd150c62731fe9b6c2bf54e53390296a03ab95eb7dc3ec6ea5de285f969b46b39e0ad9d98d7f17eaf6a0910b40f1c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x5b450cae67b56fe0cab731451cc424715a15fc61002ae462f6facf9c5b05dc9672ed0c0a2fee6b742ec6581d4e8328296c4cea7db6d9341c3bfe46126f18036e1c"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x1be66917e60c421b41cc98a3c4083e37863e8dd6f8109c3f2160178e102ae049592806d16d1814b68ff14f48856e33470f4266a3b48fd03d01d9675719f8c7ea1b"}]', '2027-01-03 14:47:06.433+00', '2027-01-05 14:47:12.939792+00', 'BTC-USD', 1798987626, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0xeb1feb0e668f3e789c80882c05179c4b8daf4013c32a7ee5111f69abf35b7c9e', '{0xe13aa3278780113da239b3df6dac1a9afb9ee3916604a159e63aa2184f279805}', '[{"price": "60487.554", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "60487.554", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "60487.554", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "60487.554", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0x86B3825661DB15653688a80557896EBe7c59ef69');
INSERT INTO public.prices VALUES ('0xe9421c32fdf2ce9cd8f6d2089e37f0da1a9ae50a9be23f54293f18bc12c6cfa4', 2960.6762, '0x22dd1b253D17B2585Bb468fbFd66691901d86830', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x1e29f8ba199d6a884f2677fd299b7863a36ff6be0a5dffc50f45f0cc68dd2a594e320101c7ddcb51413f2b948ac9730d9bce47cc87cec0ee3f1f947f6a31ebc21c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x451d5a143d97ac5dc6347a15c6ff2bc88393ebd150c62731fe9b6c2bf54e53390296a03ab95eb7dc3ec6ea5de285f969b46b39e0ad9d98d7f17eaf6a0910b40f1c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x5b450cae67b56fe0cab731451cc424715a15fc61002ae462f6facf9c5b05dc9672ed0c0a2fee6b742ec6581d4e8328296c4cea7db6d9341c3bfe46126f18036e1c"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x1be66917e60c421b41cc98a3c4083e37863e8dd6f8109c3f2160178e102ae049592806d16d1814b68ff14f48856e33470f4266a3b48fd03d01d9675719f8c7ea1b"}]', '2027-01-03 14:47:06.433+00', '2027-01-05 14:47:12.939792+00', 'ETH-USD', 1798987626, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0xeb1feb0e668f3e789c80882c05179c4b8daf4013c32a7ee5111f69abf35b7c9e', '{0xfdc44ccb537e95301e3c536bf392cae4fd749500dc2faeeac25b92a4ec62e162}', '[{"price": "2960.6762", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "2960.6762", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "2960.6762", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "2960.6762", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0x86B3825661DB15653688a80557896EBe7c59ef69');
INSERT INTO public.prices VALUES ('0x796d263ccd18defd5bc2fbc1cbfca5bad28c09a0e141a9034609fa34e2db2c98', 2961.0798, '0x86B3825661DB15653688a80557896EBe7c59ef69', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x2eee0037cf0b508505dcf1f4c028122d30e0d0f9b35116a0cf0f5a9cdb8a47ad7c930b88caa687ce7feec34f47b23e4a865ccd9e8337cc1aa0255ffbc621094d1b"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x237894bc20763be9c781ed3669bd6a8d12e35c4898a6dfc7814bf333687f71067ecd60d192c40a819cbddd8c440b1bd117b7f56b924c56f155308de20b7edd581b"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x7eddf8ee9973e2f415d98ccc98db519a6e4f32f4128abed67b24d55c68db4b1b2b9abfe903f7dfe4f73de72f235db3695f18417fdff7fb7133bc96a2efc128321b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0xa4c28329ab54451b9f70f44513e4dffdcf626f7721fadfc27ad18f7aeda8ad8b71dec7694290b071f5c724df29c302b952d5bb46d638cb6520cfc1aedc2b2b821b"}]', '2027-01-03 14:47:12.069+00', '2027-01-05 14:47:18.577753+00', 'ETH-USD', 1798987632, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0xc17af23cebd7b1ca7294b0acf4917e86483bf37760b251981267697ff6d3e499', '{0x757eb0b20d79f50c754112988cf3c433fe093aad833f1709f9d10bc17d46c095}', '[{"price": "2961.0798", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "2961.0798", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "2961.0798", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "2961.0798", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0xe5dd580d4edfce1680e92a04890bd34ce6bea998a839a19d065e1b05aa3788b6', 60496.907, '0x86B3825661DB15653688a80557896EBe7c59ef69', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x2eee0037cf0b508505dcf1f4c028122d30e0d0f9b35116a0cf0f5a9cdb8a47ad7c930b88caa687ce7feec34f47b23e4a865ccd9e8337cc1aa0255ffbc621094d1b"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x237894bc20763be9c781ed3669bd6a8d12e35c4898a6dfc7814bf333687f71067ecd60d192c40a819cbddd8c440b1bd117b7f56b924c56f155308de20b7edd581b"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x7eddf8ee9973e2f415d98ccc98db519a6e4f32f4128abed67b24d55c68db4b1b2b9abfe903f7dfe4f73de72f235db3695f18417fdff7fb7133bc96a2efc128321b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0xa4c28329ab54451b9f70f44513e4dffdcf626f7721fadfc27ad18f7aeda8ad8b71dec7694290b071f5c724df29c302b952d5bb46d638cb6520cfc1aedc2b2b821b"}]', '2027-01-03 14:47:12.069+00', '2027-01-05 14:47:18.577753+00', 'BTC-USD', 1798987632, '0x9939d0cde2468529c0ca5a7b645c49d26cf6756435d7b726dda8ea28b1bf87c8', '0xc17af23cebd7b1ca7294b0acf4917e86483bf37760b251981267697ff6d3e499', '{0x3cb98a65d356ae7e5c8735983e82d3a585375e7b701065d896cbbba2574dbabd}', '[{"price": "60496.907", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "60496.907", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "60496.907", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "60496.907", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0xd09fc86038199b2f021c3128143dff49a9ba0dc27969ffb9ddb84e4e1b0b3da3', 60502.916, '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x5f025e3a65386aeca44ca6970f47695bc3e397ee787770dec85ebc74f0fb988258ee95add7da4a683bc634ae0721f14b6af522c0bf641debe951e816274e39db1c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x571f9d5c3b55344c8a8175ea6654d03f564d9bbcb2e1a3fe3f55a2bda06b4b0612554e4d0793ebf3aa6c6101e88346360f1a16531f05f77d441214081a1dafbe1c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x6ba53b783a3bcd6d6b0c5f0c4d72faeceb2feaf0464b2b5eee8c497117dfecdd515235de45b89b2a35a97c6cdea341d0a4255d28b376e7a536d93351ba742bc81b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x28280182761d1a0d89fb0adb220bfa6e45566ae872bf4b0bf52e240c46dc05c41ec9fa14e7128b41da1e4132387f596ebb28dbc8d87aeb401100b6e066b371c61b"}]', '2027-01-03 14:47:18.168+00', '2027-01-05 14:47:24.6761+00', 'BTC-USD', 1798987638, '0x8e7f0f22abc825194531c06a3c2b67fd4868f8dd1ecf56a52e4037afde7fa7c3', '0xd5b9475b4e4d20b12dfce7c1b01a2f10094de80809268a1036e7a985a9bb70a4', '{0x30d88b477d8241a0d8ebf85a269257b604f5014cab481b06c24a136d66b697e3}', '[{"price": "60502.916", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "60502.916", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "60502.916", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "60502.916", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0xe34e869851a146bc4673819295c9cbf712d65b6d7eac290de82b06e5558e2ae4', 2961.4969, '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x5f025e3a65386aeca44ca6970f47695bc3e397ee787770dec85ebc74f0fb988258ee95add7da4a683bc634ae0721f14b6af522c0bf641debe951e816274e39db1c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x571f9d5c3b55344c8a8175ea6654d03f564d9bbcb2e1a3fe3f55a2bda06b4b0612554e4d0793ebf3aa6c6101e88346360f1a16531f05f77d441214081a1dafbe1c"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0x6ba53b783a3bcd6d6b0c5f0c4d72faeceb2feaf0464b2b5eee8c497117dfecdd515235de45b89b2a35a97c6cdea341d0a4255d28b376e7a536d93351ba742bc81b"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x28280182761d1a0d89fb0adb220bfa6e45566ae872bf4b0bf52e240c46dc05c41ec9fa14e7128b41da1e4132387f596ebb28dbc8d87aeb401100b6e066b371c61b"}]', '2027-01-03 14:47:18.168+00', '2027-01-05 14:47:24.6761+00', 'ETH-USD', 1798987638, '0x8e7f0f22abc825194531c06a3c2b67fd4868f8dd1ecf56a52e4037afde7fa7c3', '0xd5b9475b4e4d20b12dfce7c1b01a2f10094de80809268a1036e7a985a9bb70a4', '{0x7b65948db6f9ce74613484238c94016b7b154a5bc6d59ed668c2852317cb6e29}', '[{"price": "2961.4969", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "2961.4969", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "2961.4969", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "2961.4969", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82');
INSERT INTO public.prices VALUES ('0x790b30e38008c809d36dfc4e1c37dd9d253a7848a8632792f145f67a256bfc2f', 2962.1298, '0x05694A55ACd89EF8E604Da8AA08E459C65BF3759', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x654eb3d7db7aa5da3c171a4ed4d2ecc049a84f40b5a2000047f9844db3bc7e1f76fa869e83feebe15074cf7ae5047fee328e3eb84626337c42ea450bef753f3a1c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x3e4f73f308e620efccde49667fdd90a864ac918427d18c9674b9ca238f9362d27220af326823accc0833cd91116d6abe85715f2d1f132644605fc1c70efebc5b1b"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0xc0be86aa876ca5d34544ac618f640963b300eff97e59547e172401054bc88b9e652ddd4a177785ebc712fa3d9cf9920e0fd41bfe7e08e4e62a974bc0e53d72b21c"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x9bb079c08f701c5683b18a5bee5504d941db861cae3f6158cfcf6eb29deee079675fa90a615e8b51ead86bab32100641ba56e2df2b32dd19ce637ee55b55f1971c"}]', '2027-01-03 14:47:21.076+00', '2027-01-05 14:47:27.286076+00', 'ETH-USD', 1798987641, '0x8e7f0f22abc825194531c06a3c2b67fd4868f8dd1ecf56a52e4037afde7fa7c3', '0x5f8442cf780c5a749811d0f69a60456180980574cffdc7fbb9cd376447f28a9a', '{0xc12c3a7d6baed814b8d17f156d5d8019d83e8478c2a35a4ecb858d52f9dfe5f0}', '[{"price": "2962.1298", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "2962.1298", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "2962.1298", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "2962.1298", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0x22dd1b253D17B2585Bb468fbFd66691901d86830');
INSERT INTO public.prices VALUES ('0xb5dbff6232cd2fd7044293574e619c2ec6b4bf8d2fc743034a69b10d78c79634', 60503.443, '0x05694A55ACd89EF8E604Da8AA08E459C65BF3759', '[{"signer": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759", "signature": "0x654eb3d7db7aa5da3c171a4ed4d2ecc049a84f40b5a2000047f9844db3bc7e1f76fa869e83feebe15074cf7ae5047fee328e3eb84626337c42ea450bef753f3a1c"}, {"signer": "0x22dd1b253D17B2585Bb468fbFd66691901d86830", "signature": "0x3e4f73f308e620efccde49667fdd90a864ac918427d18c9674b9ca238f9362d27220af326823accc0833cd91116d6abe85715f2d1f132644605fc1c70efebc5b1b"}, {"signer": "0x86B3825661DB15653688a80557896EBe7c59ef69", "signature": "0xc0be86aa876ca5d34544ac618f640963b300eff97e59547e172401054bc88b9e652ddd4a177785ebc712fa3d9cf9920e0fd41bfe7e08e4e62a974bc0e53d72b21c"}, {"signer": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82", "signature": "0x9bb079c08f701c5683b18a5bee5504d941db861cae3f6158cfcf6eb29deee079675fa90a615e8b51ead86bab32100641ba56e2df2b32dd19ce637ee55b55f1971c"}]', '2027-01-03 14:47:21.076+00', '2027-01-05 14:47:27.286076+00', 'BTC-USD', 1798987641, '0x8e7f0f22abc825194531c06a3c2b67fd4868f8dd1ecf56a52e4037afde7fa7c3', '0x5f8442cf780c5a749811d0f69a60456180980574cffdc7fbb9cd376447f28a9a', '{0xb8f44fac57747318e2976c586ce0cc11614fd8024401d9d24f2de89a06c06c22}', '[{"price": "60503.443", "member": "0x05694A55ACd89EF8E604Da8AA08E459C65BF3759"}, {"price": "60503.443", "member": "0x22dd1b253D17B2585Bb468fbFd66691901d86830"}, {"price": "60503.443", "member": "0x86B3825661DB15653688a80557896EBe7c59ef69"}, {"price": "60503.443", "member": "0xa8c46681a8122B95dfd3Fd87e22b4b96022fcd82"}]', '0x22dd1b253D17B2585Bb468fbFd66691901d86830');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: stale_candles; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.stale_candles VALUES (1798901100);
INSERT INTO public.stale_candles VALUES (1798987500);
INSERT INTO public.stale_candles VALUES (1798987500);
INSERT INTO public.stale_candles VALUES (1798987500);
INSERT INTO public.stale_candles VALUES (1798987500);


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


