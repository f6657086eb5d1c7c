package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"time"

	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
	"google.golang.org/protobuf/encoding/protodelim"
)

const commandTimeout = 20 * time.Second

type command struct {
	Op, Address, Topic, Hex  string
	Protocol                 protocol.ID
	Peer                     peer.ID
	Labels                   []string
	Size                     int
	Sign, HalfClose, Inbound bool
}

func (a *app) run(c command) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	switch c.Op {
	case "connect":
		return nil, a.host.Connect(ctx, *must(peer.AddrInfoFromString(c.Address)))
	case "disconnect": // only the connections of one direction
		for _, conn := range a.host.Network().Conns() {
			if (conn.Stat().Direction == network.DirInbound) == c.Inbound {
				conn.Close()
			}
		}
		return nil, nil
	case "ping":
		return nil, (<-ping.Ping(ctx, a.host, c.Peer)).Error
	case "subscribe":
		a.topics[c.Topic] = must(a.pubsub.Join(c.Topic))
		go a.record.receive(must(a.topics[c.Topic].Subscribe(pubsub.WithBufferSize(1024))))
		return nil, nil
	case "subscribers":
		return append([]peer.ID{}, a.topics[c.Topic].ListPeers()...), nil
	case "publish":
		return nil, a.publish(ctx, c)
	case "exchange":
		return a.exchange(ctx, c)
	case "find_node":
		return a.findNode(ctx, c.Peer)
	case "routing_table":
		return append([]peer.ID{}, a.dht.RoutingTable().ListPeers()...), nil
	case "record":
		return a.record.encode()
	}
	return nil, fmt.Errorf("unknown command %q", c.Op)
}

// publish sends one message per label, padded with zeros to Size bytes. Sign makes an otherwise
// unsigned peer sign them.
func (a *app) publish(ctx context.Context, c command) error {
	var options []pubsub.PubOpt
	if c.Sign {
		options = append(options, pubsub.WithSecretKeyAndPeerId(a.key, a.host.ID()))
	}
	for _, label := range c.Labels {
		data := make([]byte, max(c.Size, len(label)))
		copy(data, label)
		if err := a.topics[c.Topic].Publish(ctx, data, options...); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) open(ctx context.Context, id peer.ID, name protocol.ID) (network.Stream, error) {
	stream, err := a.host.NewStream(ctx, id, name)
	if err != nil {
		return nil, err
	}
	return stream, stream.SetDeadline(time.Now().Add(commandTimeout))
}

// exchange writes Hex to a new stream, and returns what it reads until the peer closes the stream.
// A reset is an error.
func (a *app) exchange(ctx context.Context, c command) (string, error) {
	stream, err := a.open(ctx, c.Peer, c.Protocol)
	if err != nil {
		return "", err
	}
	defer stream.Close()
	if _, err := stream.Write(must(hex.DecodeString(c.Hex))); err != nil {
		return "", err
	}
	if c.HalfClose {
		if err := stream.CloseWrite(); err != nil {
			return "", err
		}
	}
	data, err := io.ReadAll(stream)
	return hex.EncodeToString(data), err
}

// findNode returns the ids in one peer's response to a FIND_NODE request for this peer's id.
func (a *app) findNode(ctx context.Context, id peer.ID) ([]peer.ID, error) {
	stream, err := a.open(ctx, id, protocol.ID(*prefix+"/kad/1.0.0"))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	request := dhtpb.NewMessage(dhtpb.Message_FIND_NODE, []byte(a.host.ID()), 0)
	if _, err := protodelim.MarshalTo(stream, request); err != nil {
		return nil, err
	}
	var response dhtpb.Message
	if err := protodelim.UnmarshalFrom(bufio.NewReader(stream), &response); err != nil {
		return nil, err
	}
	ids := []peer.ID{}
	for _, info := range dhtpb.PBPeersToPeerInfos(response.CloserPeers) {
		ids = append(ids, info.ID)
	}
	return ids, nil
}

// serveSync responds to a sync request of four bytes with as many zeros as these bytes specify.
func serveSync(stream network.Stream) {
	defer stream.Close()
	var request struct{ Length, Size uint32 }
	if binary.Read(stream, binary.BigEndian, &request) != nil || request.Length != 4 {
		return
	}
	// If the write fails, so does the test's request.
	_, _ = stream.Write(append(binary.BigEndian.AppendUint32(nil, request.Size), make([]byte, request.Size)...))
}
