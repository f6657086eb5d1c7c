#!/bin/sh
# Copies the verifier and its dependencies from the dashboard's static files before packing.
set -eu
page=../node/gossip_price/api/static
rm -rf vendor verify*.js
mkdir vendor
cp -r "$page/vendor/noble-curves" "$page/vendor/noble-hashes" vendor
cp "$page"/verify*.js .
