package main

import (
	"encoding/binary"
	"io"
	"net"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
)

const (
	yamuxData = 0
	yamuxFIN  = 4
)

// tappedYamux is go-libp2p's Yamux. It also counts repeated FIN flags, which the library ignores.
type tappedYamux struct{ record *record }

func (y tappedYamux) NewConn(conn net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	reader, writer := io.Pipe()
	go y.inspect(reader)
	return yamux.DefaultTransport.NewConn(tappedConn{conn, writer}, isServer, scope)
}

func (y tappedYamux) inspect(frames io.Reader) {
	finished := map[uint32]bool{}
	var header struct {
		Version, Type  uint8
		Flags          uint16
		Stream, Length uint32
	}
	for binary.Read(frames, binary.BigEndian, &header) == nil {
		if header.Flags&yamuxFIN != 0 {
			if finished[header.Stream] {
				y.record.count("repeated_fins")
			}
			finished[header.Stream] = true
			y.record.count("fins")
		}
		if header.Type == yamuxData {
			_, _ = io.CopyN(io.Discard, frames, int64(header.Length)) // An error also ends the loop.
		}
	}
}

// tappedConn copies everything that it reads to tap.
type tappedConn struct {
	net.Conn
	tap io.WriteCloser
}

func (c tappedConn) Read(buffer []byte) (int, error) { return io.TeeReader(c.Conn, c.tap).Read(buffer) }

func (c tappedConn) Close() error {
	c.tap.Close()
	return c.Conn.Close()
}
