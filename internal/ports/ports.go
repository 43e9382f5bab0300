// Package ports picks loopback ports for clusters that run on one machine.
//
// Ports are reserved in blocks. Whoever has bound the first UDP port of a block owns the rest, so
// a reservation holds against other processes, also while a node is stopped, and ends with its process.
// All blocks are below the range that the kernel uses for outgoing connections.
package ports

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
)

const (
	first     = 20000
	end       = 32000
	blockSize = 50
	blocks    = (end - first) / blockSize
)

// A process tries the blocks in rotation, from a random one. A cluster that is closed and started
// again is therefore likely to find its ports free.
var (
	origin = rand.Uint32N(blocks)
	tried  atomic.Uint32
)

// Pool holds the ports of one cluster until it is closed. The zero value is ready to use.
type Pool struct {
	// From makes the ports predictable: the pool takes the lowest free blocks from this port on.
	From int

	mu     sync.Mutex
	guards []net.PacketConn
	next   int // the next port to try; at a block boundary, a new block is needed
}

// Addr returns the loopback address of a port.
func Addr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Take reserves a port that is free for TCP and UDP.
func (p *Pool) Take() (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if p.next%blockSize == 0 {
			if err := p.addBlock(); err != nil {
				return 0, err
			}
		}
		port := p.next
		if p.next++; free(port) {
			return port, nil
		}
	}
}

func (p *Pool) addBlock() (err error) {
	start := int((origin + tried.Add(1)) % blocks)
	for i := range blocks {
		block := first + (start+i)%blocks*blockSize
		if p.From != 0 {
			block = blockOf(p.From) + i*blockSize
		}
		if err = p.guard(block); err == nil {
			p.next = block + 1
			return nil
		}
	}
	return fmt.Errorf("no free port: %w", err)
}

// Reclaim reserves ports from an earlier run again, unless another pool has them now.
func (p *Pool) Reclaim(ports ...int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, port := range ports {
		// Earlier releases also gave the first port of a block to nodes.
		if block := blockOf(port); block >= first && !slices.Contains(ports, block) {
			_ = p.guard(block) // a node finds out whether its port is in use when it listens
		}
	}
}

// Close releases all ports. It may be called twice.
func (p *Pool) Close() (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.guards {
		err = errors.Join(err, g.Close())
	}
	p.guards, p.next = nil, 0
	return err
}

func blockOf(port int) int { return port - port%blockSize }

func (p *Pool) guard(block int) error {
	g, err := net.ListenPacket("udp", Addr(block))
	if err == nil {
		p.guards = append(p.guards, g)
	}
	return err
}

func free(port int) bool {
	tcp, err := net.Listen("tcp", Addr(port))
	if err != nil || tcp.Close() != nil {
		return false
	}
	udp, err := net.ListenPacket("udp", Addr(port))
	return err == nil && udp.Close() == nil
}
