# `restore`: add the files of an archive, and the prices of a dump. It replaces nothing.

command_restore() {
    local backup=$scratch/backup
    mkdir "$backup"
    tar -xzpf "$1" -C "$backup" --no-same-owner || fail "nothing was restored: cannot read $1"
    [ -s "$backup/member/signing.key" ] || fail "$1 is not a backup from ./manage backup"
    [ $# = 1 ] || [[ -f $2 && -r $2 ]] || fail "nothing was restored: cannot read $2"
    mkdir -p "$backup"/{network,wallet}
    (
        use_settings_of "$backup"
        require_own_project "restore there, or on another server"
        prepare
        require_no_other_files "$backup"
        local unpack='tar --extract --skip-old-files --directory /srv; sync'
        tar -cf - -C "$backup" member network | shell setup "$unpack"
        tar -cf - -C "$backup" wallet | shell deploy "$unpack"
    )
    restore_settings "$backup"
    make_database
    [ ! -e "$backup/$HANDOVERS" ] || load_handovers <"$backup/$HANDOVERS"
    require_no_broken_links
    [ ! -e "$backup/network/network.json" ] || show_network 2>/dev/null
    [ $# = 1 ] || restore_prices "$2"
    echo "Restored. If this is the newest network file, start with: docker compose up --detach"
    [ ! -e "$backup/member/next" ] ||
        echo "This archive is from an unfinished rotation. Use a newer one if you have it. Otherwise" \
            "start, and run ./manage rotate unless the pusher reports wrong_network."
}

# use_settings_of DIRECTORY: a backup's settings can name the project and its volumes, and so decide
# where the keys go.
use_settings_of() {
    local file
    [ ! -e "$1/.env" ] || export COMPOSE_ENV_FILES=$1/.env
    for file in "$1"/compose.override.y*ml; do
        [ ! -e "$file" ] || export COMPOSE_FILE=$PWD/compose.yaml:$file
    done
}

# require_no_other_files DIRECTORY: what this server has must be identical to the backup.
require_no_other_files() {
    local file
    mkdir "$scratch/server"
    collect_volumes "$scratch/server"
    collect_settings "$scratch/server" || fail "nothing was restored; move the files named above away"
    rm -f "$scratch/server/$HANDOVERS" # These are merged.
    # An archive of 0.7.0 omits the override, so its user puts it back by hand.
    compgen -G "$1/compose.override.y*ml" >/dev/null || rm -f "$scratch/server"/compose.override.y*ml
    while IFS= read -r file; do
        cmp -s "$scratch/server/$file" "$1/$file" ||
            fail "nothing was restored: this server has a ${file#./} that differs from the" \
                "backup's. To add only prices, pass a new archive from ./manage backup. Otherwise" \
                "move the file away, or see \"Erase a server\" in docs/guides/operate-one-server.md"
    done < <(cd "$scratch/server" && find . -type f)
}

# restore_settings DIRECTORY
restore_settings() {
    local name
    rmdir config 2>/dev/null || true # An empty one would keep the backup's mode or link out.
    for name in "${SETTINGS[@]}"; do
        [ -e "$1/$name" ] || [ -L "$1/$name" ] || continue
        tar -cf - -C "$1" "$name" | tar -xpf - --skip-old-files --keep-directory-symlink --no-same-owner ||
            fail "cannot restore $name; correct the error above, and repeat this command"
    done
    [ -d config ] || [ -L config ] || install -d -m 755 config
}

# An archive of 0.7.0 has links in place of the files to which they point.
require_no_broken_links() {
    local links
    links=$(find -L "${SETTINGS[@]}" -type l -printf '%p -> %l; ' 2>/dev/null) || true
    [ -z "$links" ] ||
        fail "the keys are restored, but the backup has only these links: ${links}put their" \
            "targets in place, and repeat this command"
}

# restore_prices FILE
restore_prices() {
    local network_id
    network_id=$(show_network --json 2>/dev/null | read_field networkId | sort -u) ||
        fail "the keys are restored, but not the prices, because the archive has no network file"
    is_dump_of "$network_id" "$1" ||
        fail "the keys are restored, but not the prices: $1 is not a dump of this network"
    echo "Loading the prices." >&2
    load_prices "$1" ||
        fail "the keys are restored, but not the prices; correct the error above, and repeat this command"
}
