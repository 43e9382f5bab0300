package gossip

import (
	"encoding/binary"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func numberedDrive(n int) (id layout.DriveID) {
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	return id
}

func memberWithDrives(n int) Member {
	m := sampleMember()
	m.Drives = nil
	for i := range n {
		m.Drives = append(m.Drives, DriveInfo{numberedDrive(i + 1), DriveWritable + DriveStatus(i%3)})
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
	for _, s := range append(m.Drives, DriveInfo{numberedDrive(0), DriveMissing}) {
		if own, got := m.DriveStatus(s.ID), received.DriveStatus(s.ID); own != s.State || got != s.State {
			t.Errorf("drive %s of %d is %s to the sender and %s to the receiver, want %s", s.ID, len(m.Drives), own, got, s.State)
		}
	}
	return b
}

func TestUpTo64DrivesFitIntoGossip(t *testing.T) {
	for drives := range MaxCompactDrives + 1 {
		m := memberWithDrives(drives)
		m.Name, m.Zone, m.Host = strings.Repeat("n", MaxNameLength), strings.Repeat("z", MaxZoneLength), strings.Repeat("h", MaxHostLength)
		b := checkReceived(t, m)
		if compact := b[1]&flagCompact != 0; len(b) > 512 || compact != (drives > MaxDrives) {
			t.Errorf("%d drives: %d bytes, compact: %t", drives, len(b), compact)
		}
		if received, _ := decodeMember(m.ID, b); received.DriveCount() != drives {
			t.Errorf("%d drives: the receiver counts %d", drives, received.DriveCount())
		}
		if _, err := decodeMember(m.ID, b[:len(b)-1]); err == nil {
			t.Errorf("%d drives: a truncated announcement was accepted", drives)
		}
	}
	if _, err := memberWithDrives(MaxCompactDrives + 1).encode(); err == nil {
		t.Error("one drive too many was encoded")
	}
}

func TestAMissingDriveNeverSharesATagWithAnother(t *testing.T) {
	seen := map[compactEntry]layout.DriveID{}
	for n := 1000; ; n++ {
		id := numberedDrive(n)
		if other, collides := seen[tagOf(0, id)]; collides {
			m := memberWithDrives(MaxCompactDrives - 1)
			m.Drives = append(m.Drives, DriveInfo{other, DriveWritable}, DriveInfo{id, DriveMissing})
			checkReceived(t, m)
			return
		}
		seen[tagOf(0, id)] = id
	}
}

// Nodes of different releases must compute the same tags.
func TestTheCompactFormIsStable(t *testing.T) {
	b, err := encodeCompact(memberWithDrives(2).Drives)
	if got, want := hex.EncodeToString(b), "0002bd839d1a38f6"; err != nil || got != want {
		t.Errorf("encodeCompact = %s, %v; want %s", got, err, want)
	}
}
