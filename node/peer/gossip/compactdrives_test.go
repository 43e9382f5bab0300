package gossip

import (
	"encoding/binary"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func numberedStore(n int) (id layout.StoreID) {
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	return id
}

func memberWithDrives(n int) Member {
	m := sampleMember()
	m.Stores = nil
	for i := range n {
		m.Stores = append(m.Stores, StoreInfo{numberedStore(i + 1), StoreWritable + StoreState(i%3)})
	}
	return m
}

// checkReceived encodes and decodes m, and checks that the receiver sees the drive states that m announces. It
// returns the encoding.
func checkReceived(t *testing.T, m Member) []byte {
	t.Helper()
	b, err := m.encode()
	if err != nil {
		t.Fatal(err)
	}
	received, err := decodeMember(m.ID, b)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range append(m.Stores, StoreInfo{numberedStore(0), StoreMissing}) {
		if own, got := m.StoreState(s.ID), received.StoreState(s.ID); own != s.State || got != s.State {
			t.Errorf("drive %s of %d is %s to the sender and %s to the receiver, want %s", s.ID, len(m.Stores), own, got, s.State)
		}
	}
	return b
}

func TestUpTo64DrivesFitIntoGossip(t *testing.T) {
	for drives := range MaxCompactStores + 1 {
		m := memberWithDrives(drives)
		m.Name, m.Zone, m.Host = strings.Repeat("n", MaxNameLength), strings.Repeat("z", MaxZoneLength), strings.Repeat("h", MaxHostLength)
		b := checkReceived(t, m)
		if compact := b[1]&flagCompact != 0; len(b) > 512 || compact != (drives > MaxStores) {
			t.Errorf("%d drives: %d bytes, compact: %t", drives, len(b), compact)
		}
		if received, _ := decodeMember(m.ID, b); received.StoreCount() != drives {
			t.Errorf("%d drives: the receiver counts %d", drives, received.StoreCount())
		}
		if _, err := decodeMember(m.ID, b[:len(b)-1]); err == nil {
			t.Errorf("%d drives: a truncated announcement was accepted", drives)
		}
	}
	if _, err := memberWithDrives(MaxCompactStores + 1).encode(); err == nil {
		t.Error("one drive too many was encoded")
	}
}

func TestAMissingDriveNeverSharesATagWithAnother(t *testing.T) {
	seen := map[compactEntry]layout.StoreID{}
	for n := 1000; ; n++ {
		id := numberedStore(n)
		if other, collides := seen[tagOf(0, id)]; collides {
			m := memberWithDrives(MaxCompactStores - 1)
			m.Stores = append(m.Stores, StoreInfo{other, StoreWritable}, StoreInfo{id, StoreMissing})
			checkReceived(t, m)
			return
		}
		seen[tagOf(0, id)] = id
	}
}

// Nodes of different releases must compute the same tags.
func TestTheCompactFormIsStable(t *testing.T) {
	b, err := encodeCompact(memberWithDrives(2).Stores)
	if got, want := hex.EncodeToString(b), "0002bd839d1a38f6"; err != nil || got != want {
		t.Errorf("encodeCompact = %s, %v; want %s", got, err, want)
	}
}
