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
}

# delete_old_dumps DIRECTORY: keep the newest dumps, and the largest. If the database was replaced
# by an empty one, the largest is the last one with the lost prices.
delete_old_dumps() {
    local dumps=("$1"/gossip-price-*.prices.dump) file largest
    largest=${dumps[0]}
    for file in "${dumps[@]}"; do
        [ "$(stat -c %s "$file")" -lt "$(stat -c %s "$largest")" ] || largest=$file
    done
    [ "${#dumps[@]}" -gt "$DUMPS_KEPT" ] || return 0
    for file in "${dumps[@]:0:${#dumps[@]}-DUMPS_KEPT}"; do
        [ "$file" = "$largest" ] || rm "$file"
    done
}
