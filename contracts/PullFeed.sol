// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";
import {AbstractPyth} from "@pythnetwork/pyth-sdk-solidity/AbstractPyth.sol";
import {PythErrors} from "@pythnetwork/pyth-sdk-solidity/PythErrors.sol";
import {PythStructs} from "@pythnetwork/pyth-sdk-solidity/PythStructs.sol";

import {Epoch, Price, PriceNetwork, Signed, hashSignerSet} from "./PriceNetwork.sol";

/// @notice A pair with a band, and how it appears in Pyth's interface.
/// @param pair The pair's name in ASCII, right-padded with zeros. `low` and `high` name its edges.
/// @param decimals Decimals of the price and the confidence, at most 18.
struct Feed {
    bytes32 id;
    bytes32 pair;
    bytes32 low;
    bytes32 high;
    uint8 decimals;
}

/// @title Pyth-compatible prices of one gossip-price network
/// @notice Anyone can submit prices with a quorum's signatures, without a fee. The contract has no
/// owner and cannot be upgraded. It trusts the signers that `network` trusts, and reads no price
/// from it, because anyone can store a price there without its band. A band that the constructor
/// did not list has its pair's name as its ID, and eight decimals.
/// @dev One element of update data is the calldata of `PriceNetwork.update`, in which each price
/// is followed by its low and its high edge. docs/pyth.md lists the differences from Pyth.
contract PullFeed is AbstractPyth {
    /// @dev Fills one storage word. A round of zero means that there is no price.
    struct Quote {
        int64 price;
        uint64 conf;
        uint48 round;
        uint48 periodStart;
        uint8 decimals;
        bool isListed;
    }

    /// @dev A verified quote. The ID is zero for a price that this contract skips.
    struct Update {
        bytes32 id;
        Quote quote;
    }

    PriceNetwork public immutable network;
    /// @notice A unique price must be from a round that is a multiple of this many seconds.
    uint64 public immutable grid;
    uint256 public constant singleUpdateFeeInWei = 0;

    bytes32 private constant REPORT = keccak256("Report(bytes32 epoch,uint64 round,bytes32 prices)");
    uint8 private constant UNLISTED_DECIMALS = 8;
    bytes32 private immutable DOMAIN;
    /// @dev A PriceNetwork of version 2 records no periods, so each epoch counts as one.
    bool private immutable IS_VERSION_2;

    mapping(bytes32 pair => bytes32 id) private _listedIds;
    mapping(bytes32 id => Quote) private _quotes;

    event Listed(bytes32 indexed id, Feed feed);

    error NoAverages();
    error RefundFailed();

    /// @dev Nobody could withdraw ether, so it returns to the caller, after all state changes. Pyth
    /// keeps it, so some consumers forward ether that they cannot take back. The transaction's sender
    /// then gets it, with only the stipend of 2,300 gas, which is too little to reenter the consumer.
    modifier refunds() {
        _;
        if (msg.value != 0) {
            (bool isRefunded,) = msg.sender.call{value: msg.value}("");
            if (!isRefunded) (isRefunded,) = tx.origin.call{value: msg.value, gas: 0}("");
            if (!isRefunded) revert RefundFailed();
        }
    }

    /// @notice Before relying on a deployment, check it with `gossip-price check-deployment`.
    /// @param network_ A PriceNetwork of version 2 or 3. Version 1 does not revoke keys.
    /// @param networkId The network's ID, used as the EIP-712 domain salt.
    constructor(PriceNetwork network_, bytes32 networkId, uint64 grid_, Feed[] memory feeds) {
        uint256 version = network_.version();
        if ((version != 2 && version != 3) || grid_ == 0) revert PythErrors.InvalidArgument();
        IS_VERSION_2 = version == 2;
        network = network_;
        grid = grid_;
        bytes32 domainType = keccak256("EIP712Domain(string name,string version,bytes32 salt)");
        DOMAIN = keccak256(abi.encode(domainType, keccak256("gossip-price"), keccak256("1"), networkId));
        for (uint256 i = 0; i < feeds.length; ++i) {
            Feed memory feed = feeds[i];
            if (feed.id == 0 || feed.decimals > 18) revert PythErrors.InvalidArgument();
            if (!_isBand(feed.pair, feed.low, feed.high)) revert PythErrors.InvalidArgument();
            if (_quotes[feed.id].isListed || _listedIds[feed.pair] != 0) revert PythErrors.InvalidArgument();
            _listedIds[feed.pair] = feed.id;
            _quotes[feed.id] = Quote(0, 0, 0, 0, feed.decimals, true);
            emit Listed(feed.id, feed);
        }
    }

    /// @notice Stores each price that is from a later round than the stored one, or with which a later
    /// signer set corrects it. An unlisted price that eight decimals do not suit is skipped.
    /// @dev Reverts with PriceFeedNotFound if the data has only such prices, so that a misconfigured
    /// pusher fails instead of paying for nothing.
    function updatePriceFeeds(bytes[] calldata updateData) public payable override refunds {
        bool isKnown = updateData.length == 0;
        for (uint256 i = 0; i < updateData.length; ++i) {
            Update[] memory updates = _verify(updateData[i]);
            for (uint256 j = 0; j < updates.length; ++j) {
                if (updates[j].id == 0) continue;
                _store(updates[j]);
                isKnown = true;
            }
        }
        if (!isKnown) revert PythErrors.PriceFeedNotFound();
    }

    /// @notice Calls `updatePriceFeeds` if the price of one of `ids` is missing or older than its time.
    /// @dev Reverts with PriceFeedNotFound if none of `ids` has a price afterwards. Otherwise a
    /// pusher would keep paying for an ID that only the nodes know.
    function updatePriceFeedsIfNecessary(bytes[] calldata updateData, bytes32[] calldata ids, uint64[] calldata times)
        external payable override
    {
        if (ids.length != times.length) revert PythErrors.InvalidArgument();
        uint256 i = 0;
        while (i < ids.length && priceFeedExists(ids[i]) && _quotes[ids[i]].round >= times[i]) ++i;
        if (i == ids.length) revert PythErrors.NoFreshUpdate();
        updatePriceFeeds(updateData);
        for (i = 0; i < ids.length; ++i) {
            if (priceFeedExists(ids[i])) return;
        }
        revert PythErrors.PriceFeedNotFound();
    }

    /// @notice Returns the first price of each ID whose round is from `min` to `max`. Stores nothing.
    function parsePriceFeedUpdates(bytes[] calldata updateData, bytes32[] calldata ids, uint64 min, uint64 max)
        external payable override returns (PythStructs.PriceFeed[] memory feeds)
    {
        (feeds,) = parsePriceFeedUpdatesWithConfig(updateData, ids, min, max, false, false, false);
    }

    /// @notice Like `parsePriceFeedUpdates`, but admits only the first multiple of `grid` from `min`.
    /// @dev A report does not name its predecessor, so any wider rule would let the sender choose.
    /// A round belongs to one signer set at a time, but `follow` can move it to the next one.
    function parsePriceFeedUpdatesUnique(bytes[] calldata updateData, bytes32[] calldata ids, uint64 min, uint64 max)
        external payable override returns (PythStructs.PriceFeed[] memory feeds)
    {
        (feeds,) = parsePriceFeedUpdatesWithConfig(updateData, ids, min, max, true, false, false);
    }

    /// @param isUnique Whether to apply the rule of `parsePriceFeedUpdatesUnique`.
    /// @param isMinimal Whether the data must have exactly as many prices as there are IDs.
    /// @param stores Whether to store the returned prices, as `updatePriceFeeds` would.
    /// @return feeds The price of each ID.
    /// @return slots The round of each price, in place of Pyth's slot number.
    function parsePriceFeedUpdatesWithConfig(
        bytes[] calldata updateData, bytes32[] memory ids, uint64 min, uint64 max,
        bool isUnique, bool isMinimal, bool stores
    ) public payable refunds returns (PythStructs.PriceFeed[] memory feeds, uint64[] memory slots) {
        Update[] memory found = isUnique
            ? _select(updateData, ids, _roundUp(min), _roundUp(min) < max ? _roundUp(min) : max, isMinimal)
            : _select(updateData, ids, min, max, isMinimal);
        feeds = new PythStructs.PriceFeed[](ids.length);
        slots = new uint64[](ids.length);
        for (uint256 i = 0; i < ids.length; ++i) {
            if (found[i].id == 0) revert PythErrors.PriceFeedNotFoundWithinRange();
            if (stores) _store(found[i]);
            feeds[i] = _describe(found[i]);
            slots[i] = found[i].quote.round;
        }
    }

    /// @notice Returns the stored price, whatever its age. `emaPrice` is zero.
    function queryPriceFeed(bytes32 id) public view override returns (PythStructs.PriceFeed memory) {
        if (!priceFeedExists(id)) revert PythErrors.PriceFeedNotFound();
        return _describe(Update(id, _quotes[id]));
    }

    /// @notice Returns the ID and decimals under which a pair's prices are stored. The ID is zero if
    /// the pair is not listed and another pair is listed under its name.
    function getFeed(bytes32 pair) public view returns (bytes32 id, uint8 decimals, bool isListed) {
        id = _listedIds[pair];
        if (id != 0) return (id, _quotes[id].decimals, true);
        return (_quotes[pair].isListed ? bytes32(0) : pair, UNLISTED_DECIMALS, false);
    }

    /// @notice Returns whether a price is stored.
    function priceFeedExists(bytes32 id) public view override returns (bool) {
        return _quotes[id].round != 0;
    }

    /// @notice Returns the age in seconds above which the deprecated `getPrice` reverts.
    function getValidTimePeriod() public pure override returns (uint256) {
        return 60;
    }

    function getUpdateFee(bytes[] calldata) external pure returns (uint256) {
        return 0;
    }

    function getUpdateFee(uint256) external pure returns (uint256) {
        return 0;
    }

    /// @dev AbstractPyth's other EMA getters call this one.
    function getEmaPriceUnsafe(bytes32) public pure override returns (PythStructs.Price memory) {
        revert NoAverages();
    }

    function getTwapUpdateFee(bytes[] calldata) external pure returns (uint256) {
        revert NoAverages();
    }

    function parseTwapPriceFeedUpdates(bytes[] calldata, bytes32[] calldata)
        external payable override returns (PythStructs.TwapPriceFeed[] memory)
    {
        revert NoAverages();
    }

    /// @dev A later period may lower the round, so that outgoing keys can neither lock a feed with a
    /// future round nor leave a false price behind. Its old reports must not replace a current price,
    /// though, which is stored under the earlier period if `follow` came late.
    function _store(Update memory update) private {
        (Quote memory quote, Quote storage last) = (update.quote, _quotes[update.id]);
        if (quote.periodStart < last.periodStart) return;
        if (quote.periodStart == last.periodStart && quote.round <= last.round) return;
        bool mayLowerRound = last.round > block.timestamp || quote.round + 1 hours > block.timestamp;
        if (quote.round < last.round && !mayLowerRound) return;
        _quotes[update.id] = quote;
        emit PriceFeedUpdate(update.id, quote.round, quote.price, quote.conf);
    }

    /// @dev Verifies all data and returns each ID's first update in the range, or zero. As in Pyth's
    /// contract, a repeated ID finds none.
    function _select(bytes[] calldata updateData, bytes32[] memory ids, uint256 min, uint256 max, bool isMinimal)
        private view returns (Update[] memory found)
    {
        found = new Update[](ids.length);
        uint256 count = 0;
        for (uint256 i = 0; i < updateData.length; ++i) {
            Update[] memory updates = _verify(updateData[i]);
            count += updates.length;
            for (uint256 j = 0; j < updates.length; ++j) {
                if (updates[j].quote.round < min || updates[j].quote.round > max) continue;
                uint256 k = 0;
                while (k < ids.length && ids[k] != updates[j].id) ++k;
                if (k < ids.length && found[k].id == 0) found[k] = updates[j];
            }
        }
        if (isMinimal && count != ids.length) revert PythErrors.InvalidArgument();
    }

    /// @dev Verifies one report, and returns one update per band.
    function _verify(bytes calldata data) private view returns (Update[] memory updates) {
        if (bytes4(data) != PriceNetwork.update.selector) revert PythErrors.InvalidUpdateData();
        (Epoch memory epoch, uint64 round, Price[] memory prices, Signed memory signed) =
            abi.decode(data[4:], (Epoch, uint64, Price[], Signed));
        (bool isTrusted, uint64 start) = _findPeriod(epoch, round);
        if (!isTrusted) revert PythErrors.InvalidUpdateDataSource();
        // This also ensures that the round and the period's start fit in 48 bits.
        if (round > block.timestamp + 1 hours) revert PythErrors.InvalidUpdateData();
        if (prices.length == 0 || prices.length % 3 != 0) revert PythErrors.InvalidUpdateData();
        bytes32 root = _getRoot(prices[0]);
        for (uint256 i = 1; i < prices.length; ++i) {
            if (_getRoot(prices[i]) != root) revert PythErrors.InvalidUpdateData();
        }
        _check(epoch, keccak256(abi.encode(REPORT, epoch.id, round, root)), signed);
        updates = new Update[](prices.length / 3);
        for (uint256 i = 0; i < updates.length; ++i) {
            updates[i] = _convert(prices[3 * i], prices[3 * i + 1], prices[3 * i + 2]);
            (updates[i].quote.round, updates[i].quote.periodStart) = (uint48(round), uint48(start));
        }
    }

    /// @dev No signature covers `epoch.start`, so it counts only as part of a hash that `network` has.
    function _findPeriod(Epoch memory epoch, uint64 round) private view returns (bool isTrusted, uint64 start) {
        if (!IS_VERSION_2) return network.findPeriod(hashSignerSet(epoch), epoch.id, round);
        uint256 end = network.left(keccak256(abi.encode(epoch)));
        return (epoch.start <= round && round < end && block.timestamp < end, epoch.start);
    }

    /// @dev Rounds the price down and the confidence up. The caller sets the times.
    function _convert(Price memory mid, Price memory low, Price memory high)
        private view returns (Update memory update)
    {
        (bytes32 id, uint8 decimals, bool isListed) = getFeed(mid.pair);
        uint256 unit = 10 ** (18 - decimals);
        uint256 price = mid.price / unit;
        // Each of the three is a median of its own, so the edges need not enclose the price.
        uint256 width = _max(diff(mid.price, low.price), diff(mid.price, high.price));
        uint256 conf = width == 0 ? 0 : (width - 1) / unit + 1;
        bool isValid = _isBand(mid.pair, low.pair, high.pair) && low.price != 0 && high.price != 0
            && price != 0 && price <= uint64(type(int64).max) && conf != 0 && conf <= type(uint64).max;
        if (isListed && !isValid) revert PythErrors.InvalidUpdateData();
        // Nobody chose an unlisted pair's decimals, so they may take at most 0.1% from its price,
        // and must not fail the update of other pairs.
        if (!isListed && (!isValid || (mid.price % unit) * 1000 > mid.price)) return update;
        update.id = id;
        update.quote = Quote(int64(uint64(price)), uint64(conf), 0, 0, decimals, isListed);
    }

    /// @dev Returns whether `low` and `high` are the name `pair` followed by LOW and HIGH.
    function _isBand(bytes32 pair, bytes32 low, bytes32 high) private pure returns (bool) {
        uint256 bits = 0;
        while (pair << bits != 0) bits += 8;
        // A longer name has no room for the whole suffix.
        if (bits > 28 * 8) return false;
        return low == (pair | bytes32("LOW") >> bits) && high == (pair | bytes32("HIGH") >> bits);
    }

    function _check(Epoch memory epoch, bytes32 what, Signed memory signed) private view {
        bytes32 digest = keccak256(abi.encodePacked(hex"1901", DOMAIN, what));
        uint256 count = 0;
        for (uint256 i = 0; signed.members >> i != 0; ++i) {
            if (signed.members >> i & 1 == 0) continue;
            if (i >= epoch.signers.length || count >= signed.signatures.length) revert PythErrors.InvalidUpdateData();
            bytes32[2] memory signature = signed.signatures[count++];
            (address signer, ECDSA.RecoverError failure,) = ECDSA.tryRecover(digest, signature[0], signature[1]);
            if (failure != ECDSA.RecoverError.NoError) revert PythErrors.InvalidUpdateData();
            if (signer != epoch.signers[i]) revert PythErrors.InvalidUpdateData();
        }
        if (count < epoch.minimumSigners) revert PythErrors.InvalidUpdateData();
    }

    function _max(uint256 a, uint256 b) private pure returns (uint256) {
        return a > b ? a : b;
    }

    function _roundUp(uint256 time) private view returns (uint256) {
        return (time + grid - 1) / grid * grid;
    }

    function _getRoot(Price memory given) private pure returns (bytes32) {
        bytes32 leaf = keccak256(bytes.concat(keccak256(abi.encode(given.pair, given.price))));
        return MerkleProof.processProof(given.proof, leaf);
    }

    function _describe(Update memory update) private pure returns (PythStructs.PriceFeed memory feed) {
        Quote memory quote = update.quote;
        feed.id = update.id;
        feed.price = PythStructs.Price(quote.price, quote.conf, -int32(uint32(quote.decimals)), quote.round);
    }
}
