package main

import (
	"sync"

	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// gater restricts dials to loopback. It can also hold inbound connections until an outbound one is
// open, which gives the result of two simultaneous dials without depending on timing.
type gater struct {
	record   *record
	released chan struct{}
	release  func()
}

func newGater(r *record, hold bool) *gater {
	released := make(chan struct{})
	g := &gater{r, released, sync.OnceFunc(func() { close(released) })}
	if !hold {
		g.release()
	}
	return g
}

func (*gater) InterceptPeerDial(peer.ID) bool { return true }

func (*gater) InterceptAddrDial(_ peer.ID, address ma.Multiaddr) bool {
	return manet.IsIPLoopback(address)
}

func (g *gater) InterceptAccept(network.ConnMultiaddrs) bool {
	g.record.count("accepted")
	<-g.released
	return true
}

func (*gater) InterceptSecured(network.Direction, peer.ID, network.ConnMultiaddrs) bool { return true }

func (g *gater) InterceptUpgraded(network.Conn) (bool, control.DisconnectReason) {
	g.release()
	return true, 0
}
