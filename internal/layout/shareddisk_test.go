package layout

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// drivesOnDisks returns drives of one node. Each letter names the disk of one drive.
func drivesOnDisks(letters string) (drives []Candidate) {
	for i, disk := range letters {
		d := drive(byte(i+1), 1, 1000)
		d.Disk = string(disk)
		drives = append(drives, d)
	}
	return drives
}

func disksThatMayFail(f *Fleet, g Group) int {
	var slots [][]DriveID
	for _, s := range g.Slots {
		slots = append(slots, []DriveID{s})
	}
	return FailuresTolerated(slotsBy(slots, func(s DriveID) string { return f.Places[s].Disk }), int(g.Scheme.Parity))
}

func TestNoMoveLowersTheDisksThatAGroupSurvives(t *testing.T) {
	moves := 0
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		scheme := []Scheme{{1, 1}, {2, 1}, {4, 2}}[seed%3]
		drives := make([]Candidate, scheme.Total()+1+r.IntN(4))
		nodes := 1 + r.IntN(4)
		for i := range drives {
			drives[i] = drive(byte(i+1), byte(r.IntN(nodes)), 1000)
			drives[i].Disk = string(rune('A' + r.IntN(len(drives))))
		}
		groups := groupsOn(t, scheme, drives[:scheme.Total()]...)
		f := fleetOfDrives(drives...)
		if seed%2 == 0 {
			f.Takers, f.Departures = drives[1:], map[DriveID]Departure{drives[0].Drive: {}}
		}
		for _, s := range f.Plan(groups).Schedule(true).Steps {
			g := groups[s.Group]
			before := disksThatMayFail(f, g)
			g.Slots[s.Slot] = s.To
			if after := disksThatMayFail(f, g); after < before {
				t.Fatalf("seed %d: %+v lowers the disks that may fail from %d to %d", seed, s, before, after)
			}
			moves++
		}
	}
	if moves == 0 {
		t.Error("nothing moved")
	}
}

func TestMovesAmongSharedDisks(t *testing.T) {
	for name, tc := range map[string]struct {
		disks    string     // the groups start on the first two drives
		first    *Departure // why the first drive leaves
		survives int
		waits    bool
	}{
		"a second directory":           {disks: "ABB", survives: 1},
		"a second disk":                {disks: "AAB", survives: 1},
		"balancing on one disk":        {disks: "AAA"},
		"a drain on one disk":          {disks: "AAA", first: &Departure{}},
		"a drain of the second disk":   {disks: "ABB", first: &Departure{}, survives: 1, waits: true},
		"a rebuild with a choice":      {disks: "ABBBC", first: &Departure{Lost: true}, survives: 1},
		"a rebuild without any choice": {disks: "ABB", first: &Departure{Lost: true}},
	} {
		t.Run(name, func(t *testing.T) {
			drives, mirror := drivesOnDisks(tc.disks), Scheme{1, 1}
			f := fleetOfDrives(drives...)
			if tc.first != nil {
				f.Takers, f.Departures = drives[1:], map[DriveID]Departure{drives[0].Drive: *tc.first}
				f.Offline = map[DriveID]bool{drives[0].Drive: tc.first.Lost}
			}
			p := f.Plan(groupsOn(t, mirror, drives[:2]...))
			s := p.Schedule(tc.first == nil)
			if got := f.DisksSurvived(p.Groups, mirror); got != tc.survives || (len(s.Waiting) > 0) != tc.waits || (len(s.Steps) == 0) != tc.waits {
				t.Errorf("%d slots move, %d wait, and %d disks may fail; want %+v", len(s.Steps), len(s.Waiting), got, tc)
			}
		})
	}
}

func TestAnEmptySlotGoesToAnotherDisk(t *testing.T) {
	drives := drivesOnDisks("AAB")
	p := fleetOfDrives(drives...).Plan(groupsOn(t, Scheme{1, 1}, drives[0]))
	for c, ok := p.Fill(); ok; c, ok = p.Fill() {
		p.Apply(c)
	}
	if got := p.Held(drives[2].Drive); got != len(p.Groups) {
		t.Errorf("the second disk has %d slots of %d groups", got, len(p.Groups))
	}
}

func TestAutomaticSchemesCountDisks(t *testing.T) {
	for disks, want := range map[string]struct {
		scheme   Scheme
		survives int
	}{
		"ABB":      {Scheme{1, 1}, 1},
		"AAABBB":   {Scheme{1, 1}, 1},
		"ABCCCC":   {Scheme{2, 1}, 1},
		"AABBCCC":  {Scheme{4, 2}, 1},
		"ABCDEFFF": {Scheme{4, 2}, 2},
		"AAAAAA":   {Scheme{4, 2}, 0},
	} {
		drives := drivesOnDisks(disks)
		if first, raised := AutoScheme(drives), (Scheme{1, 1}).Raised(drives); first != want.scheme || raised != want.scheme {
			t.Errorf("%s: a new cluster gets %s, and a growing one %s; want %s", disks, first, raised, want.scheme)
		}
		f := fleetOfDrives(drives...)
		if slices.ContainsFunc(groupsOn(t, want.scheme, drives...), func(g Group) bool { return disksThatMayFail(f, g) != want.survives }) {
			t.Errorf("%s: not every new group survives %d disks", disks, want.survives)
		}
	}
}
