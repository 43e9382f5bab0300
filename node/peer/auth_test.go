package peer_test

import (
	"context"
	"errors"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
)

// TestAdmission checks which requests the server accepts, for each combination of cluster IDs, secret and target
// node. The results must be the same with and without TLS.
func TestAdmission(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testAdmission(t, false) })
	t.Run("TLS", func(t *testing.T) { testAdmission(t, true) })
}

func testAdmission(t *testing.T, tls bool) {
	none, other := layout.ClusterID{}, layout.ClusterID{0xee}
	for _, tc := range []struct {
		name               string
		caller, callee     layout.ClusterID
		secret             string
		to                 layout.NodeID // zero to call by address only
		chunks, call, form error
	}{
		{"same cluster", testCluster, testCluster, testSecret, serverID, nil, nil, nil},
		{"same cluster, by address", testCluster, testCluster, testSecret, layout.NodeID{}, nil, nil, nil},
		{"another node at the address", testCluster, testCluster, testSecret, layout.NodeID{9}, peer.ErrWrongNode, peer.ErrWrongNode, peer.ErrWrongNode},
		{"another secret", testCluster, testCluster, "another secret!!", serverID, peer.ErrUnauthorized, peer.ErrUnauthorized, peer.ErrUnauthorized},
		{"caller of another cluster", other, testCluster, testSecret, serverID, peer.ErrWrongCluster, peer.ErrWrongCluster, peer.ErrWrongCluster},
		{"callee of another cluster", testCluster, other, testSecret, serverID, peer.ErrWrongCluster, peer.ErrWrongCluster, peer.ErrWrongCluster},
		{"caller without cluster", none, testCluster, testSecret, serverID, peer.ErrWrongCluster, peer.ErrWrongCluster, nil},
		{"callee without cluster", testCluster, none, testSecret, serverID, peer.ErrWrongCluster, peer.ErrWrongCluster, peer.ErrWrongCluster},
		{"both without cluster", none, none, testSecret, serverID, peer.ErrWrongCluster, peer.ErrWrongCluster, nil},
		{"both without cluster, by address", none, none, testSecret, layout.NodeID{}, nil, peer.ErrWrongCluster, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			drive := chunkstore.NewMemory()
			echo := func(_ context.Context, _ layout.NodeID, request []byte) ([]byte, error) { return request, nil }
			addr := serve(t, peer.ServerConfig{
				TLS:            tls,
				Cluster:        func() layout.ClusterID { return tc.callee },
				Drives:         func(layout.DriveID) (chunkstore.Store, bool) { return drive, true },
				Calls:          map[string]peer.Handler{"echo": echo},
				FormationCalls: map[string]peer.Handler{"hello": echo},
			})
			c := clientTo(t, addr, func(cfg *peer.ClientConfig) {
				cfg.Cluster = func() layout.ClusterID { return tc.caller }
				cfg.Secret, cfg.TLS = tc.secret, tls
			})
			call := func(service string) error {
				if tc.to.IsZero() {
					_, err := c.CallAddr(t.Context(), addr, service, nil)
					return err
				}
				_, err := c.Call(t.Context(), tc.to, service, nil)
				return err
			}
			if err := call("echo"); !errors.Is(err, tc.call) {
				t.Errorf("Call = %v, want %v", err, tc.call)
			}
			if err := call("hello"); !errors.Is(err, tc.form) {
				t.Errorf("formation Call = %v, want %v", err, tc.form)
			}
			if tc.to.IsZero() {
				return
			}
			checkChunksRefused(t, c.Drive(tc.to, driveID), drive, tc.chunks)
			conn, err := c.DialRaft(t.Context(), tc.to)
			if !errors.Is(err, tc.chunks) {
				t.Errorf("DialRaft = %v, want %v", err, tc.chunks)
			}
			if err == nil {
				conn.Close()
			}
		})
	}
}

// checkChunksRefused checks that every chunk operation on remote fails with want and leaves the drive unchanged.
// If want is nil, they must all succeed.
func checkChunksRefused(t *testing.T, remote, local chunkstore.Store, want error) {
	t.Helper()
	present := chunkstoretest.ID(1)
	if err := chunkstoretest.Write(t.Context(), local, present, nil, []byte("x")); err != nil {
		t.Fatal(err)
	}
	_, statErr := remote.Stat(t.Context(), present)
	_, listErr := remote.List(t.Context(), layout.ChunkID{}, 1)
	_, readErr := chunkstoretest.Read(t.Context(), remote, present, 0, -1)
	for call, err := range map[string]error{
		"Stat": statErr, "List": listErr, "Read": readErr,
		"short Write": chunkstoretest.Write(t.Context(), remote, chunkstoretest.ID(2), nil, []byte("y")),
		"long Write":  chunkstoretest.Write(t.Context(), remote, chunkstoretest.ID(3), nil, make([]byte, 40*layout.BlockSize)),
		"Delete":      remote.Delete(t.Context(), present),
	} {
		if !errors.Is(err, want) || (want != nil && !errors.Is(err, chunkstore.ErrUnavailable)) {
			t.Errorf("%s = %v, want %v", call, err, want)
		}
	}
	wantChunks := 1 // only the original chunk
	if want == nil {
		wantChunks = 2 // two were written and one was deleted
	}
	if infos, err := local.List(t.Context(), layout.ChunkID{}, 10); err != nil || len(infos) != wantChunks {
		t.Errorf("the store holds %v, %v; want %d chunks", infos, err, wantChunks)
	}
}

func TestStoreOfAnotherNodeIsUnavailable(t *testing.T) {
	c := clientTo(t, serverOf(t, chunkstore.NewMemory()), nil)
	_, err := c.Drive(serverID, layout.DriveID{1}).Stat(t.Context(), chunkstoretest.ID(1))
	if !errors.Is(err, peer.ErrUnknownDrive) || !errors.Is(err, chunkstore.ErrUnavailable) || errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("Stat = %v, want %v", err, peer.ErrUnknownDrive)
	}
}

func TestUnknownAddressIsUnavailable(t *testing.T) {
	c := clientTo(t, "", func(cfg *peer.ClientConfig) {
		cfg.Resolve = func(layout.NodeID) (string, bool) { return "", false }
	})
	_, err := c.Drive(serverID, driveID).Create(t.Context(), chunkstoretest.ID(1), nil)
	if !errors.Is(err, chunkstore.ErrUnavailable) {
		t.Errorf("Create = %v, want %v", err, chunkstore.ErrUnavailable)
	}
	if _, err := c.Call(t.Context(), serverID, "x", nil); !errors.Is(err, peer.ErrUnreachable) {
		t.Errorf("Call = %v, want %v", err, peer.ErrUnreachable)
	}
}

func TestConfigsAreValidated(t *testing.T) {
	if _, err := peer.NewClient(peer.ClientConfig{}); err == nil {
		t.Error("NewClient of an empty config = nil error")
	}
	if _, err := peer.NewServer(peer.ServerConfig{}); err == nil {
		t.Error("NewServer of an empty config = nil error")
	}
}
