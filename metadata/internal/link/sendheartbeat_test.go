package link

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// hashicorp/raft reuses one request and one response for all heartbeats to a member, and decodes each response
// into the existing byte slices. If the response that the transport makes up for a late member shared its header
// with the request, the next real response would overwrite the leader's ID in the request. The member would then
// be told that it is the leader itself.
func TestAResponseDoesNotModifyTheHeartbeat(t *testing.T) {
	listen := func() *raft.NetworkTransport {
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = network.Close() })
		return network
	}
	member := listen()
	member.SetHeartbeatHandler(func(rpc raft.RPC) {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ID: []byte("member")}, Term: 1, Success: true}, nil)
	})
	tolerated, cfg := true, testConfig()
	cfg.Tolerates = func(raft.ServerID, uint64) bool { return tolerated }
	tr := newTransport(t.Context(), listen(), cfg)
	args := raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("leader"), Addr: []byte("leader")}, Term: 1}
	var resp raft.AppendEntriesResponse

	if err := tr.AppendEntries("member", "no address", &args, &resp); err != nil {
		t.Fatal(err)
	}
	tr.beats.running.Wait()
	tolerated = false
	if err := tr.AppendEntries("member", member.LocalAddr(), &args, &resp); err != nil || string(args.ID) != "leader" {
		t.Errorf("heartbeats now come from the %s, %v", args.ID, err)
	}
}
