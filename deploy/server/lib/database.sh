# The database: its set-up, and how its handovers and prices are saved and loaded.
#
# Loading only adds rows, so it can be repeated, in any order, and while the node runs.

#: A copy of the table `epochs`. A replaced key cannot sign its handovers again, so they are kept
#: with the network file, where they outlive `docker compose down --volumes`.
HANDOVERS=network/epochs.csv
EPOCH_COLUMNS='hash, network_id, epoch, previous, start_time, document, handover'

#: The tables that a restore fills. The others describe one database, and not its prices.
#: tests/integration/test_migrate.py lists those, and fails for a table that is in neither list.
PRICE_TABLES=(epochs prices packed_reports packed_pairs packed_ids candles)

# postgres PROGRAM [OPTION]…: run one of Postgres's programs as the owner of the tables.
postgres() {
    docker compose exec -T postgres "$1" --username prices_owner "${@:2}"
}

# sql STATEMENT…: run statements in one transaction, and print their results.
sql() {
    postgres psql --dbname prices --quiet --no-align --tuples-only --single-transaction \
        --set ON_ERROR_STOP=1 "${@/#/--command=}"
}

is_database_running() {
    postgres pg_isready --quiet --host 127.0.0.1 </dev/null &>/dev/null
}

# Generate the passwords that are missing, start Postgres, and create its roles and tables.
make_database() {
    shell setup '
        umask 027
        cd /srv/passwords
        for role in admin owner writer reader; do
            [ -s $role ] || od -An -N24 -w24 -tx1 /dev/urandom | tr -d " " >$role
        done
        save_url() {
            echo "postgresql://prices_$1:$(cat $1)@postgres/prices" >$2/database-url.tmp
            sync $1 $2/database-url.tmp
            mv $2/database-url.tmp $2/database-url
        }
        save_url owner /srv/owner
        save_url writer /srv/member' </dev/null
    end_backoff postgres
    docker compose up --detach --wait postgres
    docker compose exec -T --env PGOPTIONS=--client-min-messages=warning postgres sh -ec '
        cd /srv/passwords
        PRICES_OWNER_PASSWORD=$(cat owner) PRICES_WRITER_PASSWORD=$(cat writer) \
            PRICES_READER_PASSWORD=$(cat reader) psql --quiet --username postgres' <../roles.sql
    shell migrate 'gossip-price migrate' </dev/null >/dev/null
    load_saved_handovers
}

load_saved_handovers() {
    shell setup '[ ! -e "/srv/$1" ] || cat "/srv/$1"' "$HANDOVERS" </dev/null | load_handovers
}

# Add the handovers on standard input that the database lacks.
load_handovers() {
    sql "CREATE TEMPORARY TABLE saved (LIKE epochs)" \
        "COPY saved ($EPOCH_COLUMNS) FROM STDIN (FORMAT csv)" \
        "INSERT INTO epochs SELECT * FROM saved WHERE handover IS NOT NULL
         ON CONFLICT (hash) DO UPDATE SET handover = excluded.handover WHERE epochs.handover IS NULL"
}

# Update the copy of the handovers. If that fails, the earlier copy stays.
save_handovers() {
    load_saved_handovers || return # A database whose set-up was interrupted lacks them.
    sql "COPY (SELECT $EPOCH_COLUMNS FROM epochs ORDER BY epoch, hash) TO STDOUT (FORMAT csv)" \
        </dev/null >"$scratch/epochs.csv" || return
    shell setup 'cd /srv; cat >"$1.tmp"; sync "$1.tmp"; mv "$1.tmp" "$1"' "$HANDOVERS" \
        <"$scratch/epochs.csv"
}

# Print a dump of the whole database, whose INSERT statements skip the rows that exist.
dump_prices() {
    postgres pg_dump --format custom --column-inserts --rows-per-insert 100 \
        --on-conflict-do-nothing prices </dev/null
}

# is_dump_of NETWORK_ID FILE
is_dump_of() {
    local epochs
    epochs=$(postgres pg_restore --data-only --table epochs --file - <"$2") || return
    [[ $epochs = *"$1"* ]]
}

# load_prices FILE: add all of a dump's prices, or none.
load_prices() {
    postgres pg_restore --dbname prices --data-only --single-transaction \
        "${PRICE_TABLES[@]/#/--table=}" <"$1" || return
    # This table alone has no key by which the dump could skip a row.
    sql "DELETE FROM packed_ids AS later USING packed_ids AS earlier WHERE later.ctid > earlier.ctid
         AND (later.day, later.bucket, later.entries) = (earlier.day, earlier.bucket, earlier.entries)" \
        </dev/null
}
