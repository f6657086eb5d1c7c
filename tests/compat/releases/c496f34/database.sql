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
CREATE TABLE public.alembic_version (
    version_num character varying(32) NOT NULL
);
COMMENT ON TABLE public.alembic_version IS 'The revision of this schema; written by gossip-price migrate.';
CREATE TABLE public.epochs (
    hash text NOT NULL,
    network_id text NOT NULL,
    epoch bigint NOT NULL,
    previous text NOT NULL,
    start_time timestamp with time zone NOT NULL,
    document text NOT NULL,
    CONSTRAINT epochs_epoch_check CHECK ((epoch >= 1)),
    CONSTRAINT epochs_hash_check CHECK ((hash ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT epochs_network_id_check CHECK ((network_id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT epochs_previous_check CHECK ((previous ~ '^0x[0-9a-f]{64}$'::text))
);
COMMENT ON TABLE public.epochs IS 'Every network document ever used, so that any price can be proven later. Each names the hash of the one before: who trusts one hash can check those before it.';
COMMENT ON COLUMN public.epochs.hash IS 'keccak-256 of document.';
COMMENT ON COLUMN public.epochs.network_id IS 'The network''s 32 random bytes, hex.';
COMMENT ON COLUMN public.epochs.epoch IS 'The epoch''s number, from 1.';
COMMENT ON COLUMN public.epochs.previous IS 'Hash of the epoch before; zeros for the first.';
COMMENT ON COLUMN public.epochs.start_time IS 'From this round on the epoch is in force.';
COMMENT ON COLUMN public.epochs.document IS 'The network document''s canonical bytes (compact JSON).';
CREATE TABLE public.meta (
    only_row boolean DEFAULT true NOT NULL,
    store_id bytea NOT NULL,
    CONSTRAINT meta_only_row_check CHECK (only_row),
    CONSTRAINT meta_store_id_check CHECK ((octet_length(store_id) = 32))
);
COMMENT ON TABLE public.meta IS 'One row about this database.';
COMMENT ON COLUMN public.meta.only_row IS 'Holds the table to one row.';
COMMENT ON COLUMN public.meta.store_id IS '32 random bytes, made once: which database this is. Nodes that name the same one take turns in writing.';
CREATE TABLE public.prices (
    id text NOT NULL,
    price numeric NOT NULL,
    first_signer text NOT NULL,
    sign_data jsonb NOT NULL,
    lastsigned_time timestamp with time zone NOT NULL,
    created_time timestamp with time zone DEFAULT now() NOT NULL,
    report bytea NOT NULL,
    epoch text NOT NULL,
    pair text NOT NULL,
    round bigint NOT NULL,
    observed_time timestamp with time zone NOT NULL,
    decimals smallint NOT NULL,
    source jsonb,
    spread_bp integer,
    writer text,
    CONSTRAINT prices_decimals_check CHECK (((decimals >= 0) AND (decimals <= 18))),
    CONSTRAINT prices_epoch_check CHECK ((epoch ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT prices_first_signer_check CHECK ((first_signer ~ '^0x[0-9a-fA-F]{40}$'::text)),
    CONSTRAINT prices_id_check CHECK ((id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT prices_pair_check CHECK ((pair <> ''::text)),
    CONSTRAINT prices_price_check CHECK (((price > (0)::numeric) AND (price < 'Infinity'::numeric))),
    CONSTRAINT prices_report_check CHECK ((octet_length(report) = 256)),
    CONSTRAINT prices_round_check CHECK ((round >= 0)),
    CONSTRAINT prices_sign_data_check CHECK ((jsonb_typeof(sign_data) = 'array'::text))
);
COMMENT ON TABLE public.prices IS 'Prices that a quorum of the network signed. `gossip-price verify` proves each row from report, sign_data and its epoch.';
COMMENT ON COLUMN public.prices.id IS 'EIP-712 digest of the report, hex: content decides it.';
COMMENT ON COLUMN public.prices.price IS 'The price in the quote currency; the report''s integer / 10^decimals.';
COMMENT ON COLUMN public.prices.first_signer IS 'Address (EIP-55) of the member that proposed and signed first.';
COMMENT ON COLUMN public.prices.sign_data IS 'The signatures at settlement: array of {signer, signature}, by signer; 65 bytes r,s,v over id.';
COMMENT ON COLUMN public.prices.lastsigned_time IS 'LOCAL, not signed: only what the writing node says. When it saw the last new signer.';
COMMENT ON COLUMN public.prices.created_time IS 'LOCAL, not signed: only what the writing node says. When this row was inserted (database clock).';
COMMENT ON COLUMN public.prices.report IS 'The canonical signed bytes: EIP-712 typeHash and encodeData of Report, 8 words of 32 bytes; the source of every signed column.';
COMMENT ON COLUMN public.prices.epoch IS 'Hash of the network document that the signers stand in (epochs.hash).';
COMMENT ON COLUMN public.prices.pair IS 'BASE-QUOTE, as in the network document.';
COMMENT ON COLUMN public.prices.round IS 'The round, named by its start in Unix seconds.';
COMMENT ON COLUMN public.prices.observed_time IS 'When the proposer fetched the price.';
COMMENT ON COLUMN public.prices.decimals IS 'Digits after the point in the signed integer price.';
COMMENT ON COLUMN public.prices.source IS 'LOCAL, not signed: only what the writing node says. Names of the sources of its own observation, an array.';
COMMENT ON COLUMN public.prices.spread_bp IS 'LOCAL, not signed: only what the writing node says. Its sources'' highest over lowest, in basis points.';
COMMENT ON COLUMN public.prices.writer IS 'LOCAL, not signed: only what the writing node says. Address (EIP-55) of the node that wrote the row.';
CREATE TABLE public.quarantine (
    number bigint NOT NULL,
    id text NOT NULL,
    found jsonb NOT NULL,
    reason text NOT NULL,
    moved_by text NOT NULL,
    moved_time timestamp with time zone DEFAULT now() NOT NULL
);
COMMENT ON TABLE public.quarantine IS 'Rows that stood in prices and were not what their id says: somebody changed them, or took the place of a true one. Look for who has the password.';
COMMENT ON COLUMN public.quarantine.number IS 'In the order in which they were moved here.';
COMMENT ON COLUMN public.quarantine.id IS 'The id under which the row stood; the true row, where one is known, stands there now.';
COMMENT ON COLUMN public.quarantine.found IS 'The whole row as it was found.';
COMMENT ON COLUMN public.quarantine.reason IS 'Why it proves nothing; the labels of gossip-price verify.';
COMMENT ON COLUMN public.quarantine.moved_by IS 'LOCAL, not signed: address (EIP-55) of the node that moved it.';
COMMENT ON COLUMN public.quarantine.moved_time IS 'When it was moved (database clock).';
ALTER TABLE public.quarantine ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quarantine_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.signatures (
    id text NOT NULL,
    signer text NOT NULL,
    signature text NOT NULL,
    seen_time timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT signatures_id_check CHECK ((id ~ '^0x[0-9a-f]{64}$'::text)),
    CONSTRAINT signatures_signature_check CHECK ((signature ~ '^0x[0-9a-f]{130}$'::text)),
    CONSTRAINT signatures_signer_check CHECK ((signer ~ '^0x[0-9a-fA-F]{40}$'::text))
);
COMMENT ON TABLE public.signatures IS 'Signatures that came after a row was stored; append-only.';
COMMENT ON COLUMN public.signatures.id IS 'The price''s id (prices.id).';
COMMENT ON COLUMN public.signatures.signer IS 'Address (EIP-55) of the member.';
COMMENT ON COLUMN public.signatures.signature IS '65 bytes r,s,v over id, hex.';
COMMENT ON COLUMN public.signatures.seen_time IS 'LOCAL, not signed: when this row was inserted.';
INSERT INTO public.alembic_version VALUES ('0002');
INSERT INTO public.epochs VALUES ('0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', '0xdb85751c32f41fc130167ecb3bbde41699ad22e280a9ca94c4fdd23481320e0c', 1, '0x0000000000000000000000000000000000000000000000000000000000000000', '2026-12-25 11:17:35+00', '{"protocol":1,"networkId":"0xdb85751c32f41fc130167ecb3bbde41699ad22e280a9ca94c4fdd23481320e0c","epoch":1,"previous":"0x0000000000000000000000000000000000000000000000000000000000000000","start":1798197455,"interval":5,"mode":"Rounds","minimumSigners":3,"faulty":1,"fallbackDelay":1,"skew":5,"settle":7,"settleCap":21,"maxDeviation":100,"pairs":[{"pair":"BTC-USD","decimals":2,"minPrice":1,"maxPrice":9007199254740991},{"pair":"ETH-USD","decimals":8,"minPrice":10050000000,"maxPrice":10000000000000}],"members":[{"address":"0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e","peerId":"16Uiu2HAmDK928JjfwqgaUGRi45tSieeVW7vwxsKK6hiBWhMTQ4jr"},{"address":"0x64894825e07e7995eD624bC3566406708B950D8d","peerId":"16Uiu2HAmEteYKeH51hFsP5Za1b6qFTXWbYoR3GdppAYYBo4M3pNT"},{"address":"0xA84FFe68A3A50eEBd7728b422334a2E80664de7d","peerId":"16Uiu2HAm6jwiSYKUex1UvgU6CKkVa7vpdVoKWs8ncV4w3Y7h9iqk"},{"address":"0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe","peerId":"16Uiu2HAmTgPx1aYATQ5Ezggr1bRwbZbQmP9ubig5wBe3pkZA7v12"}]}');
INSERT INTO public.epochs VALUES ('0x6bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0ae', '0xdb85751c32f41fc130167ecb3bbde41699ad22e280a9ca94c4fdd23481320e0c', 2, '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', '2026-12-25 11:18:10+00', '{"protocol":1,"networkId":"0xdb85751c32f41fc130167ecb3bbde41699ad22e280a9ca94c4fdd23481320e0c","epoch":2,"previous":"0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279","start":1798197490,"interval":10,"mode":"Rounds","minimumSigners":3,"faulty":1,"fallbackDelay":2,"skew":5,"settle":7,"settleCap":21,"maxDeviation":100,"pairs":[{"pair":"BTC-USD","decimals":2,"minPrice":1,"maxPrice":9007199254740991},{"pair":"ETH-USD","decimals":8,"minPrice":10050000000,"maxPrice":10000000000000}],"members":[{"address":"0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e","peerId":"16Uiu2HAmDK928JjfwqgaUGRi45tSieeVW7vwxsKK6hiBWhMTQ4jr"},{"address":"0x64894825e07e7995eD624bC3566406708B950D8d","peerId":"16Uiu2HAmEteYKeH51hFsP5Za1b6qFTXWbYoR3GdppAYYBo4M3pNT"},{"address":"0xA84FFe68A3A50eEBd7728b422334a2E80664de7d","peerId":"16Uiu2HAm6jwiSYKUex1UvgU6CKkVa7vpdVoKWs8ncV4w3Y7h9iqk"},{"address":"0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe","peerId":"16Uiu2HAmTgPx1aYATQ5Ezggr1bRwbZbQmP9ubig5wBe3pkZA7v12"}]}');
INSERT INTO public.meta VALUES (true, '\xd4be605dbf8a1ee290dd4f5c34cdfa51869d970d08a6e1f619fb2e60b4907989');
INSERT INTO public.prices VALUES ('0xac0ada1fe76ccc4ff8c41f00368bc6c16868a325263cf9e81d2b77e18fdcf649', 59653.63, '0xA84FFe68A3A50eEBd7728b422334a2E80664de7d', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0xa17464b4f4237bae31569f9d70ab7905903cb891ce25adc59cfc3f007ba6de84145fd01c49b6fe5f5ffe9f8a419c2aebde84e23fd1e9cc999ce117414e78304b1b"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0x01f98a5da92f914bed2c4a6d304d82434992d3c5fac69bd650d56528a4f0dad2384474574df7388df9552e7a5a9f058b8aa54a67afc18713ff33dbed4797e55a1c"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0x0ddd297d8d30623c218a4a8454a53ad474cb66ed9b30e52b80587d8be447adb2343a08231f280459febd0cbe25a1f92eed607c4b39852f4dadc4c8c8fc9e51901c"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0x2bffd9c5b7fc2d1a0270b8051d2a79ff6394a113b54cc6567b06d5eb4cb40c3a6a23d6ec91bbdc8db0f4d92e3365b0a9b3c98dba41268ffd9118870802fc4d441c"}]', '2026-12-25 11:17:56.06+00', '2026-12-25 11:18:03.567361+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279b39c402b9bd8428ba7a4cc2d1aca1432756cddeb60941a9175541a819095269e000000000000000000000000000000000000000000000000000000006b2e50e300000000000000000000000000000000000000000000000000000000005b06330000000000000000000000000000000000000000000000000000000000000002000000000000000000000000000000000000000000000000000000006b2e50e3000000000000000000000000a84ffe68a3a50eebd7728b422334a2e80664de7d', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'BTC-USD', 1798197475, '2026-12-25 11:17:55+00', 2, '["simulated"]', 0, '0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e');
INSERT INTO public.prices VALUES ('0xb27b3807626f3da5bf2131733111558e5903d0a4419db51b761f53632ef12779', 2998.85850000, '0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0xbfe616c4567daba2aa8637a13a4075d9fff35ed672dc970872847a843d9710007c1e7891755cd46c15cf90ec5a4709e8480adc89a9600b2a65574d3bcc2937e61b"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0xdbf2547b292af2a4e2905a546a6e38a913b88d408d7e6f4799bdfb23bcd0910101b361694e47c6a53cacb05a1001beb6a7b850d49ee88312c37101064347fecc1c"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0x780f2054677e21b39ef36318b909112e318caa75dec7ee631f2829727c6e42563465b621735ed6c784de6a4ae7110136ef2aaa9d138b5d0f54a6855a099129951b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0xe8f3a7bfe61e3ee65352098d964cc9afb5bf8fc2fe0084af90763be3bf1712920f0444d401bacb648fa55e756b4b63660627f733e3bb6a3db67969cb0dd5c6cf1c"}]', '2026-12-25 11:17:56.06+00', '2026-12-25 11:18:03.567361+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db2792430f68ea2e8d4151992bb7fc3a4c472087a6149bf7e0232704396162ab7c1f7000000000000000000000000000000000000000000000000000000006b2e50e300000000000000000000000000000000000000000000000000000045d296ed900000000000000000000000000000000000000000000000000000000000000008000000000000000000000000000000000000000000000000000000006b2e50e30000000000000000000000005f53ed3daf939ee3bbc0cd765dc29877f8a9104e', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'ETH-USD', 1798197475, '2026-12-25 11:17:55+00', 8, '["simulated"]', 0, '0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e');
INSERT INTO public.prices VALUES ('0x6cbfcf4c6a417d3b200487c17a94f5bfc0f9150111e7df0e0d4a4fb140015b5b', 59671.26, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0x658387d5391d164e8de931ed989c5beedf6187358f86713c100d190c3ae25c4465edbc154a0087f3a21f176ce43cee2a8f447ab80d906cb1fc672fe67a5668221c"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0x0eb30720c20ec385b49958260b39601b9d32bdff8a212a5d84ae92df73dd93381fd6ba66aa5bb339beb0c9a324fde02c961fc162aacfe5d55075bc2d6359a2581c"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0xc441f05f4aa7e66d66bcf5d50a3dcf2e68a2c9098b93dea5d44f7f1eb0834fad798b086b67d5d86da3090f410275a4cb09cc68f47a603f87f560a5453f62e47a1b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0x5c2c0c425ec4c6172562b0f2880719270c25a57949a821b1b3513f13b0b7557e14ad2caa4aa810ad31fa2ba011cd4c686e21379d7563b5f027b19421d7a203701b"}]', '2026-12-25 11:18:00.867+00', '2026-12-25 11:18:08.379632+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279b39c402b9bd8428ba7a4cc2d1aca1432756cddeb60941a9175541a819095269e000000000000000000000000000000000000000000000000000000006b2e50e800000000000000000000000000000000000000000000000000000000005b0d160000000000000000000000000000000000000000000000000000000000000002000000000000000000000000000000000000000000000000000000006b2e50e8000000000000000000000000aba1c6210bc96f3a8ad7bbda036e93ff8b594cbe', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'BTC-USD', 1798197480, '2026-12-25 11:18:00+00', 2, '["simulated"]', 0, '0xA84FFe68A3A50eEBd7728b422334a2E80664de7d');
INSERT INTO public.prices VALUES ('0x94adb26286ef8d59476925751c369212a4fa64f7db06b066532bd4539702f8fe', 2998.58860000, '0x64894825e07e7995eD624bC3566406708B950D8d', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0x0e9d870c64b2adb72bf0be7d2502773e45d99c2679c5ec237b9afb6a0c35f4a30ec5c9a9bd4ec9f02d2448e81baaabc32b8f62d8115242b33fcb9f7551ab7e4f1b"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0x2d914c650abb0dbeff4ba8a6c0e1a071987406e9f95b3349a1af9df5cc3f777411d5e34db98d4986856ee5ce2e8ccae65b4db7b9e2795ddf097a7752f3d51fce1b"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0xb80f8c0f9ea93be62aa39db5e32b1180080c5142c34542e623048da46190cabe53f21e46c6a9d5b0be3045f72ec401bd72245596453c71d7920873060dbb7ff91b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0xe658f6b2420f72aa915a01ed36dffeda835c3a95065d8ee21b46d0f9e98fccc52adb9303a8deb979df8acd78dcd6bf0c9a6c343a582aae23a6f8c6cf1e80b5b91b"}]', '2026-12-25 11:18:00.948+00', '2026-12-25 11:18:08.379632+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db2792430f68ea2e8d4151992bb7fc3a4c472087a6149bf7e0232704396162ab7c1f7000000000000000000000000000000000000000000000000000000006b2e50e800000000000000000000000000000000000000000000000000000045d0fb17e00000000000000000000000000000000000000000000000000000000000000008000000000000000000000000000000000000000000000000000000006b2e50e800000000000000000000000064894825e07e7995ed624bc3566406708b950d8d', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'ETH-USD', 1798197480, '2026-12-25 11:18:00+00', 8, '["simulated"]', 0, '0xA84FFe68A3A50eEBd7728b422334a2E80664de7d');
INSERT INTO public.prices VALUES ('0x3cc007099c0fc36887e144f4c201336c5a90d4e3ce43e3abba1e16257d46df87', 59670.56, '0xA84FFe68A3A50eEBd7728b422334a2E80664de7d', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0xc9908227bb97ac858c652e741b16adc4d44abc3ff8c4c4d552651134f12dc4140e830ba01c6eaac60631b1e6f3477cd4e99541fbc2f7ece25c6030e406947ea21c"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0x80fbc6d439b5e2386a99c64e8d7024090fb8b85e637ba732e29b3163400c3c8d48de80436252efff3fac8b0cf1510c324f7c1df1a96f0f83c47ab7dd6f8144a01b"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0xc6197900f66224028bedac2306ad613974b99a2f6ae58989bf198f9629f737956123fe9eebf862f73cda082a2f917e79db7ebb192db709d847903a4e810134961c"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0x9a725ece1c1b61b6361ac7728be249c7131ca1ba09d20ab76dce7b2df28d86b24c0954168e0b8cd2b2a368861bc379ead5ea545a21d8665c25eb5b2ff346fb8b1b"}]', '2026-12-25 11:18:05.598+00', '2026-12-25 11:18:13.103931+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279b39c402b9bd8428ba7a4cc2d1aca1432756cddeb60941a9175541a819095269e000000000000000000000000000000000000000000000000000000006b2e50ed00000000000000000000000000000000000000000000000000000000005b0cd00000000000000000000000000000000000000000000000000000000000000002000000000000000000000000000000000000000000000000000000006b2e50ed000000000000000000000000a84ffe68a3a50eebd7728b422334a2e80664de7d', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'BTC-USD', 1798197485, '2026-12-25 11:18:05+00', 2, '["simulated"]', 0, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe');
INSERT INTO public.prices VALUES ('0x6ac1a2e8058a425fe1b01c8fc678d39ea7a99aea418868805f15041a24a823d7', 2997.97890000, '0x64894825e07e7995eD624bC3566406708B950D8d', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0xc098f49cb24a4b923b12465ade45724acd95f5f8ceac81ce1b6a7a660552f845125f1bf528ff37c6acf212b5279adbdfd2d0abd153564372d3d3e93c4a3e9dbb1c"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0x56ba7fafb4a2fb9ad01d5a7c246105624c37c561f089f4ffc47b587b1463f63a52f3e6f79839e4118bf88cf03eda87e0d38a029f47555208298d9e8bb6e8981f1c"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0x0ec13c3da1d01e601748958199a9a223c42fc38bdbb8de0d9dbdd7a9de4e3ec81c5350e9f834d47dc6238076d86d12cbf58f555aa8cecaac80b3c3a9489f5cc11b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0xb0a62c2635b93c4fecd10e79caefdb7cf093cfaa3d2a781abd4ce227ae0dd2896999131d1de9d301658b2ffea6c46a287643591bfef3f49b84c1c9290d1ad6d81c"}]', '2026-12-25 11:18:05.651+00', '2026-12-25 11:18:13.103931+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd83b37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db2792430f68ea2e8d4151992bb7fc3a4c472087a6149bf7e0232704396162ab7c1f7000000000000000000000000000000000000000000000000000000006b2e50ed00000000000000000000000000000000000000000000000000000045cd58c3d00000000000000000000000000000000000000000000000000000000000000008000000000000000000000000000000000000000000000000000000006b2e50ed00000000000000000000000064894825e07e7995ed624bc3566406708b950d8d', '0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279', 'ETH-USD', 1798197485, '2026-12-25 11:18:05+00', 8, '["simulated"]', 0, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe');
INSERT INTO public.prices VALUES ('0x0c111569b921bb7863aad755d6f1ee8ccb891024c165bbc59f63cb9bd512697f', 2997.71730000, '0x64894825e07e7995eD624bC3566406708B950D8d', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0x21f9fb64a248eae40d82a6b192c6f83941c447f1d638a1afcc7b07ffaf10f3126c1dd523ce146187c5c09dbc873b69af25e0a2b710fc046e023b8a6c2120b87a1b"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0xe8d4b0b288da513f26b387f89ca638159aab0e3d7b3ed2ba91446ee00c0019c9079a80ba2360e80651c80e278d9ad6432ceb736286d4c33c44b9fcb5f6330cc51b"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0xffa8494d9bf2c03927493ce3d1a641db100b6daf70117f0cd961be3e1812576051dc1ef0ff48c6c08fc9dadb5604b87e2fb7ddb5894c0b86f11d7929a4f5de661b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0xe63c7ff5e46567d582468574e467c7952c16dc1688a55626f8a9b2567b6039d845331781a032a12a3f06e6f6114dbd2480f8c00356a488455ddedddef867850e1c"}]', '2026-12-25 11:18:10.652+00', '2026-12-25 11:18:18.160284+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd836bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0ae2430f68ea2e8d4151992bb7fc3a4c472087a6149bf7e0232704396162ab7c1f7000000000000000000000000000000000000000000000000000000006b2e50f200000000000000000000000000000000000000000000000000000045cbc998500000000000000000000000000000000000000000000000000000000000000008000000000000000000000000000000000000000000000000000000006b2e50f200000000000000000000000064894825e07e7995ed624bc3566406708b950d8d', '0x6bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0ae', 'ETH-USD', 1798197490, '2026-12-25 11:18:10+00', 8, '["simulated"]', 0, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe');
INSERT INTO public.prices VALUES ('0xb51c7cb00988a55466c6879b189345a23f4ba3bd52ea64887611da7847081007', 59671.67, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe', '[{"signer": "0x5F53Ed3DAf939eE3BbC0CD765dc29877F8A9104e", "signature": "0x7f16b0993df6699ff7fabdab9e7098b708bece7f2dcb8e05c65a9408d37a31ef1877c1f7917c6b21e9408a45cdb2c6ddda4968b118368909800153e18a918d241c"}, {"signer": "0x64894825e07e7995eD624bC3566406708B950D8d", "signature": "0xca1769bb8e4122fd794fcbc14a94a096e3b1b61e51715be10e99e3aa9f4ee672208ba31ea64564a9131a307a964288774878e1d9d321d4984c5de49e12e6efa71b"}, {"signer": "0xA84FFe68A3A50eEBd7728b422334a2E80664de7d", "signature": "0xaa00904170fc0dd2866412e369e0c07b092337d9b0b092c5f1da295aeb3f637f6cb8d5a55e6b728ed72d3e9417a182b40ece2dff58b2bfa3b5593b3316291c771b"}, {"signer": "0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe", "signature": "0x6efc282e2789d1e94f3a462ae6642e7dee816fb3b53197710189ba5835650302697aeb327ebcfe68e7637221dde81088c7fb98dfe2158717b500d3403791531c1c"}]', '2026-12-25 11:18:10.769+00', '2026-12-25 11:18:18.160284+00', '\x5a5390c603836eccabb7a8766ad6b8e21707a39daf01da2b0ae683810db2bd836bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0aeb39c402b9bd8428ba7a4cc2d1aca1432756cddeb60941a9175541a819095269e000000000000000000000000000000000000000000000000000000006b2e50f200000000000000000000000000000000000000000000000000000000005b0d3f0000000000000000000000000000000000000000000000000000000000000002000000000000000000000000000000000000000000000000000000006b2e50f2000000000000000000000000aba1c6210bc96f3a8ad7bbda036e93ff8b594cbe', '0x6bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0ae', 'BTC-USD', 1798197490, '2026-12-25 11:18:10+00', 2, '["simulated"]', 0, '0xabA1C6210Bc96f3A8aD7Bbda036E93fF8B594cbe');
SELECT pg_catalog.setval('public.quarantine_number_seq', 1, false);
ALTER TABLE ONLY public.alembic_version
    ADD CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num);
ALTER TABLE ONLY public.epochs
    ADD CONSTRAINT epochs_pkey PRIMARY KEY (hash);
ALTER TABLE ONLY public.meta
    ADD CONSTRAINT meta_pkey PRIMARY KEY (only_row);
ALTER TABLE ONLY public.prices
    ADD CONSTRAINT prices_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.quarantine
    ADD CONSTRAINT quarantine_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.signatures
    ADD CONSTRAINT signatures_pkey PRIMARY KEY (id, signer);
CREATE INDEX prices_created_time ON public.prices USING btree (created_time);
CREATE INDEX prices_pair_round ON public.prices USING btree (pair, round DESC);
CREATE INDEX prices_round_id ON public.prices USING btree (round, id COLLATE "C");
CREATE INDEX quarantine_id ON public.quarantine USING btree (id);
