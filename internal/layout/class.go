package layout

import "fmt"

// StandardClass is the class of all parts of which nobody says another.
const StandardClass = "STANDARD"

// Class says where new parts go: to groups of its scheme.
type Class struct {
	Name   string
	Scheme Scheme
	// Auto has the controller raise the scheme as drives come. It is set only where
	// nobody named a scheme.
	Auto bool
	// Paused has the parts of other schemes stay where they are for now.
	Paused  bool
	Version uint64 // grows with every change; 0: nobody decided anything yet
	// Since is when it got the scheme; 0 also once no attempt gets into groups of others.
	Since RegistryTime
}

// Purpose is what a group is for.
type Purpose struct {
	Class    string
	Scheme   Scheme
	Survives Level
	// Filled is when the last slot that nobody had was given to a store; 0 if the group
	// began with a store for each.
	Filled RegistryTime
	// Ended groups have no parts and get none.
	Ended bool
	// BySize gives smaller parts fewer data chunks. Like Scheme, it never changes. It needs cluster version 9.
	BySize bool
}

// Level is a kind of thing that fails as a whole. What survives the loss of one survives
// that of any lower level.
type Level uint8

// The levels. They are part of the registry's rows.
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
