# `daily`: the backup that cron runs. Its dumps have a directory of their own, which has no keys.
#
# An old dump is deleted because the next one has its prices too. Where that is not so, the dump gets
# a file DUMP.keep beside it, and is never judged again.

DUMPS_KEPT=7

command_daily() {
    local directory file
    require_setup
    archive_at_exit
    directory=~/gossip-price-dumps/$(get_project)
    (umask 077 && mkdir -p "$directory")
    keep_leftover_dumps "$directory"
    file=$directory/gossip-price-$(date -u +%Y%m%dT%H%M%SZ).prices.dump
    save_file "$file" dump_prices || fail "no prices are saved, because of the error above"
    echo "$file"
    keep_dumps_before_losses "$directory"
    delete_old_dumps "$directory"
    final_steps=() # Archive now instead, so that an incomplete archive fails the command.
    archive_changes
    [ -z "$is_incomplete" ]
}

# keep_leftover_dumps DIRECTORY: keep the old dumps that an earlier run did not delete. 0.9.0 left
# those from before a loss without a mark, and deleted the smaller dumps that showed the loss.
keep_leftover_dumps() {
    local dumps=("$1"/gossip-price-*.prices.dump) index
    for ((index = 0; index < ${#dumps[@]} - DUMPS_KEPT; index++)); do
        keep_dump "${dumps[index]}" "an earlier run has kept it"
    done
}

# keep_dumps_before_losses DIRECTORY: keep each dump whose successor may lack some of its prices.
# Every dump without a mark is checked, so that an interrupted run loses no decision.
keep_dumps_before_losses() {
    local dumps=("$1"/gossip-price-*.prices.dump) index dump next id next_id size next_size
    for ((index = 0; index < ${#dumps[@]} - 1; index++)); do
        dump=${dumps[index]}
        next=${dumps[index + 1]}
        [ ! -e "$dump.keep" ] || continue
        id=$(read_store_id "$dump")
        next_id=$(read_store_id "$next")
        size=$(stat -c %s "$dump")
        next_size=$(stat -c %s "$next")
        # Size alone would miss a new database, which the node refills with its largest, newest days.
        if [ "$id" != "$next_id" ]; then
            keep_dump "$dump" "the next dump is from another database, or one of the two is unreadable"
        elif ((next_size * 10 < size * 9)); then
            keep_dump "$dump" "the next dump is smaller by more than a tenth"
        fi
    done
}

# read_store_id FILE: print the random ID of the database that a dump is from, or nothing if the dump
# is unreadable. It is the only bytea value in the table `meta`.
read_store_id() {
    postgres pg_restore --data-only --table meta --file - <"$1" | grep -oE '\\x[0-9a-f]{64}' || true
}

# keep_dump FILE REASON: mark a dump, and report that once.
keep_dump() {
    [ ! -e "$1.keep" ] || return 0
    save_file "$1.keep" echo "$1 stays until you delete it, because $2" ||
        fail "cannot save $1.keep, so no dump is deleted"
    cat "$1.keep" >&2
}

# delete_old_dumps DIRECTORY: delete all but the newest dumps and the marked ones.
delete_old_dumps() {
    local dumps=("$1"/gossip-price-*.prices.dump) index
    for ((index = 0; index < ${#dumps[@]} - DUMPS_KEPT; index++)); do
        [ -e "${dumps[index]}.keep" ] || rm "${dumps[index]}"
    done
}
