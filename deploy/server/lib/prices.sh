# `accept`: end the node's wait for a price that it withholds.

command_accept() {
    require_setup
    require_current_image
    shell setup 'gossip-price accept --data /var/lib/gossip-price "$@"' "$@" </dev/null
}
