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
    CONSTRAINT prices_epoch_check CHECK ((epoch ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT prices_first_signer_check CHECK ((first_signer ~ '^0x[0-9a-fA-F]{40}$'::text)),
    CONSTRAINT prices_id_check CHECK ((id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT prices_observed_check CHECK ((jsonb_typeof(observed) = 'array'::text)),
    CONSTRAINT prices_pair_check CHECK ((pair <> ''::text)),
    CONSTRAINT prices_price_check CHECK (((price > (0)::numeric) AND (price < ('79228162515'::bigint)::numeric))),
    CONSTRAINT prices_prices_check CHECK ((prices ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT prices_round_check CHECK ((round >= 0)),
    CONSTRAINT prices_sign_data_check CHECK ((jsonb_typeof(sign_data) = 'array'::text))
);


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
-- Data for Name: alembic_version; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.alembic_version VALUES ('r0001');


--
-- Data for Name: epochs; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.epochs VALUES ('0x52328c26497bd97c78312337c802cfed4dc72e49b5d00e380a13cd351707daad', '0x1f7f37ec66da15463a6755e20b51799cb634c4b6cb9486bd2c19264073aff0c5', 2, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '2026-12-25 11:45:18+00', '{"protocol":1,"networkId":"0x1f7f37ec66da15463a6755e20b51799cb634c4b6cb9486bd2c19264073aff0c5","epoch":2,"previous":"0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86","start":1798199118,"interval":3,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1","peerId":"16Uiu2HAmEoEFFcBxk7PC8kVNkPTVzu8MnnnNV42XS3RxevPyt9AE"},{"address":"0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c","peerId":"16Uiu2HAmAem86wwHcSaZNEVsxWo5kz3Vsz7H5wb5f6UaLqrQvbpg"},{"address":"0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569","peerId":"16Uiu2HAmGwVZX33F6AHCyK7fSqrmxgNiFAbvUydDCwDpF6QjrW14"},{"address":"0xbAD276475643C3cd38f70A6Ec91ea4d704222b83","peerId":"16Uiu2HAm5nEPS2PpQwFRkdgUsZ99MpV2yFDTQRBSpWigBpgzMMdW"}]}', NULL);
INSERT INTO public.epochs VALUES ('0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0x1f7f37ec66da15463a6755e20b51799cb634c4b6cb9486bd2c19264073aff0c5', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-25 11:44:24+00', '{"protocol":1,"networkId":"0x1f7f37ec66da15463a6755e20b51799cb634c4b6cb9486bd2c19264073aff0c5","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798199064,"interval":6,"minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":6,"settleCap":18,"maxDeviation":100,"pairs":["BTC-USD","ETH-USD"],"members":[{"address":"0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1","peerId":"16Uiu2HAmEoEFFcBxk7PC8kVNkPTVzu8MnnnNV42XS3RxevPyt9AE"},{"address":"0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c","peerId":"16Uiu2HAmAem86wwHcSaZNEVsxWo5kz3Vsz7H5wb5f6UaLqrQvbpg"},{"address":"0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569","peerId":"16Uiu2HAmGwVZX33F6AHCyK7fSqrmxgNiFAbvUydDCwDpF6QjrW14"},{"address":"0xbAD276475643C3cd38f70A6Ec91ea4d704222b83","peerId":"16Uiu2HAm5nEPS2PpQwFRkdgUsZ99MpV2yFDTQRBSpWigBpgzMMdW"}]}', '[{"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x6913a10ad18e992838ae91421713f9dd330e7e6038ed5c6dc19bb3dec0f92409579aee51d258c9f2b0dd961910dc32c8c90ab9f80e95d5be7b32966ff7432e971b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0xe5413cd9514cfc205614e070bb429ac916adc706ebd7bd2806e7b44a56638f9c4aeb0bf25e93f26142b50cd28689f8ee89b00d63a739483ca1252ee2a49960c51c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x1440c03a5c40fea1e038e07e8fe6ba78d6d4475e5ae7a59964f5bb2f31ecece07a969ad745a3520831126660919001b0d9165773264c22ef5923d99d89af1ce41c"}]');


--
-- Data for Name: meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.meta VALUES (true, '\x63a7ec1ad712b58657eece782f86427a6742d1fd32001fe47a1c5b8e8761bba1', '0x1f7f37ec66da15463a6755e20b51799cb634c4b6cb9486bd2c19264073aff0c5');


--
-- Data for Name: prices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.prices VALUES ('0x0b6b7d44dddfc969830cf2a0adba6ae3ac70676327279d17870f93e8655999e5', 59564.168, '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569', '[{"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x79f2ec09377e88efb0a5d1f2dc96186494089bef4b4c41790ef2d9a520cc78c902b1bc9baca3c01f0abaca309f920ffbc28c568cb3456d55fb0305d0dc8d39771b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0xd47747eb090c9d257d4e0b96ee4df3abbb3aabcfdc30cf6051b3e11ada284a3e514ad772e372a75e1d4dafcea5ee0fa5b99e08c19a238485ca75b603ff75ab541c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x99eea7bb6e76e72bbd34b10c3bfb1a9d4fd6feb88bba257cedc4eea4b8d143a37f61318b0d60755f07bde4ebb9c1b26d7356c8fb06b4c2cfebeb16bc3d18144d1b"}]', '2026-12-25 11:45:00.685+00', '2026-12-25 11:45:07.192172+00', 'BTC-USD', 1798199100, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0x0c5de2bbbcf315fc3f906359920ce6c99b2c6461cf67cc64cf475dc56dd285ed', '{0xbcdf897b79ab74e2df1cdaa7815f49b11ef68a9eb2a89da6381da3dd3b23915b}', '[{"price": "59564.168", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "59564.168", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "59564.168", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "59564.168", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c');
INSERT INTO public.prices VALUES ('0x99422207be32d4ff2b51e634d1ab8e8718ebea275e5e78c54003173426634c41', 2992.3299, '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569', '[{"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x79f2ec09377e88efb0a5d1f2dc96186494089bef4b4c41790ef2d9a520cc78c902b1bc9baca3c01f0abaca309f920ffbc28c568cb3456d55fb0305d0dc8d39771b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0xd47747eb090c9d257d4e0b96ee4df3abbb3aabcfdc30cf6051b3e11ada284a3e514ad772e372a75e1d4dafcea5ee0fa5b99e08c19a238485ca75b603ff75ab541c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x99eea7bb6e76e72bbd34b10c3bfb1a9d4fd6feb88bba257cedc4eea4b8d143a37f61318b0d60755f07bde4ebb9c1b26d7356c8fb06b4c2cfebeb16bc3d18144d1b"}]', '2026-12-25 11:45:00.685+00', '2026-12-25 11:45:07.192172+00', 'ETH-USD', 1798199100, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0x0c5de2bbbcf315fc3f906359920ce6c99b2c6461cf67cc64cf475dc56dd285ed', '{0xbe0a4ca78b97f0693bdebcf97d9d7a003597e6545635df0e9b76effa3781a12d}', '[{"price": "2992.3299", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "2992.3299", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "2992.3299", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "2992.3299", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c');
INSERT INTO public.prices VALUES ('0x6ef0a0dde842e2e6859d21da1a627fa85260d7f244907d6fe18229ea8fff993e', 2992.1451, '0xbAD276475643C3cd38f70A6Ec91ea4d704222b83', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0x7d969ffb75e336c7a57e8a466528c0d386273d1b8f99f5e2729efe358486bdfb6971eac962f89715942d2bde91d85ab6c63a915fb89f227d78f6cfdbefbb102d1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0xbcac0d2ec7feb786e3c577d0828d0547e625b39e4ea9194a330c1ae2a0ad82646e7d12513d0d9a65e818b0e7a6606aa2fe5583ed51489c39a026eda5f021334c1b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x23b1f223251661a37371e19f9be5b37fb711c2cbc5efec24ecd5b00cf17f8ce06f300d2cf040da15d2053b5258f74f92731574b1fc1b7036b91afae33010062e1b"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x07b2c2876cb1d86927c8d301f63cc13addb514d7783f096e992b7d4cc66ae38810c20f40f5128fcdf3a85be8c61b4569f1f2fe89e9020b3559369eba4a805a381b"}]', '2026-12-25 11:45:06.202+00', '2026-12-25 11:45:12.711092+00', 'ETH-USD', 1798199106, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0x215e1a7f0673552e306074298ed662d45c29e0826485967b573220ab2c761f4a', '{0xc855eeeb0db8aede42839d8cea95bce23ed891f4bb74944c89f44599327460db}', '[{"price": "2992.1451", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "2992.1451", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "2992.1451", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "2992.1451", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1');
INSERT INTO public.prices VALUES ('0xfa10d1866b070c1d091d6fca9ecae2c151ee482ff41dd09ad41bcbeac553e2b4', 59560.491, '0xbAD276475643C3cd38f70A6Ec91ea4d704222b83', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0x7d969ffb75e336c7a57e8a466528c0d386273d1b8f99f5e2729efe358486bdfb6971eac962f89715942d2bde91d85ab6c63a915fb89f227d78f6cfdbefbb102d1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0xbcac0d2ec7feb786e3c577d0828d0547e625b39e4ea9194a330c1ae2a0ad82646e7d12513d0d9a65e818b0e7a6606aa2fe5583ed51489c39a026eda5f021334c1b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x23b1f223251661a37371e19f9be5b37fb711c2cbc5efec24ecd5b00cf17f8ce06f300d2cf040da15d2053b5258f74f92731574b1fc1b7036b91afae33010062e1b"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x07b2c2876cb1d86927c8d301f63cc13addb514d7783f096e992b7d4cc66ae38810c20f40f5128fcdf3a85be8c61b4569f1f2fe89e9020b3559369eba4a805a381b"}]', '2026-12-25 11:45:06.202+00', '2026-12-25 11:45:12.711092+00', 'BTC-USD', 1798199106, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0x215e1a7f0673552e306074298ed662d45c29e0826485967b573220ab2c761f4a', '{0x603be3b7044104bf85b3e505c5d8f80e7b62e56df2abbe08ab798318e5764b13}', '[{"price": "59560.491", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "59560.491", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "59560.491", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "59560.491", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1');
INSERT INTO public.prices VALUES ('0x1c4a89a16ed104b84f7fecfdb77c8f59319ac46b1f88863d752ad12164876d8a', 2991.3039, '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xe8ed6fcef0e06eee92afaeb5be81d5eff0ce11e802873f56ba1d552d16eabfa96b33d3e869d25097cca8da4ec19b31174ee4851cf667be166cc9014bfbe31e101c"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0xb3b60b87ec08dbeadab0fe429b642008d91ec1356c1fe489885a7f64f6fe73dd0856ea435f23187115115ed3b32c2ca25a9aeab1e624c61ef6820ea126d396e41c"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x3d99a19278c35df7698f5d39fcbdf8440fc4b1d9e0aa45dbd4cff0b5d5884f84706e727c384d8c3b32d9698ac37072c19abd88e87b6f72ff53f29211b19b840f1c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x974658b417011ec724b210740bf6a8e87367d959690210b8c1d8e0498ab22a3b38a0da60c3e455f3b01d5020b23b9c338ca2b4f519a66522484ed69e4bde68491b"}]', '2026-12-25 11:45:12.135+00', '2026-12-25 11:45:18.654977+00', 'ETH-USD', 1798199112, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0xb899f23e66ca01d61a11e5be2cb5609bf97d522bad772b2ee41f19d574d1f9da', '{0x7e9749326efc3ac9a1c628eb95a3c6d3f3019802b44902ffe9af85d006a25ad2}', '[{"price": "2991.3039", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "2991.3039", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "2991.3039", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "2991.3039", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569');
INSERT INTO public.prices VALUES ('0x735e802ece3501f75bafd19091d169d797af37c9b834faf60f8cab3ef691b82f', 59561.439, '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xe8ed6fcef0e06eee92afaeb5be81d5eff0ce11e802873f56ba1d552d16eabfa96b33d3e869d25097cca8da4ec19b31174ee4851cf667be166cc9014bfbe31e101c"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0xb3b60b87ec08dbeadab0fe429b642008d91ec1356c1fe489885a7f64f6fe73dd0856ea435f23187115115ed3b32c2ca25a9aeab1e624c61ef6820ea126d396e41c"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x3d99a19278c35df7698f5d39fcbdf8440fc4b1d9e0aa45dbd4cff0b5d5884f84706e727c384d8c3b32d9698ac37072c19abd88e87b6f72ff53f29211b19b840f1c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x974658b417011ec724b210740bf6a8e87367d959690210b8c1d8e0498ab22a3b38a0da60c3e455f3b01d5020b23b9c338ca2b4f519a66522484ed69e4bde68491b"}]', '2026-12-25 11:45:12.135+00', '2026-12-25 11:45:18.654977+00', 'BTC-USD', 1798199112, '0x79530226f7c3a606bb1301469ffd4b09414ca57fda7d686b8dadeae0a14b9a86', '0xb899f23e66ca01d61a11e5be2cb5609bf97d522bad772b2ee41f19d574d1f9da', '{0x70561fa877b7c7a4164758db47e8e9b1a021ac4eb81ff16082b5ec0d2a59afa1}', '[{"price": "59561.439", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "59561.439", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "59561.439", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "59561.439", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569');
INSERT INTO public.prices VALUES ('0x16bd02f6f281954511bc3d122a0f09d5661f69a132a6f8687b84111e58b5892a', 59562.961, '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xe3b838b0c2678fb2a243c3394f4f780b1d01e3ec9ed05fb7b4c44e406101139037bcb201fcffee2bc5c71623fbef84263140fd401d2e23002ef8a08bc978d78c1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x5448451075af0598729b2b01cfcad1d6114b3207b0960e14f53ae0644ec954fb286ea4578187bed61dd0b255674cfcc66b146f4a9cc69483b76ef0bf20ef191e1c"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x6a6ba341c4ec42f7683575f8b13f21281d6b7830424686d2b598a331f99594a129006bf10d2bd13545b16562d55b68aa3522df9853b39b22f82c6ed002fd1d291c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x490d21080383e85fc94c1597c3795afba3040e0e07b1a5c444a92743c1c132e460040a013589664633407be998e15ff8029613081678c3c4fe272fee2068ba301c"}]', '2026-12-25 11:45:18.217+00', '2026-12-25 11:45:24.772293+00', 'BTC-USD', 1798199118, '0x52328c26497bd97c78312337c802cfed4dc72e49b5d00e380a13cd351707daad', '0xfa0e273811acc4588ddbb0f5cb4b440c5811661271b24952bc842a70e3e4e6aa', '{0xdb447c8a8c48ef7d204d91bd399f933c5b11a7af6685e4faaceca6766c4cc403}', '[{"price": "59562.961", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "59562.961", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "59562.961", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "59562.961", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569');
INSERT INTO public.prices VALUES ('0x91df44624bff6bf00d7710419207c34a76d3eae005ff44f042d7f54deeb0e52f', 2990.2981, '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xe3b838b0c2678fb2a243c3394f4f780b1d01e3ec9ed05fb7b4c44e406101139037bcb201fcffee2bc5c71623fbef84263140fd401d2e23002ef8a08bc978d78c1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x5448451075af0598729b2b01cfcad1d6114b3207b0960e14f53ae0644ec954fb286ea4578187bed61dd0b255674cfcc66b146f4a9cc69483b76ef0bf20ef191e1c"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0x6a6ba341c4ec42f7683575f8b13f21281d6b7830424686d2b598a331f99594a129006bf10d2bd13545b16562d55b68aa3522df9853b39b22f82c6ed002fd1d291c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0x490d21080383e85fc94c1597c3795afba3040e0e07b1a5c444a92743c1c132e460040a013589664633407be998e15ff8029613081678c3c4fe272fee2068ba301c"}]', '2026-12-25 11:45:18.217+00', '2026-12-25 11:45:24.772293+00', 'ETH-USD', 1798199118, '0x52328c26497bd97c78312337c802cfed4dc72e49b5d00e380a13cd351707daad', '0xfa0e273811acc4588ddbb0f5cb4b440c5811661271b24952bc842a70e3e4e6aa', '{0xf0f9efdafa8f308bace50f7786318b63feab57aec47f308464a44117028b6753}', '[{"price": "2990.2981", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "2990.2981", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "2990.2981", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "2990.2981", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569');
INSERT INTO public.prices VALUES ('0x099dafc32f4a872d68ee791350b0e001ff4a9b66611cdda51a4d73cc1c9f0a1f', 59564.794, '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xb000607249dbf39f1683ca918222210e4291979983a1b424e86b5f17fcbcae395a7a2625bff0d457a8b696c0f0b423a832aec6008b24928c2e60d3d4f493387e1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x5ac93619afd3287d8e191f0ffd5b1edddcf5ae17bc89a6f5b4950478ace5c9981c3fc84f21808acedbadc9018fcea79eea9505fc3b47c19d8134b3ff32f0df7d1b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0xc83fd223b2170379639da772b51216ba38e84a9a161448ede2b633caa535709a4dabd0c708a775bc1c7ac4a534e979044642ac79d69bc12f5c4612d8a787c1971c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0xd864ff620c4a4bb3090c93365407e65afb362e87033123a40aa6cfe01facad1f2a05d116b17df784103fd80578433f96fcb414bbaa859cb42673ce9c711d38251b"}]', '2026-12-25 11:45:21.12+00', '2026-12-25 11:45:27.34092+00', 'BTC-USD', 1798199121, '0x52328c26497bd97c78312337c802cfed4dc72e49b5d00e380a13cd351707daad', '0x690f84fc5347d8c9502421f7515c8ebd15b6ef15b1589ad8769920241eebe786', '{0x7cb46cdede035c93cf6258b571d3d667250b93e2d106bec753dd67d5a94c0c81}', '[{"price": "59564.794", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "59564.794", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "59564.794", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "59564.794", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c');
INSERT INTO public.prices VALUES ('0x5a45d19f02a581c608d12c76a38e058f1f3276a43d9255e0576cfe94340de036', 2989.8669, '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c', '[{"signer": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1", "signature": "0xb000607249dbf39f1683ca918222210e4291979983a1b424e86b5f17fcbcae395a7a2625bff0d457a8b696c0f0b423a832aec6008b24928c2e60d3d4f493387e1b"}, {"signer": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c", "signature": "0x5ac93619afd3287d8e191f0ffd5b1edddcf5ae17bc89a6f5b4950478ace5c9981c3fc84f21808acedbadc9018fcea79eea9505fc3b47c19d8134b3ff32f0df7d1b"}, {"signer": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569", "signature": "0xc83fd223b2170379639da772b51216ba38e84a9a161448ede2b633caa535709a4dabd0c708a775bc1c7ac4a534e979044642ac79d69bc12f5c4612d8a787c1971c"}, {"signer": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83", "signature": "0xd864ff620c4a4bb3090c93365407e65afb362e87033123a40aa6cfe01facad1f2a05d116b17df784103fd80578433f96fcb414bbaa859cb42673ce9c711d38251b"}]', '2026-12-25 11:45:21.12+00', '2026-12-25 11:45:27.34092+00', 'ETH-USD', 1798199121, '0x52328c26497bd97c78312337c802cfed4dc72e49b5d00e380a13cd351707daad', '0x690f84fc5347d8c9502421f7515c8ebd15b6ef15b1589ad8769920241eebe786', '{0x5b56169a3f8a2d6516daf53b44a411ad7bf07c65a338db57329ec2df4c7ba565}', '[{"price": "2989.8669", "member": "0x6A9A665dc82d0Ac5fE1E2c6f0a4d22bcc02b59C1"}, {"price": "2989.8669", "member": "0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c"}, {"price": "2989.8669", "member": "0x8C763384e2EF3a578D5a7F0974f5a8bC875B4569"}, {"price": "2989.8669", "member": "0xbAD276475643C3cd38f70A6Ec91ea4d704222b83"}]', '0x6E4bdC596317EEda33c788FEE0c26B4cf5f8D23c');


--
-- Data for Name: quarantine; Type: TABLE DATA; Schema: public; Owner: -
--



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
-- Name: epochs epochs_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.epochs
    ADD CONSTRAINT epochs_pkey PRIMARY KEY (hash);


--
-- Name: meta meta_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.meta
    ADD CONSTRAINT meta_pkey PRIMARY KEY (only_row);


--
-- Name: prices prices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.prices
    ADD CONSTRAINT prices_pkey PRIMARY KEY (id);


--
-- Name: quarantine quarantine_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.quarantine
    ADD CONSTRAINT quarantine_pkey PRIMARY KEY (number);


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
-- PostgreSQL database dump complete
--


