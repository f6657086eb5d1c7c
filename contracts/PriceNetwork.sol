// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";

import {Answer, makeAnswer} from "./Answer.sol";

/// @notice The members that may sign reports from a given round onwards.
/// @param id The hash of the epoch document.
/// @param start The epoch's first round, in Unix seconds.
/// @param minimumSigners The quorum size.
/// @param signers The members' addresses, in the order of the epoch document.
struct Epoch {
    bytes32 id;
    uint64 start;
    uint256 minimumSigners;
    address[] signers;
}

/// @notice One pair's price and the proof that it belongs to a signed report.
/// @param pair The pair's name in ASCII, right-padded with zeros.
/// @param price The price in units of 10^-18.
/// @param proof The Merkle proof from the price to the report's root.
struct Price {
    bytes32 pair;
    uint256 price;
    bytes32[] proof;
}

/// @notice Signatures by members of an epoch.
/// @param members A bitmap in which bit i is set if `Epoch.signers[i]` signed.
/// @param signatures One EIP-2098 signature (r, vs) per set bit, starting with the lowest bit.
struct Signed {
    uint256 members;
    bytes32[2][] signatures;
}

/// @notice Returns the hash that identifies an epoch's signers and threshold.
function hashSignerSet(Epoch memory epoch) pure returns (bytes32) {
    return keccak256(abi.encodePacked(epoch.minimumSigners, epoch.signers));
}

