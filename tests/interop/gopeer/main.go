// Command gopeer is a go-libp2p peer that the interoperability tests control. It uses the libraries'
// default behaviour unless a flag says otherwise, and it listens and dials on loopback only.
//
// It prints its id and address as JSON. It then reads one JSON command per line, responds to each
// with one JSON line, and exits at the end of its input.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"os"

	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
)

var (
	prefix     = flag.String("prefix", "", "prefix of the network's DHT and sync protocol ids")
	keyFlag    = flag.String("key", "ed25519", "ed25519, rsa, or a secp256k1 private key in hex")
	dhtFlag    = flag.String("dht", "off", "off, client or server")
	gossipFlag = flag.String("gossip", "default", "default, off, unsigned or meshless")
	holdFlag   = flag.Bool("hold", false, "delay inbound connections until an outbound one is open")
)

type app struct {
	key    crypto.PrivKey
	host   host.Host
	dht    *dht.IpfsDHT
	pubsub *pubsub.PubSub
	topics map[string]*pubsub.Topic
	record *record
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func makeKey() crypto.PrivKey {
	kinds := map[string]int{"ed25519": crypto.Ed25519, "rsa": crypto.RSA}
	if kind, ok := kinds[*keyFlag]; ok {
		key, _, err := crypto.GenerateKeyPair(kind, 2048)
		return must(key, err)
	}
	return must(crypto.UnmarshalSecp256k1PrivateKey(must(hex.DecodeString(*keyFlag))))
}

func makeGossipOptions(r *record) []pubsub.Option {
	options := []pubsub.Option{pubsub.WithEventTracer(r)}
	switch *gossipFlag {
	case "unsigned":
		options = append(options, pubsub.WithMessageSignaturePolicy(pubsub.LaxNoSign))
	case "meshless": // Prunes every peer, as GossipSub 1.1 recommends for bootstrap nodes.
		params := pubsub.DefaultGossipSubParams()
		params.D, params.Dlo, params.Dhi, params.Dout, params.Dscore = 0, 0, 0, 0, 0
		options = append(options, pubsub.WithGossipSubParams(params))
	}
	return options
}

func newApp() *app {
	a := &app{key: makeKey(), topics: map[string]*pubsub.Topic{}, record: newRecord()}
	a.host = must(libp2p.New(
		libp2p.Identity(a.key),
		libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"),
		libp2p.Transport(tcp.NewTCPTransport, tcp.DisableReuseport()),
		libp2p.Muxer(yamux.ID, tappedYamux{a.record}),
		libp2p.ConnectionGater(newGater(a.record, *holdFlag)),
		libp2p.DisableRelay(),
	))
	a.record.watch(a.host)
	a.host.SetStreamHandler(protocol.ID(*prefix+"/sync/1.0.0"), serveSync)
	modes := map[string]dht.ModeOpt{"client": dht.ModeClient, "server": dht.ModeServer}
	if mode, ok := modes[*dhtFlag]; ok {
		a.dht = must(dht.New(a.host, dht.Mode(mode), dht.ProtocolPrefix(protocol.ID(*prefix))))
	}
	if *gossipFlag != "off" {
		counting := streamCountingHost{a.host, a.record}
		a.pubsub = must(pubsub.NewGossipSub(context.Background(), counting, makeGossipOptions(a.record)...))
	}
	return a
}

func main() {
	flag.Parse()
	a := newApp()
	defer a.host.Close()
	out := json.NewEncoder(os.Stdout)
	address := fmt.Sprintf("%s/p2p/%s", a.host.Addrs()[0], a.host.ID())
	must(0, out.Encode(map[string]any{"id": a.host.ID(), "address": address}))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		must(0, json.Unmarshal(lines.Bytes(), &c))
		if result, err := a.run(c); err != nil {
			must(0, out.Encode(map[string]any{"error": err.Error()}))
		} else {
			must(0, out.Encode(map[string]any{"result": result}))
		}
	}
}
