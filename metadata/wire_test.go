package metadata

import (
	"bytes"
	"sync"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Several goroutines can encode the same message concurrently, so encoding must not write to it.
func TestAMessageCanBeEncodedConcurrently(t *testing.T) {
	var values []func(*codec.Coder)
	for _, kind := range []messageKind{messageReadIndex, messageTerm} {
		values = append(values, (&request{kind: kind}).code, (&response{kind: kind}).code)
	}
	encodeConcurrently(t, values)
}

func encodeConcurrently(t *testing.T, values []func(*codec.Coder)) {
	t.Helper()
	for i, code := range values {
		want, err := codec.Encode(code)
		if err != nil {
			t.Fatalf("value %d: %v", i, err)
		}
		var work sync.WaitGroup
		for range 4 {
			work.Go(func() {
				if got, err := codec.Encode(code); err != nil || !bytes.Equal(got, want) {
					t.Errorf("value %d: %x, %v; want %x", i, got, err, want)
				}
			})
		}
		work.Wait()
	}
}

// requestSamples returns one request of every kind, with the fields of that kind set.
func requestSamples() []request {
	return []request{
		{kind: messagePropose, number: 3, term: 300, commands: [][]byte{{1, 2}, nil}},
		{kind: messageReadIndex},
		{kind: messageTerm, from: codec.Server{Node: testNodeID(1), Generation: 2}, to: codec.Server{Node: testNodeID(2), Generation: 300}},
		{kind: messageDigest, index: 300, digest: [32]byte{2}},
		{kind: messageMark, mark: mark{1, 2, 3000}},
		{kind: messageReach, servers: []codec.Server{{Node: testNodeID(1), Generation: 2}}, bothWays: true},
		{kind: messageLogEnd},
		{kind: messageMembers, members: membersRequest{id: testRequest(1), verb: MembersReplace, node: testNodeID(3), by: testNodeID(4), version: 7, force: true, generation: 2}},
	}
}

// responseSamples returns one response of every kind.
func responseSamples() []response {
	return []response{
		{kind: messagePropose, results: []txn.Result{{Code: 3}, {Payload: []byte("x")}}},
		{kind: messageReadIndex, index: 7},
		{kind: messageTerm, index: 1, term: 1000, freeSpace: spaceNone, latency: 3},
		{kind: messageDigest, index: 300, digest: [32]byte{1}},
		{kind: messageMark, mark: mark{2, 1000, 300}},
		{kind: messageReach, reached: 5},
		{kind: messageLogEnd, index: 300, term: 7},
		{kind: messageMembers, status: statusMembersUnsafe, reason: ": no"},
	}
}

func FuzzRequest(f *testing.F) {
	for _, q := range requestSamples() {
		b, err := codec.Encode(q.code)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var q request
		if codec.Decode(b, q.code) != nil {
			return
		}
		if again, err := codec.Encode(q.code); err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x, %v", b, again, err)
		}
	})
}

func FuzzAnswer(f *testing.F) {
	for _, a := range responseSamples() {
		b, err := codec.Encode(a.code)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var a response
		if codec.Decode(b, a.code) != nil {
			return
		}
		if again, err := codec.Encode(a.code); err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x, %v", b, again, err)
		}
	})
}