/// @title Latest prices of one gossip-price network
/// @notice Anyone can submit prices or the next epoch with a quorum's signatures. The contract has
/// no owner and cannot be upgraded.
/// @dev docs/protocol.md specifies the signed messages.
contract PriceNetwork {
    /// @dev A run of consecutive epochs with the same signers and threshold, in Unix seconds.
    /// `end` is exclusive, and zero if there is no such period.
    struct Period {
        uint64 start;
        uint64 end;
    }

    /// @notice Version 2 lacks `findPeriod`. Version 1 also lacks this function, and does not revoke
    /// the keys of earlier epochs.
    uint256 public constant version = 3;

    bytes32 private constant REPORT = keccak256("Report(bytes32 epoch,uint64 round,bytes32 prices)");
    bytes32 private constant HANDOVER = keccak256(
        "Handover(bytes32 epoch,bytes32 next,uint64 start,address[] signers,uint256 minimumSigners)"
    );

    bytes32 private immutable DOMAIN;

    /// @notice The hash of the newest ABI-encoded `Epoch`.
    bytes32 public newest;
    /// @notice The hash of the epoch before the newest, or zero before the first handover.
    bytes32 public previous;
    /// @notice The Unix time at which an epoch ends, by the hash of the `Epoch`.
    /// @dev An epoch ends when its successor starts. Unknown epochs map to zero.
    mapping(bytes32 terms => uint256 round) public left;
    /// @dev Each pair's two latest answers, in either order. An update overwrites the older one,
    /// so keeping the previous answer costs one read and no write.
    mapping(bytes32 pair => Answer[2]) private _answers;
    /// @dev Each signer set's newest period.
    mapping(bytes32 signerSet => Period) private _periods;
    /// @dev The previous period of the set that returned at `start`. Handovers arrive in advance,
    /// so that period may still be running.
    mapping(uint64 start => Period) private _earlierPeriods;
    /// @dev Like `left`, but by the epoch's ID, which is the only part of an `Epoch` that a report's
    /// signatures cover. Zero if the epoch has no known successor.
    mapping(bytes32 id => uint256 round) private _ends;

    event Updated(bytes32 indexed pair, uint256 price, uint64 round);
    event Followed(bytes32 indexed epoch, Epoch terms);

    error EpochNotInForce();
    error NotYet();
    error NothingNewer();
    error NoPrice(bytes32 pair);
    error OtherReport(bytes32 pair);
    error NotSigned(uint256 member);
    error TooFewSigners();
    error StartNotLater();

    /// @notice All trust derives from the first epoch. Before relying on a deployment, check it with
    /// `gossip-price check-deployment`.
    /// @param networkId The network's ID, used as the EIP-712 domain salt.
    /// @param first The first trusted epoch.
    constructor(bytes32 networkId, Epoch memory first) {
        DOMAIN = keccak256(
            abi.encode(
                keccak256("EIP712Domain(string name,string version,bytes32 salt)"),
                keccak256("gossip-price"),
                keccak256("1"),
                networkId
            )
        );
        _follow(first);
        _periods[hashSignerSet(first)] = Period(first.start, type(uint64).max);
    }

    /// @notice Stores prices from one report, skipping pairs that have a price from a later epoch,
    /// or from this epoch and the same or a later round.
    /// @dev Reverts with NothingNewer if every pair is skipped, so a sender can detect a redundant
    /// update with a gas estimate instead of paying for it.
    /// @param epoch The epoch whose members signed the report.
    /// @param round The start of the report's round, in Unix seconds.
    /// @param prices One or more of the report's prices.
    /// @param signed A quorum's signatures over the report.
    function update(Epoch calldata epoch, uint64 round, Price[] calldata prices, Signed calldata signed)
        external
    {
        uint256 end = left[keccak256(abi.encode(epoch))];
        // Signers choose the round, so only the block time stops retired keys from backdating it.
        if (round < epoch.start || round >= end || block.timestamp >= end) revert EpochNotInForce();
        // A chain's clock may lag, but a round far ahead would block the epoch's updates until then.
        if (round > block.timestamp + 1 hours) revert NotYet();
        bytes32 root = _getRoot(prices[0]);
        _check(epoch, keccak256(abi.encode(REPORT, epoch.id, round, root)), signed);
        bool isNewer = false;
        for (uint256 i = 0; i < prices.length; ++i) {
            Price calldata given = prices[i];
            if (i != 0 && _getRoot(given) != root) revert OtherReport(given.pair);
            if (given.price == 0 || given.price > type(uint96).max) revert NoPrice(given.pair);
            if (!_store(given.pair, makeAnswer(epoch.start, round, uint96(given.price)))) continue;
            emit Updated(given.pair, given.price, round);
            isNewer = true;
        }
        if (!isNewer) revert NothingNewer();
    }

    /// @notice Adopts the next epoch, given a handover signed by a quorum of the newest epoch.
    /// The outgoing epoch can store no price once `next` has started.
    /// @param epoch The newest epoch known to this contract.
    /// @param next Its successor.
    /// @param signed A quorum's signatures over the handover.
    function follow(Epoch calldata epoch, Epoch calldata next, Signed calldata signed) external {
        if (keccak256(abi.encode(epoch)) != newest) revert EpochNotInForce();
        if (next.start <= epoch.start) revert StartNotLater();
        bytes32 signers = keccak256(abi.encodePacked(next.signers));
        bytes32 terms =
            keccak256(abi.encode(HANDOVER, epoch.id, next.id, next.start, signers, next.minimumSigners));
        _check(epoch, terms, signed);
        _follow(next);
        _ends[epoch.id] = next.start;
        (bytes32 outgoing, bytes32 incoming) = (hashSignerSet(epoch), hashSignerSet(next));
        if (incoming == outgoing) return;
        _periods[outgoing].end = next.start;
        _earlierPeriods[next.start] = _periods[incoming];
        _periods[incoming] = Period(next.start, type(uint64).max);
    }

    /// @notice Returns whether a signer set may sign a report, and the start of the period in which
    /// it does. The epoch need not be known, so one that keeps the set works before its handover.
    /// @param signerSet The result of `hashSignerSet`.
    /// @param epochId The ID of the report's epoch.
    /// @param round The start of the report's round, in Unix seconds.
    function findPeriod(bytes32 signerSet, bytes32 epochId, uint64 round)
        external
        view
        returns (bool isTrusted, uint64 start)
    {
        uint256 epochEnd = _ends[epochId];
        if (epochEnd != 0 && round >= epochEnd) return (false, 0);
        Period memory period = _periods[signerSet];
        // Signers choose the round, so only the block time stops retired keys from backdating it.
        while (block.timestamp < period.end && round < period.end) {
            if (round >= period.start) return (true, period.start);
            period = _earlierPeriods[period.start];
        }
        return (false, 0);
    }

    /// @notice Returns a pair's latest price and its round. The round is zero if there is no price.
    function latest(bytes32 pair) external view returns (uint96 price, uint64 round) {
        Answer answer = latestAnswer(pair);
        return (answer.price(), answer.round());
    }

    /// @notice Returns a pair's latest answer, or zero if there is none.
    function latestAnswer(bytes32 pair) public view returns (Answer answer) {
        (, answer,) = _read(_answers[pair]);
    }

    /// @notice Returns a pair's newest answer whose round is at most `round`, or zero if that answer
    /// is not kept. This contract keeps the two latest.
    function findAnswer(bytes32 pair, uint256 round) external view virtual returns (Answer) {
        (, Answer last, Answer before) = _read(_answers[pair]);
        if (last.round() <= round) return last;
        return before.round() <= round ? before : Answer.wrap(0);
    }

    /// @notice Returns everything that a pusher needs, in one call.
    /// @param terms Hashes of `Epoch` structs.
    /// @return time The block time.
    /// @return newestTerms The value of `newest`.
    /// @return ends The value of `left` for each of `terms`.
    /// @return answers The latest answer of each of `pairs`.
    function getState(bytes32[] calldata terms, bytes32[] calldata pairs)
        external
        view
        returns (uint256 time, bytes32 newestTerms, uint256[] memory ends, Answer[] memory answers)
    {
        ends = new uint256[](terms.length);
        for (uint256 i = 0; i < terms.length; ++i) ends[i] = left[terms[i]];
        answers = new Answer[](pairs.length);
        for (uint256 i = 0; i < pairs.length; ++i) answers[i] = latestAnswer(pairs[i]);
        return (block.timestamp, newest, ends, answers);
    }

    /// @dev Stores `answer` and returns true, unless the pair's latest answer is at least as new.
    function _store(bytes32 pair, Answer answer) internal virtual returns (bool) {
        Answer[2] storage slots = _answers[pair];
        (uint256 older, Answer last, Answer before) = _read(slots);
        if (!answer.supersedes(last)) return false;
        if (last.round() == 0) {
            // Allocate both slots now, so that all later updates cost the same.
            slots[older ^ 1] = answer;
        } else if (last.round() >= answer.round()) {
            // An earlier epoch signed rounds past its end before the handover arrived. Drop them.
            slots[older ^ 1] = before.round() < answer.round() ? before : answer;
        }
        slots[older] = answer;
        return true;
    }

    function _read(Answer[2] storage slots) private view returns (uint256 older, Answer last, Answer before) {
        (Answer first, Answer second) = (slots[0], slots[1]);
        return first.supersedes(second) ? (1, first, second) : (0, second, first);
    }

    function _follow(Epoch memory next) private {
        if (next.minimumSigners == 0) revert TooFewSigners();
        if (newest != 0) left[newest] = next.start;
        previous = newest;
        newest = keccak256(abi.encode(next));
        left[newest] = type(uint256).max;
        emit Followed(next.id, next);
    }

    function _check(Epoch calldata epoch, bytes32 what, Signed calldata signed) private view {
        bytes32 digest = keccak256(abi.encodePacked(hex"1901", DOMAIN, what));
        uint256 count = 0;
        uint256 members = signed.members;
        for (uint256 i = 0; members != 0; ++i) {
            if (members & 1 == 1) {
                bytes32[2] calldata signature = signed.signatures[count++];
                if (ECDSA.recover(digest, signature[0], signature[1]) != epoch.signers[i]) revert NotSigned(i);
            }
            members >>= 1;
        }
        if (count < epoch.minimumSigners) revert TooFewSigners();
    }

    function _getRoot(Price calldata given) private pure returns (bytes32) {
        bytes32 leaf = keccak256(bytes.concat(keccak256(abi.encode(given.pair, given.price))));
        return MerkleProof.processProofCalldata(given.proof, leaf);
    }
}
