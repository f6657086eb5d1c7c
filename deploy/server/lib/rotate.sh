# `rotate`: replace the keys of a sole member.
#
# Consecutive quorums must overlap, so a new key joins in an epoch that both keys must sign, and the
# old one leaves in a second. Until then, a second node runs the new key.
#
# Every step can be repeated. The member's volume and the network file say how far a rotation got:
#
#   next/      the new keys, until they take the place of the old ones
#   retired    the checksum of the old key, from the start of that exchange to the end

#: Time for the second node to connect, and for the pusher to submit a handover.
ROTATION_LEAD=30s
UNFINISHED="the rotation is not finished; correct the cause, and repeat this command"

command_rotate() {
    local retired
    is_resumed=yes
    require_setup
    require_manifest
    exec 9<.
    flock --nonblock 9 || fail "another ./manage rotate is running"
    require_current_image
    second_node=$(get_project)-next-key
    if shell setup '[ -e /srv/member/retired ]' </dev/null; then
        say "finishing the interrupted rotation, whose new key is already active"
        archive_at_exit
    else
        require_sole_member
        archive_at_exit
        hand_over_to_new_keys
    fi
    retired=$(exchange_keys)
    # Compose would first run the migration, and the next round could begin meanwhile.
    docker compose ps --all --quiet node | xargs -r docker start >/dev/null
    start node 8080
    archive_changes
    [ -z "$is_incomplete" ] || fail "$UNFINISHED"
    final_steps=()
    report_rotation "$retired"
}

list_members() {
    show_network --json | read_field address
}

# show_keys DIRECTORY: print the public entry of the keys in a directory of the member's volume.
show_keys() {
    shell setup 'gossip-price keys show --data "/srv/member/$1" --json' "$1" </dev/null
}

require_sole_member() {
    local members own
    members=$(list_members 2>/dev/null) || fail "this server has no network; run ./manage init"
    own=$({ show_keys .; show_keys next 2>/dev/null || true; } | read_field address)
    ! grep -qvxF "$own" <<<"$members" ||
        fail "the network has other members, who must approve a new key; see \"Rotate a key\" in" \
            "docs/run/organisations.md"
}

# Return as soon as the new key has signed a price alone, which leaves a whole round to restart.
hand_over_to_new_keys() {
    local old new address members
    old=$(show_keys .)
    members=$(list_members 2>/dev/null)
    if [ "$members" = "$(read_field address <<<"$old")" ]; then
        is_resumed=
        make_next_keys
    fi
    new=$(show_keys next)
    address=$(read_field address <<<"$new")
    start node 8080
    start_second_node "$(read_field peerId <<<"$old")"
    while true; do
        archive_changes
        members=$(list_members 2>/dev/null)
        [[ $members != *"$address"* ]] || wait_for_handover
        if [ "$members" = "$address" ]; then
            wait_for_price "$second_node"
            return
        fi
        wait_for_price node
        append_epoch "$old" "$new"
    done
}

# append_epoch OLD NEW: append the next epoch on the way from one member's entry to another.
append_epoch() {
    # Exit code 1 means "not yet": the node counts a new member as online only after its heartbeat,
    # which can take a minute.
    shell cli '
        echo "$1" >/tmp/old.json
        echo "$2" >/tmp/new.json
        for attempt in $(seq 40); do
            gossip-price network next network.json --remove /tmp/old.json --add /tmp/new.json \
                --url http://node:8080 --lead "$3" --proven >/tmp/log 2>&1 && exit
            [ $? = 1 ] || break
            sleep 3
        done
        cat /tmp/log >&2
        exit 1' "$1" "$2" "$ROTATION_LEAD" </dev/null || fail "$UNFINISHED"
}

# An earlier attempt's keys are in no epoch, but in archives that may have leaked since.
make_next_keys() {
    archive_changes # After a restore of an outdated network file, they may be the contracts' keys.
    remove_second_node
    shell setup '
        cd /srv/member
        rm -rf /var/lib/gossip-price/next.sqlite* next next.tmp
        gossip-price keys new --data next.tmp >/dev/null
        # The new key continues the waits for withheld prices, and the timers of frozen ones.
        for file in waits waits.accepted unchanged; do
            from=/var/lib/gossip-price/journal.sqlite.$file
            [ ! -e $from ] || cp $from /var/lib/gossip-price/next.sqlite.$file
        done
        mv next.tmp next
        sync . /var/lib/gossip-price' </dev/null
}

