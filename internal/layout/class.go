package layout

import "fmt"

// StandardClass is the name of the default Class.
const StandardClass = "STANDARD"

// Class is a storage class. It selects the placement groups for new parts: they go to the groups that have the
// class's scheme.
type Class struct {
	Name   string
	Scheme Scheme
	// Auto allows the cluster to switch to a wider scheme as drives are added. It is set only if the operator has
	// not chosen a scheme.
	Auto bool
	// Paused suspends the re-encoding of parts that are still in groups of another scheme.
	Paused  bool
	Version uint64 // incremented by every change; 0 if the class was never set
	// Since is the time at which the class got its current scheme. It is reset to 0 once the registry stops
	// accepting parts for groups of other schemes.
	Since RegistryTime
}

// Purpose holds the properties of a placement group other than its drives.
type Purpose struct {
	Class  string
	Scheme Scheme
	// Survives is the recorded fault tolerance: the largest failure domain whose loss the group survives.
	Survives Level
	// Filled is the time at which the group's last empty slot was assigned to a drive. It is 0 if the group was
	// created with a drive in every slot.
	Filled RegistryTime
	// Ended is true if the group holds no parts and accepts no new ones.
	Ended bool
	// BySize gives smaller parts fewer data chunks. Like Scheme, it never changes. It needs cluster version 9.
	BySize bool
}

// Level is a kind of failure domain: a drive, node, rack or zone. Data that survives the loss of one domain at
// some level also survives the loss of one domain at any lower level.
type Level uint8

// The levels, in ascending order. The registry stores their values, so they must not change.
const (
	LevelNone Level = iota
	LevelDrive
	LevelNode
	LevelRack
	LevelZone
)

var levelNames = [...]string{LevelNone: "nothing", LevelDrive: "drive", LevelNode: "node", LevelRack: "rack", LevelZone: "zone"}

func (l Level) String() string {
	if int(l) >= len(levelNames) {
		return fmt.Sprintf("level %d", uint8(l))
	}
	return levelNames[l]
}

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Level) UnmarshalText(b []byte) error {
	for i, name := range levelNames {
		if name == string(b) {
			*l = Level(i)
			return nil
		}
	}
	return fmt.Errorf("level %q: want nothing, drive, node, rack or zone", b)
}
