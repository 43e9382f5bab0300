package codec

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
)

// Generation numbers the copies of the registry (the Raft log and state) that a node has had, starting at 1. A
// node that discards its copy also loses its term and vote, so it must rejoin Raft as a new server with the next
// generation.
type Generation uint32

// Server identifies a Raft server, which is a node together with one generation of its copy of the registry. The
// server's Raft ID and its Raft address are the same string: the node ID in hex, a dot, and the generation. The
// Raft transport resolves the node ID to a network address when it dials, so a new IP address needs no change to
// Raft's configuration.
type Server struct {
	Node       layout.NodeID
	Generation Generation
}

func (s Server) String() string {
	return s.Node.String() + "." + strconv.FormatUint(uint64(s.Generation), 10)
}

// ID returns the server's Raft ID.
func (s Server) ID() raft.ServerID { return raft.ServerID(s.String()) }

// Address returns the server's Raft address.
func (s Server) Address() raft.ServerAddress { return raft.ServerAddress(s.String()) }

// Code encodes or decodes the server.
func (s *Server) Code(c *Coder) {
	c.Fixed(s.Node[:])
	c.Uint32((*uint32)(&s.Generation))
}

// ParseServer is the inverse of Server.String. It rejects any text that String would not produce, and generation
// 0.
func ParseServer(text string) (Server, error) {
	node, generation, _ := strings.Cut(text, ".")
	id, err := layout.ParseNodeID(node)
	if err != nil {
		return Server{}, err
	}
	n, err := strconv.ParseUint(generation, 10, 32)
	s := Server{id, Generation(n)}
	if err != nil || n == 0 || s.String() != text {
		return Server{}, fmt.Errorf("%w: server ID %q", ErrMalformed, text)
	}
	return s, nil
}

// ServerOf parses a Raft server ID. It returns the zero Server if the ID is invalid.
func ServerOf(id raft.ServerID) Server {
	s, err := ParseServer(string(id))
	if err != nil {
		return Server{}
	}
	return s
}

// NodeOf returns the node in a Raft server ID, or the zero NodeID if the ID is invalid.
func NodeOf(id raft.ServerID) layout.NodeID { return ServerOf(id).Node }

// Owner identifies the cluster and the Raft server to which a copy of the registry on disk belongs.
type Owner struct {
	Cluster layout.ClusterID
	Server  Server
}
