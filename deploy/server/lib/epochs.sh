# `next` and `adopt`: the two ways in which the network file gains an epoch.

# show_network [OPTION]…
show_network() {
    shell cli 'gossip-price network show network.json "$@"' "$@" </dev/null
}

command_next() {
    require_setup
    if wants_help "$@"; then
        shell cli 'gossip-price network next --help' </dev/null
        return
    fi
    wait_for_port 8080 docker compose exec -T node ||
        fail "the node does not run, so no epoch is appended; start it with: docker compose up --detach"
    archive_at_exit
    shell cli 'gossip-price network next network.json --url http://node:8080 "$@"' "$@" </dev/null
}

command_adopt() {
    local proposed answer
    require_setup
    require_manifest
    shell setup '[ -e /srv/member/signing.key ]' </dev/null ||
        fail "this server has no keys; run ./manage keys, or restore a backup"
    proposed=$(cat "$1")
    # The review fails unless the file has every epoch of the current one.
    local review='
        cat >proposed.tmp
        gossip-price network show proposed.tmp $([ ! -e network.json ] || echo --extends network.json)'
    shell cli "$review" <<<"$proposed"
    read -rp "Does every member have this fingerprint, and agree? [y/N] " answer || answer=
    [[ $answer = [yY]* ]] || fail "the file was not adopted"
    archive_at_exit
    # Review it again, because the current file may have gained an epoch during the prompt.
    shell cli "$review >/dev/null; sync proposed.tmp; mv proposed.tmp network.json" <<<"$proposed"
    start_server
}
