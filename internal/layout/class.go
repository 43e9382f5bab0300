package layout

import "fmt"

// StandardClass is the name of the default Class.
const StandardClass = "STANDARD"

// Class is a storage class. New parts go to the placement groups that have the class's scheme. A Class is
// unrelated to the S3 storage class that a client can set on an object, which is only a label.
// When the scheme changes, the cluster creates groups with the new scheme, and re-encodes the existing parts into
// them in the background. For a limited time after the change, the registry still accepts parts for the old
// groups, so that uploads in progress can finish.
type Class struct {
	Name   string
	Scheme Scheme
	// Auto allows the cluster to switch to a scheme with more shards as drives are added. It is set only if the
	// operator has not chosen a scheme.
	Auto bool
	// Paused suspends the re-encoding of parts that are still in the old groups.
	Paused  bool
	Version uint64 // incremented by every change; 0 if the class was never set
	// Since is the time of the last scheme change, for as long as the registry still accepts parts for the old
	// groups. A registry command ends that period by resetting Since to 0.
	Since RegistryTime
}

// Purpose holds the properties of a placement group other than its drives.
type Purpose struct {
	Class  string
	Scheme Scheme
	// Survives is the group's fault tolerance as recorded in the registry: the largest failure domain whose loss
	// the group survives. Planning tries to keep the group at this level when it moves slots.
	Survives Level
	// Filled applies to a group that was created with empty slots, because the cluster had only one drive. It is
	// the time at which the last of those slots was assigned to a drive. It is 0 until then, and for all other
	// groups.
	Filled RegistryTime
	// Ended is true if the group holds no parts and accepts no new ones.
	Ended bool
	// BySize gives parts of up to BySizeLimit bytes fewer data chunks than Scheme has, so that reading them costs
	// fewer seeks. Like Scheme, it never changes. It may be set only at cluster version 9 or later.
	BySize bool
	// AwaitsData marks a group of a backup that was restored onto other machines. The group has ended, but records
	// reference it until their data has been stored again. It may be set only at cluster version 10 or later.
	AwaitsData bool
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
