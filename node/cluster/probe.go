package cluster

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// The default and the limits of Config.ProbeTimeout.
const (
	DefaultProbeTimeout = 100 * time.Millisecond
	MinProbeTimeout     = 50 * time.Millisecond
	MaxProbeTimeout     = time.Second
)

// maxRepeats is how often a ping is repeated, at intervals of 10% of the probe timeout.
const maxRepeats = 20

// repeater is a transport that repeats pings until they are acknowledged. memberlist sends each
// only once, so it would suspect healthy nodes whenever a full link drops packets. A probe's
// deadline does not change, and every release acknowledges each copy.
type repeater struct {
	memberlist.Transport
	cipher   cipher.AEAD
	interval time.Duration

	mu    sync.Mutex
	peers map[string]*pinged // by address
}

type pinged struct {
	fastest time.Duration // shortest round trip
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
	return &repeater{Transport: inner, cipher: gcm, interval: probeTimeout / 10, peers: map[string]*pinged{}}, nil
}

// WriteTo implements memberlist.Transport.
func (r *repeater) WriteTo(b []byte, addr string) (time.Time, error) {
	if r.isPing(b) {
		r.repeat(bytes.Clone(b), addr)
	}
	return r.Transport.WriteTo(b, addr)
}

// repeat schedules the copies of a ping. The first waits for the round trip of an idle link.
func (r *repeater) repeat(ping []byte, addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[addr]
	if p == nil {
		p = &pinged{pending: map[*time.Timer]struct{}{}}
		r.peers[addr] = p
	}
	var timer *time.Timer
	left := maxRepeats
	timer = time.AfterFunc(p.fastest+r.interval, func() {
		_, err := r.Transport.WriteTo(ping, addr) // fails after Shutdown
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

// NotifyPingComplete implements memberlist.PingDelegate. It is not called after the probe timeout,
// or for a ping on behalf of another node, so those pings may get all their copies.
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

// AckPayload implements memberlist.PingDelegate.
func (*repeater) AckPayload() []byte { return nil }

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

// isPing reports whether an outgoing packet begins with a ping. After its label, a packet has a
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
