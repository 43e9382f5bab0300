package gossip

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// The default and the limits of Config.ProbeTimeout. To detect failures, memberlist (the gossip library)
// periodically probes another node: it sends a UDP ping, and waits this long for the acknowledgement.
const (
	DefaultProbeTimeout = 100 * time.Millisecond
	MinProbeTimeout     = 50 * time.Millisecond
	MaxProbeTimeout     = time.Second
)

// maxRepeats is the maximum number of times that a ping is resent. The interval between the copies is 10% of the
// probe timeout.
const maxRepeats = 20

// repeater is a memberlist.Transport that resends pings until they are acknowledged. memberlist sends each ping
// only once, so it would suspect healthy nodes whenever a congested link drops packets. Resending does not extend
// a probe's deadline. It also needs no support from the receiver, which acknowledges a copy like any other ping.
type repeater struct {
	memberlist.Transport
	cipher   cipher.AEAD
	interval time.Duration

	mu    sync.Mutex
	peers map[string]*pingState // keyed by gossip address
}

type pingState struct {
	fastest time.Duration // the shortest round-trip time measured so far
	pending map[*time.Timer]struct{}
}

func newRepeater(inner memberlist.Transport, key []byte, probeTimeout time.Duration) (*repeater, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	return &repeater{Transport: inner, cipher: gcm, interval: probeTimeout / 10, peers: map[string]*pingState{}}, nil
}

// WriteTo implements memberlist.Transport.
func (r *repeater) WriteTo(b []byte, addr string) (time.Time, error) {
	if r.isPing(b) {
		r.repeat(bytes.Clone(b), addr)
	}
	return r.Transport.WriteTo(b, addr)
}

// repeat schedules the resending of a ping. Before the first copy, it waits for the shortest known round-trip time
// to addr plus r.interval. On an uncongested link, the acknowledgement arrives within that time, so no copy is
// sent.
func (r *repeater) repeat(ping []byte, addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[addr]
	if p == nil {
		p = &pingState{pending: map[*time.Timer]struct{}{}}
		r.peers[addr] = p
	}
	var timer *time.Timer
	left := maxRepeats
	timer = time.AfterFunc(p.fastest+r.interval, func() {
		_, err := r.Transport.WriteTo(ping, addr) // after Shutdown, this write fails, so no further copy is scheduled
		r.mu.Lock()
		defer r.mu.Unlock()
		left--
		if _, pending := p.pending[timer]; pending && left > 0 && err == nil {
			timer.Reset(r.interval)
		} else {
			delete(p.pending, timer)
		}
	})
	p.pending[timer] = struct{}{}
}

// NotifyPingComplete cancels the pending copies of all pings to n.
// memberlist does not call it for an acknowledgement that arrives after the probe timeout, or for a ping sent on
// behalf of another node. Such pings may be resent the full maxRepeats times.
func (r *repeater) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[n.Address()]
	if p == nil {
		return
	}
	if p.fastest == 0 || rtt < p.fastest {
		p.fastest = rtt
	}
	for timer := range p.pending {
		timer.Stop()
	}
	clear(p.pending)
}

// forget drops the state of a member that went offline.
func (r *repeater) forget(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.peers, addr)
}

// Message types of memberlist's wire protocol, which it does not export.
const (
	pingMessage     = 0
	compoundMessage = 7  // followed by a count, two bytes of length for each message, and the messages
	checksumMessage = 12 // followed by a CRC-32 and a message
)

// isPing reports whether the first message in an outgoing packet is a ping. memberlist passes only encrypted
// packets to the transport, so isPing must decrypt the packet. A packet consists of memberlist's label header, a
// version byte, a nonce and the encrypted message.
func (r *repeater) isPing(packet []byte) bool {
	b, label, err := memberlist.RemoveLabelHeaderFromPacket(packet)
	head := 1 + r.cipher.NonceSize()
	if err != nil || len(b) < head {
		return false
	}
	b, err = r.cipher.Open(nil, b[1:head], b[head:], []byte(label))
	for err == nil && len(b) > 1 {
		switch b[0] {
		case checksumMessage:
			b = b[min(5, len(b)):]
		case compoundMessage:
			b = b[min(2+2*int(b[1]), len(b)):]
		default:
			return b[0] == pingMessage
		}
	}
	return false
}