# start_second_node PEER_ID: run the new key with the node's settings, and connect it to the node.
# It outlives an interruption of this command, because prices need it.
start_second_node() {
    remove_second_node
    docker compose --progress quiet run --detach --no-deps --name "$second_node" \
        --env GP_SIGNINGKEY_FILE=/srv/member/next/signing.key \
        --env GP_IDENTITYKEY_FILE=/srv/member/next/identity.key \
        --env GP_JOURNAL_FILE=/var/lib/gossip-price/next.sqlite \
        --env "GP_BOOTSTRAPADDR=/dns4/node/tcp/8000/p2p/$1" node </dev/null >/dev/null
    wait_for_port 8080 docker exec "$second_node" && return
    docker logs --tail 5 "$second_node" >&2
    fail "the node for the new key does not start; correct what its log names, and repeat this command"
}

# wait_for_price HOST. While no pair is due, the handovers alone show that both keys work.
wait_for_price() {
    shell cli 'gossip-price network wait network.json --allow-idle --url "http://$1:8080"' "$1" \
        </dev/null || fail "$UNFINISHED"
}

remove_second_node() {
    [ -n "$(docker ps --all --quiet --filter "name=^$second_node$")" ] || return 0
    docker stop "$second_node" >/dev/null
    docker rm "$second_node" >/dev/null
}

# Wait until the database has the handover to the newest epoch. Without it, contracts and verifiers
# cannot follow, and only the old key can sign it.
wait_for_handover() {
    local previous stored deadline=$((SECONDS + 120))
    previous=$(show_network --json 2>/dev/null | read_field previous)
    while [ "$SECONDS" -lt "$deadline" ]; do
        stored=$(sql "SELECT handover IS NOT NULL FROM epochs WHERE hash = '$previous'" </dev/null)
        [ "$stored" != t ] || return 0
        sleep 1
    done
    fail "the database has no handover to the newest epoch; correct what \`docker compose exec node" \
        "gossip-price status\` names, and repeat this command"
}

# Give the node the second node's keys and journal, and print the checksum of the old key.
exchange_keys() {
    docker compose stop node >&2
    remove_second_node
    # A journal belongs to one key. Its files are linked first and unlinked last, because a journal
    # without its write-ahead log would have forgotten votes. The evidence of past rounds stays.
    shell setup '
        cd /srv/member
        if [ ! -e retired ]; then
            sha256sum <signing.key >retired.tmp
            sync retired.tmp
            mv retired.tmp retired
            sync .
        fi
        cd /var/lib/gossip-price
        if [ -e next.sqlite ]; then
            rm -f journal.sqlite journal.sqlite-wal journal.sqlite-shm
            [ ! -e next.sqlite-wal ] || ln next.sqlite-wal journal.sqlite-wal
            ln next.sqlite journal.sqlite
            for file in waits waits.accepted unchanged; do
                [ ! -e next.sqlite.$file ] || mv next.sqlite.$file journal.sqlite.$file
            done
            sync .
            rm next.sqlite
        fi
        rm -f next.sqlite*
        cd /srv/member
        for key in signing.key identity.key; do
            [ ! -e next/$key ] || mv next/$key $key
        done
        rm -rf next
        sync .
        cat retired' </dev/null
}

# report_rotation CHECKSUM
report_rotation() {
    local is_followed=yes when=Then
    wait_for_contracts || is_followed=
    [ -n "$is_followed" ] || when="Only once the contracts have the new key,"
    show_network 2>/dev/null
    echo
    [ -z "$is_resumed" ] ||
        echo "This finished an earlier rotation, and generated no key. If the server or an archive" \
            "may have leaked since that rotation began, run ./manage rotate once more."
    echo "The key is replaced. Copy the newest archive in $archives to another machine."
    echo "$when destroy these archives, their copies and any older one, which have the old key:"
    list_archives_with "$1"
    shell setup 'rm /srv/member/retired' </dev/null
    [ -n "$is_followed" ] ||
        fail "the contracts may still accept the old key, as reported above; read" \
            "\`docker compose logs pusher\`, and do not repeat this command"
}

# Wait for the pusher to tell the contracts, if there are any, about the new key.
wait_for_contracts() {
    shell deploy '
        [ -e deployment.json ] || exit 0
        for pause in 5 10 15 30 0; do
            gossip-price check-deployment --chain-file rpc-url --record deployment.json \
                --network /srv/network/network.json --url http://node:8080 >/tmp/log 2>&1 && exit
            sleep $pause
        done
        cat /tmp/log >&2
        exit 1' </dev/null
}
