# `daily`: the backup that cron runs. Its dumps have a directory of their own, which has no keys.

DUMPS_KEPT=7

command_daily() {
    local directory file
    require_setup
    archive_at_exit
    directory=~/gossip-price-dumps/$(get_project)
    (umask 077 && mkdir -p "$directory")
    file=$directory/gossip-price-$(date -u +%Y%m%dT%H%M%SZ).prices.dump
    save_file "$file" dump_prices || fail "no prices are saved, because of the error above"
    echo "$file"
    delete_old_dumps "$directory"
    final_steps=() # Archive now instead, so that an incomplete archive fails the command.
    archive_changes
    [ -z "$is_incomplete" ]
}

# delete_old_dumps DIRECTORY: keep the newest dumps, and each one whose successor is smaller by more
# than a tenth. Such a dump has prices that the database has since lost or deleted.
delete_old_dumps() {
    local dumps=("$1"/gossip-price-*.prices.dump) index size next_size
    for ((index = 0; index < ${#dumps[@]} - DUMPS_KEPT; index++)); do
        size=$(stat -c %s "${dumps[index]}")
        next_size=$(stat -c %s "${dumps[index + 1]}")
        ((next_size * 10 < size * 9)) || rm "${dumps[index]}"
    done
}
