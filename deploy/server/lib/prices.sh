# `sources` and `accept`: what the node would observe, and the prices that it withholds.

# A new container has the current node.env, and also runs while the node does not.
command_sources() {
    is_set_up || prepare
    docker compose --progress quiet run --rm --no-deps -T node \
        sources -f /config/manifest.yaml "$@" </dev/null
}

command_accept() {
    require_setup
    require_current_image
    shell setup 'gossip-price accept --data /var/lib/gossip-price "$@"' "$@" </dev/null
}
