# `wallet` and `deploy`: the feed contracts, and the wallet that pays for them.

is_pushing() {
    [ -n "$(docker compose --profile pusher ps --quiet pusher)" ]
}

command_wallet() {
    local urls=()
    require_setup
    read -rp "The chain's RPC URLs, separated by spaces (empty to keep the saved ones): " -a urls || true
    archive_at_exit
    if [ "${#urls[@]}" -gt 0 ]; then
        require_current_image
        shell deploy '
            umask 077
            cat >/tmp/rpc-url
            gossip-price chain --chain-file /tmp/rpc-url
            cp /tmp/rpc-url rpc-url.tmp
            sync rpc-url.tmp
            mv rpc-url.tmp rpc-url' <<<"$(printf '%s\n' "${urls[@]}")" ||
            fail "your input was not saved; check each URL and its API key, and note that" \
                "localhost is the container itself"
    fi
    shell deploy '
        [ -e rpc-url ] || { echo "manage: no RPC URL is saved yet; enter one" >&2; exit 1; }
        [ -e signing.key ] || gossip-price keys new >/dev/null
        gossip-price keys show | grep ^address' </dev/null
    # A running pusher reads the URLs only when it starts.
    [ "${#urls[@]}" -eq 0 ] || ! is_pushing || docker compose restart pusher
}

command_deploy() {
    require_setup
    if wants_help "$@"; then
        shell cli 'gossip-price deploy --help' </dev/null
        return
    fi
    require_manifest
    shell deploy '[ -e signing.key ]' </dev/null || fail "there is no wallet; run ./manage wallet"
    shell deploy '[ -n "$FEE_MAX" ] || [ -e deployment.json ]' </dev/null || ask_for_fee_limit
    archive_at_exit
    if is_pushing; then
        # The feeds that exist need their pusher again, even if this deployment fails.
        final_steps=(start_pusher archive_changes)
        docker compose stop pusher
    fi
    docker compose run --rm -T deploy "$@" </dev/null
    final_steps=(start_pusher archive_changes)
}

ask_for_fee_limit() {
    shell deploy 'gossip-price chain --chain-file rpc-url' </dev/null >&2 || true
    say "nothing was deployed, because no fee limit suits every chain. Choose the most that you" \
        "will pay per gas, in gwei. Updates stop while gas costs more, so allow for a spike" \
        "(\"Choose the fee limit\" in docs/consumers/pusher.md). Then add this line to .env, with" \
        "your number for GWEI:"
    echo "FEE_MAX=GWEI" >&2
    exit 1
}

start_pusher() {
    grep -qs '^COMPOSE_PROFILES=.*pusher' .env ||
        append .env "" "# Keep this line, or Compose ignores the pusher." COMPOSE_PROFILES=pusher
    start pusher 9100
}
