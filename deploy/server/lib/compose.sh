# The Compose project: its name, its image and its containers.

#: The name in compose.yaml.
DEFAULT_PROJECT=gossip-price-server
#: Replaces the port 9100 in compose.yaml, where node exporter may answer in the pusher's place. This
#: one is above the ports of Prometheus exporters, and below the ephemeral ones.
NEW_PUSHER_ADDRESS=127.0.0.1:28180

say() {
    echo "manage: $*" >&2
}

fail() {
    say "$@"
    exit 1
}

# shell SERVICE SCRIPT [ARGUMENT]…: run a script in a new container of a service, with this
# standard input.
shell() {
    docker compose --progress quiet run --rm --no-deps -T --entrypoint sh "$1" -euc "$2" sh "${@:3}"
}

# read_field NAME: print each string that has this name in the JSON on standard input.
read_field() {
    grep -o "\"$1\": *\"[^\"]*" | cut -d '"' -f 4
}

# append FILE LINE…: under sudo, a new file still belongs to the owner of the clone.
append() {
    [ -e "$1" ] || { : >"$1" && chown --quiet --reference=. "$1"; } || true
    printf '%s\n' "${@:2}" >>"$1"
}

wants_help() {
    [[ " $* " = *" --help "* || " $* " = *" -h "* ]]
}

get_project() {
    docker compose config | sed -n 's/^name: "\?\([^"]*\).*/\1/p'
}

# is_set VARIABLE: whether the environment or .env gives it to Compose.
is_set() {
    [ -n "${!1:-}" ] || grep -Eqs "^\s*(export\s+)?$1\b" .env
}

# Give this clone its own containers and keys, unless it has a name or the default one has keys.
# Only such a project gets another pusher address, because no cron line requests the default yet.
name_new_project() {
    local project volumes
    ! is_set COMPOSE_PROJECT_NAME || return 0
    project=$(get_project)
    [ "$project" = "$DEFAULT_PROJECT" ] || return 0
    # `volume inspect` would also fail while Docker is unreachable, and the keys would be abandoned.
    volumes=$(docker volume ls --quiet)
    ! grep -qx "${DEFAULT_PROJECT}_member" <<<"$volumes" || return 0
    # The name comes last, because a repeated command skips this function once there is one.
    is_set PUSHER_ADDRESS || append .env "" "PUSHER_ADDRESS=$NEW_PUSHER_ADDRESS"
    project=gossip-price-$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')
    append .env "" "# Keep this line. It selects the containers and keys." "COMPOSE_PROJECT_NAME=$project"
    say "this clone is now the new project $project, with keys of its own"
}

require_manifest() {
    [ -f config/manifest.yaml ] ||
        fail "there is no manifest; add yours with: install -D -m 644 FILE $PWD/config/manifest.yaml"
}

is_set_up() {
    docker volume inspect "$(get_project)_member" &>/dev/null
}

require_setup() {
    local project
    project=$(get_project)
    is_set_up ||
        fail "the project $project is not set up; begin with ./manage init, keys or restore, or" \
            "if it was set up, put its COMPOSE_PROJECT_NAME back into .env; the directories in" \
            "$HOME/gossip-price-backups have the projects' names"
}

# require_own_project REMEDY: clones with the same project name have the same containers and keys.
require_own_project() {
    local project owner
    project=$(get_project)
    owner=$(docker ps --all --last 1 --filter "label=com.docker.compose.project=$project" \
        --format '{{.Label "com.docker.compose.project.working_dir"}}')
    [ ! -d "$owner" ] || [ "$owner" -ef . ] || fail "the project $project belongs to $owner; $1"
}

# After `git pull`, the image may lack commands that these scripts use.
require_current_image() {
    local wanted built
    wanted=$(sed -n 's/^version = "\(.*\)"/\1/p' ../../pyproject.toml)
    built=$(shell cli 'gossip-price --version' </dev/null)
    [ "$built" = "gossip-price $wanted" ] ||
        fail "the image has $built; build this clone's first, with: docker compose up --detach --build"
}

# Build the image, and create the volumes that Compose does not manage.
prepare() {
    local project volume
    echo "Building the image. The first build takes a few minutes." >&2
    docker compose build node >&2
    project=$(get_project)
    for volume in member network wallet; do
        docker volume create "${project}_$volume" >/dev/null
    done
}

# Docker waits up to a minute before it retries a container that keeps failing, even on `up`.
end_backoff() {
    [ -z "$(docker compose ps --quiet --status restarting "$1")" ] || docker compose stop "$1"
}

# wait_for_port PORT EXEC…: wait until a container listens. EXEC runs a command in it.
wait_for_port() {
    "${@:2}" timeout 120 bash -c "until : </dev/tcp/127.0.0.1/$1; do sleep 0.2; done" \
        </dev/null &>/dev/null
}

# start SERVICE PORT: start a service, and fail with its log unless it gets as far as listening.
start() {
    end_backoff "$1"
    docker compose up --detach "$1"
    wait_for_port "$2" docker compose exec -T "$1" && return
    docker compose logs --tail 5 "$1" >&2
    fail "the $1 does not start; correct what its log names, and repeat this command"
}
