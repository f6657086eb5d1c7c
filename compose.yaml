# A complete network on one Docker host: a bootstrap node, four nodes and Postgres.
#
#   docker compose up --build                 # the first price is stored about a minute later
#   docker compose run --rm verify            # verifies every stored price; exits with 0 if all are valid
#   docker compose exec postgres psql -U prices_reader prices -c 'SELECT round, pair, price FROM prices'
#   docker compose down                       # --volumes removes keys and prices as well
#
# For evaluation only: all keys share one volume, and the database passwords are in this file.
# For a real server, see docs/guides/one-server.md.
# GOSSIP_PRICE_INTERVAL sets the round interval, and GOSSIP_PRICE_SOURCES the price sources.
name: gossip-price

x-restricted: &restricted
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]

x-program: &program
  <<: *restricted
  image: ${GOSSIP_PRICE_IMAGE:-ghcr.io/gossip-price/node:0.10.0}
  volumes: ["network:/var/lib/gossip-price"]

x-node: &node
  <<: *program
  command: [node]
  restart: unless-stopped
  healthcheck:
    # Passes once the node is running, is connected to peers and knows its epoch.
    # A plain socket costs a fraction of the CPU time that importing urllib would.
    test:
      - CMD
      - /opt/gossip-price/bin/python
      - -ISc
      - |
        import socket, sys
        node = socket.create_connection((b"127.0.0.1", 8080), timeout=3)
        node.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
        response = node.makefile().read()
        sys.exit(None if response[9:12] == "200" else response)
    interval: 10s
    timeout: 5s
    retries: 3
    start_period: 60s
  depends_on:
    network: {condition: service_completed_successfully}
    migrate: {condition: service_completed_successfully}
    bootstrap: {condition: service_started}

x-environment: &environment
  GP_NETWORK_FILE: /var/lib/gossip-price/network.json
  GP_CONNECTIONADDR: /ip4/0.0.0.0/tcp/8000
  GP_DATABASEURL: postgresql://prices_writer:writer@postgres:5432/prices
  GP_SOURCES: ${GOSSIP_PRICE_SOURCES:-coinbase}

services:
  # Creates the keys and the network file on the first start. Later starts reuse them.
  network:
    <<: *program
    build: {context: ., dockerfile: Dockerfile.node}
    command:
      - network
      - new
      - --keep
      - --data=/var/lib/gossip-price
      - --bootstrap=/dns4/bootstrap/tcp/8000
      - --nodes=4
      - --interval=${GOSSIP_PRICE_INTERVAL:-30s}
    network_mode: none

  postgres:
    # Stays at 17, because another major version cannot open an existing volume.
    image: ${POSTGRES_IMAGE:-postgres:17}
    environment:
      POSTGRES_PASSWORD: administrator
      PRICES_OWNER_PASSWORD: owner
      PRICES_WRITER_PASSWORD: writer
      PRICES_READER_PASSWORD: reader
      PGDATA: /var/lib/postgresql/data/pgdata
    volumes:
      - postgres:/var/lib/postgresql/data
      - ./deploy/roles.sql:/docker-entrypoint-initdb.d/roles.sql:ro
    restart: unless-stopped
    stop_grace_period: 1m
    shm_size: 512mb  # parallel queries need more than Docker's 64 MB
    healthcheck:
      # Probe over TCP, because the temporary server that initializes the database listens only on
      # its Unix socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, prices_reader, -d, prices]
      interval: 5s
      timeout: 5s
      retries: 12

  migrate:
    <<: *program
    command: [migrate]
    environment:
      GP_DATABASEURL: postgresql://prices_owner:owner@postgres:5432/prices
    depends_on:
      postgres: {condition: service_healthy}

  bootstrap:
    <<: *node
    environment:
      GP_BOOTSTRAP: "true"
      GP_NETWORK_FILE: /var/lib/gossip-price/network.json
      GP_CONNECTIONADDR: /ip4/0.0.0.0/tcp/8000
      GP_ANNOUNCEADDR: /dns4/bootstrap/tcp/8000
      GP_IDENTITYKEY_FILE: /var/lib/gossip-price/bootstrap/identity.key
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      network: {condition: service_completed_successfully}

  node-1:
    <<: *node
    environment:
      <<: *environment
      GP_ANNOUNCEADDR: /dns4/node-1/tcp/8000
      GP_SIGNINGKEY_FILE: /var/lib/gossip-price/node-1/signing.key
      GP_IDENTITYKEY_FILE: /var/lib/gossip-price/node-1/identity.key
      GP_JOURNAL_FILE: /var/lib/gossip-price/node-1/journal.sqlite
    ports: ["127.0.0.1:8081:8080"]

  node-2:
    <<: *node
    environment:
      <<: *environment
      GP_ANNOUNCEADDR: /dns4/node-2/tcp/8000
      GP_SIGNINGKEY_FILE: /var/lib/gossip-price/node-2/signing.key
      GP_IDENTITYKEY_FILE: /var/lib/gossip-price/node-2/identity.key
      GP_JOURNAL_FILE: /var/lib/gossip-price/node-2/journal.sqlite
    ports: ["127.0.0.1:8082:8080"]

  node-3:
    <<: *node
    environment:
      <<: *environment
      GP_ANNOUNCEADDR: /dns4/node-3/tcp/8000
      GP_SIGNINGKEY_FILE: /var/lib/gossip-price/node-3/signing.key
      GP_IDENTITYKEY_FILE: /var/lib/gossip-price/node-3/identity.key
      GP_JOURNAL_FILE: /var/lib/gossip-price/node-3/journal.sqlite
    ports: ["127.0.0.1:8083:8080"]

  node-4:
    <<: *node
    environment:
      <<: *environment
      GP_ANNOUNCEADDR: /dns4/node-4/tcp/8000
      GP_SIGNINGKEY_FILE: /var/lib/gossip-price/node-4/signing.key
      GP_IDENTITYKEY_FILE: /var/lib/gossip-price/node-4/identity.key
      GP_JOURNAL_FILE: /var/lib/gossip-price/node-4/journal.sqlite
    ports: ["127.0.0.1:8084:8080"]

  verify:
    <<: *program
    profiles: [tools]
    environment:
      PGPASSWORD: reader
    command:
      - verify
      - --database=postgresql://prices_reader@postgres:5432/prices
      - --network=/var/lib/gossip-price/network.json

volumes:
  network:
  postgres:
