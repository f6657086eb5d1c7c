#!/bin/sh
# Record the data in ../releases/c496f34 by running that release for about a minute.
# Usage: record.sh PATH_TO_ITS_GOSSIP_PRICE PATH_TO_PG_DUMP_18
set -eu
release=$1 pg_dump=$2
out=$(cd "$(dirname "$0")/.." && pwd)/releases/c496f34
work=$(mktemp -d)
chmod 755 "$work"
data=$work/data
prices=http://127.0.0.1:23501/api/v1/prices

wait_for_epoch() {
    until curl -fs "$prices/latest?pair=ETH-USD" | grep -q "\"epoch\":$1,"; do sleep 1; done
}

"$release" up -f "$out/recorded.yaml" --feed simulated --data "$data" --port 23500 --for 3m &
network=$!
wait_for_epoch 1
"$release" network next "$data/network.json" --interval 10s --lead 5s --proven
wait_for_epoch 2
sleep 5 # The next round is now proven but not stored: only the journals have it.
curl -fsS "$prices" >"$out/prices.json"
"$pg_dump" --inserts --no-owner "postgresql://postgres@/gossip_price?host=$data/postgres/data" |
    grep -vE '^(--|\\(un)?restrict|SET transaction_timeout|$)' >"$out/database.sql"
kill "$network"
wait "$network"
tar -C "$data" --exclude=postgres --exclude='*lock' --exclude='*.log' --owner=0 --group=0 \
    -czf "$out/data.tar.gz" .
cp "$data/network.json" "$out/network.json"
rm -r "$work"
# The objects that the release's operator rendered for its example manifest.
git -C "$out" show c496f34:tests/golden/operator/network.yaml | gzip -9n >"$out/cluster.yaml.gz"
