# `init` and `keys`: the first keys of a server, and the first epoch of a network.

# Generate the keys that are missing, and print the member's public entry.
make_keys() {
    shell setup '
        if [ -e /srv/member/signing.key ]; then
            gossip-price keys show --data /srv/member --json
        elif [ -e /srv/network/network.json ]; then
            echo "manage: this server has a network file but no keys; restore a backup" >&2
            exit 1
        else
            gossip-price keys new --data /srv/member --json
        fi' </dev/null
}

start_server() {
    make_database
    start node 8080
    docker compose up --detach # the pusher, if there is one
}

command_init() {
    local member
    prepare
    archive_at_exit
    member=$(make_keys)
    shell cli '
        cat >/tmp/member.json
        if [ -e network.json ]; then
            echo "The existing network keeps its pairs and interval. Change them with ./manage next." >&2
        else
            gossip-price network new --data . -f /config/manifest.yaml --add /tmp/member.json \
                --minimum-signers 1 >/dev/null
        fi' <<<"$member"
    start_server
    show_network 2>/dev/null
}

command_keys() {
    prepare
    archive_at_exit
    make_keys
}
