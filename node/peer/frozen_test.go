package peer_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
)

// frozen returns the address of a listener that accepts connections, but never reads or responds.
func frozen(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var conns []net.Conn
	wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			conns = append(conns, conn)
			mu.Unlock()
		}
	})
	t.Cleanup(func() {
		ln.Close()
		wg.Wait()
		for _, conn := range conns {
			conn.Close()
		}
	})
	return ln.Addr().String()
}

// endlessWrite writes blocks until a write fails.
func endlessWrite(ctx context.Context, s chunkstore.Store) error {
	w, err := s.Create(ctx, chunkstoretest.ID(1), nil)
	if err != nil {
		return err
	}
	defer w.Abort()
	block := make([]byte, layout.BlockSize)
	for {
		if err := w.WriteBlock(block); err != nil {
			return err
		}
	}
}

// confirmOne creates a chunk and returns the result of Confirm.
func confirmOne(ctx context.Context, s chunkstore.Store) error {
	w, err := s.Create(ctx, chunkstoretest.ID(1), nil)
	if err != nil {
		return err
	}
	defer w.Abort()
	return w.(interface{ Confirm() error }).Confirm()
}

// allOperations runs every operation that waits for a peer, and returns their errors by name.
func allOperations(ctx context.Context, c *peer.Client) map[string]error {
	s := c.Drive(serverID, driveID)
	_, statErr := s.Stat(ctx, chunkstoretest.ID(1))
	_, listErr := s.List(ctx, layout.ChunkID{}, 1)
	_, openErr := s.Open(ctx, chunkstoretest.ID(1), 0, -1)
	_, callErr := c.Call(ctx, serverID, "x", nil)
	_, raftErr := c.DialRaft(ctx, serverID)
	return map[string]error{
		"Stat": statErr, "List": listErr, "Open": openErr, "Call": callErr, "DialRaft": raftErr,
		"Delete":      s.Delete(ctx, chunkstoretest.ID(1)),
		"short write": chunkstoretest.Write(ctx, s, chunkstoretest.ID(1), nil, []byte("x")),
		"long write":  endlessWrite(ctx, s),
		"Confirm":     confirmOne(ctx, s),
	}
}

func TestFrozenPeerCostsOneTimeout(t *testing.T) {
	c := clientTo(t, frozen(t), func(cfg *peer.ClientConfig) { cfg.Timeout = 50 * time.Millisecond })
	for call, err := range allOperations(t.Context(), c) {
		if !errors.Is(err, chunkstore.ErrUnavailable) && !errors.Is(err, peer.ErrUnreachable) {
			t.Errorf("%s = %v, want %v", call, err, chunkstore.ErrUnavailable)
		}
		if errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s = %v, which looks like the caller's deadline", call, err)
		}
	}
}

func TestAProposalGetsTheTimeThatItsCallerAllows(t *testing.T) {
	c := clientTo(t, frozen(t), func(cfg *peer.ClientConfig) {
		cfg.Timeout, cfg.Dial = time.Millisecond, new(net.Dialer).DialContext
	})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	deadline, _ := ctx.Deadline()
	if _, err := (peer.Registry{Client: c}).Propose(ctx, serverID, nil); err == nil || time.Now().Before(deadline) {
		t.Errorf("got %v, %s before the deadline", err, time.Until(deadline))
	}
}

func TestContextFreesFromFrozenPeer(t *testing.T) {
	c := clientTo(t, frozen(t), func(cfg *peer.ClientConfig) { cfg.Timeout = time.Hour })
	for range 3 {
		ctx, cancel := context.WithCancel(t.Context())
		timer := time.AfterFunc(20*time.Millisecond, cancel)
		err := endlessWrite(ctx, c.Drive(serverID, driveID))
		timer.Stop()
		cancel()
		if !errors.Is(err, context.Canceled) {
			t.Errorf("long write = %v, want %v", err, context.Canceled)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	for call, err := range allOperations(ctx, c) {
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s = %v, want %v", call, err, context.DeadlineExceeded)
		}
	}
}

// stallingStore is a drive whose readers return one block and then block until their context ends.
type stallingStore struct{ chunkstore.Store }

type stallingReader struct {
	chunkstore.Reader
	ctx  context.Context
	done bool
}

func (s stallingStore) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	r, err := s.Store.Open(ctx, id, first, count)
	return &stallingReader{Reader: r, ctx: ctx}, err
}

func (r *stallingReader) Next(buf []byte) (int, error) {
	if r.done {
		<-r.ctx.Done()
		return 0, r.ctx.Err()
	}
	r.done = true
	return r.Reader.Next(buf)
}

func TestReaderThatStallsIsUnavailable(t *testing.T) {
	memory := chunkstore.NewMemory()
	content := chunkstoretest.Content(chunkstoretest.ID(1), 20*layout.BlockSize)
	if err := chunkstoretest.Write(t.Context(), memory, chunkstoretest.ID(1), nil, content); err != nil {
		t.Fatal(err)
	}
	c := clientTo(t, serverOf(t, stallingStore{memory}), func(cfg *peer.ClientConfig) { cfg.Timeout = 100 * time.Millisecond })
	_, err := chunkstoretest.Read(t.Context(), c.Drive(serverID, driveID), chunkstoretest.ID(1), 0, -1)
	if !errors.Is(err, chunkstore.ErrUnavailable) {
		t.Errorf("Read = %v, want %v", err, chunkstore.ErrUnavailable)
	}
}
