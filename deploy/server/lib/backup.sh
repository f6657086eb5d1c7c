# Archives: `backup`, and those that the other commands save by themselves.
#
# An archive omits the journal, because a member with an old journal would forget its later votes.

#: The user's files in this directory.
SETTINGS=(config .env node.env compose.override.yaml compose.override.yml)
#: The paths of the archives that this clone has saved, for `rotate`.
ARCHIVE_LIST=archives.txt

# collect_volumes DIRECTORY: copy the files that cannot be recreated.
collect_volumes() {
    local script='
        cd /srv
        for file; do [ ! -e "$file" ] || echo "$file"; done | tar --create --files-from -'
    shell setup "$script" member/{,next/}{signing,identity}.key network/network.json "$HANDOVERS" \
        </dev/null | tar -xf - -C "$1"
    shell deploy "$script" wallet/{signing.key,identity.key,rpc-url,deployment.json} \
        </dev/null | tar -xf - -C "$1"
}

# collect_settings DIRECTORY: copy the content of the settings, also behind links. It copies what
# it can, and then fails if a file is unreadable.
collect_settings() {
    local name code=0
    for name in "${SETTINGS[@]}"; do
        if [ -e "$name" ] || [ -L "$name" ]; then
            cp -RLp "$name" "$1/" || code=1
        fi
    done
    return "$code"
}

# Collect an archive's files in $scratch/server. Only a failure to read the keys stops it. The
# others are reported, and set $is_incomplete.
collect_archive() {
    local has_database=yes
    is_incomplete=
    rm -rf "$scratch/server"
    mkdir -m 700 "$scratch/server"
    if ! is_database_running; then
        has_database=
    elif ! save_handovers; then
        say "the archive lacks the handovers since the last backup, because of the error above"
        is_incomplete=yes
    fi
    collect_volumes "$scratch/server"
    if ! collect_settings "$scratch/server"; then
        say "the archive lacks the settings named above; make them readable, and back up again"
        is_incomplete=yes
    fi
    if [ -z "$has_database" ] && [ -e "$scratch/server/network/network.json" ]; then
        say "the database is not running, so the archive lacks the handovers since the last backup"
    fi
}

# save_file FILE COMMAND…: save a command's output, so that the file is whole or absent.
save_file() {
    if ! (umask 077 && "${@:2}" >"$1.partial" && sync "$1.partial"); then
        rm -f "$1.partial"
        return 1
    fi
    mv "$1.partial" "$1"
}

# write_archive DIRECTORY: save the collected files under a new name, and print it.
write_archive() {
    local file
    while file=$1/gossip-price-$(date -u +%Y%m%dT%H%M%SZ).tar.gz && [ -e "$file" ]; do
        sleep 1
    done
    # gzip adds a checksum, without which tar can accept a truncated archive.
    save_file "$file" tar -czf - -C "$scratch/server" . || fail "cannot save an archive in $1"
    append "$ARCHIVE_LIST" "$file" || true
    echo "$file"
}

command_backup() {
    local file prices
    require_setup
    collect_archive
    [ -s "$scratch/server/member/signing.key" ] || fail "this server has no keys to back up"
    (umask 077 && mkdir -p "$1")
    file=$(write_archive "$1")
    prices=${file%.tar.gz}.prices.dump
    if ! is_database_running; then
        say "the database is not running, so no prices are saved"
    elif save_file "$prices" dump_prices; then
        say "saved the prices in $prices; delete old prices files yourself"
    else
        say "no prices are saved, because of the error above"
        is_incomplete=yes
    fi
    echo "$file"
    [ -z "$is_incomplete" ]
}

# --- Automatic archives ---------------------------------------------------------------------------

# Call this before creating a key, an epoch or a contract.
archive_at_exit() {
    archives=~/gossip-price-backups/$(get_project)
    (umask 077 && mkdir -p "$archives" && [ -w "$archives" ]) ||
        fail "nothing was changed, because no archive can be saved in $archives; make it writable"
    final_steps+=(archive_changes)
}

# Save an archive, unless the newest one has the same content.
archive_changes() {
    local file saved=("$archives"/*.tar.gz)
    collect_archive
    [ -s "$scratch/server/member/signing.key" ] || return 0
    rm -rf "$scratch/newest"
    mkdir "$scratch/newest"
    if tar -xzf "${saved[-1]}" -C "$scratch/newest" 2>/dev/null &&
        diff -r "$scratch/newest" "$scratch/server" >/dev/null; then
        return
    fi
    file=$(write_archive "$archives")
    say "saved $file; it has your keys, so encrypt it and copy it to another machine"
}

# list_archives_with CHECKSUM: print the known archives whose member key has this SHA-256.
list_archives_with() {
    local file
    { printf '%s\n' "$archives"/*.tar.gz; cat "$ARCHIVE_LIST" 2>/dev/null || true; } | sort -u |
        while IFS= read -r file; do
            if [ "$(tar -xzOf "$file" ./member/signing.key 2>/dev/null | sha256sum)" = "$1" ]; then
                echo "$file"
            fi
        done
}
