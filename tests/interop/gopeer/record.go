package main

import (
	"bytes"
	"context"
	"encoding/json"
	"sync"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	pb "github.com/libp2p/go-libp2p-pubsub/pb"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// record holds what the peer has observed. Record in go_peer.py describes the fields.
type record struct {
	mutex      sync.Mutex
	Counts     map[string]int            `json:"counts"`
	Messages   []message                 `json:"messages"`
	Pruned     map[string]bool           `json:"pruned"`
	Identified map[string]map[string]any `json:"identified"`
}

type message struct {
	Author peer.ID `json:"author"`
	Label  string  `json:"label"`
	Size   int     `json:"size"`
}

func newRecord() *record {
	return &record{
		Counts:     map[string]int{},
		Messages:   []message{},
		Pruned:     map[string]bool{},
		Identified: map[string]map[string]any{},
	}
}

func (r *record) update(change func()) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	change()
}

func (r *record) count(name string) { r.update(func() { r.Counts[name]++ }) }

func (r *record) encode() (encoded json.RawMessage, err error) {
	r.update(func() { encoded, err = json.Marshal(r) })
	return encoded, err
}

// watch records the host's connections and identify results.
func (r *record) watch(h host.Host) {
	h.Network().Notify(&network.NotifyBundle{
		ConnectedF:    func(network.Network, network.Conn) { r.count("connected") },
		DisconnectedF: func(network.Network, network.Conn) { r.count("disconnected") },
	})
	events := must(h.EventBus().Subscribe(new(event.EvtPeerIdentificationCompleted)))
	go func() {
		for each := range events.Out() {
			e := each.(event.EvtPeerIdentificationCompleted)
			r.update(func() {
				r.Identified[e.Peer.String()] = map[string]any{
					"agent":     e.AgentVersion,
					"version":   e.ProtocolVersion,
					"protocols": e.Protocols,
					"addresses": e.ListenAddrs,
					"observed":  e.ObservedAddr,
					"local":     e.Conn.LocalMultiaddr(),
				}
			})
		}
	}()
}

// receive records a subscription's messages.
func (r *record) receive(subscription *pubsub.Subscription) {
	for {
		m := must(subscription.Next(context.Background()))
		label := string(bytes.TrimRight(m.Data, "\x00"))
		r.update(func() { r.Messages = append(r.Messages, message{m.GetFrom(), label, len(m.Data)}) })
	}
}

// Trace implements pubsub.EventTracer.
func (r *record) Trace(e *pb.TraceEvent) {
	switch e.GetType() {
	case pb.TraceEvent_DUPLICATE_MESSAGE:
		r.count("duplicates")
	case pb.TraceEvent_REJECT_MESSAGE:
		r.count("rejected")
	case pb.TraceEvent_SEND_RPC:
		if len(e.GetSendRPC().GetMeta().GetControl().GetPrune()) > 0 {
			r.update(func() { r.Pruned[peer.ID(e.GetSendRPC().GetSendTo()).String()] = true })
		}
	case pb.TraceEvent_RECV_RPC:
		if len(e.GetRecvRPC().GetMeta().GetControl().GetGraft()) > 0 {
			r.count("grafts")
		}
	}
}

// streamCountingHost counts the streams that other peers open to the pubsub router.
type streamCountingHost struct {
	host.Host
	record *record
}

func (h streamCountingHost) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(stream network.Stream) {
		h.record.count("pubsub_streams")
		handler(stream)
	})
}
