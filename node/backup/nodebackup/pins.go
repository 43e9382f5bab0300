package nodebackup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/terminal"
)

// A pin is a file N.pin-OWNER. Its name alone keeps backup N. See "Pins" in DESIGN.md.
const pinInfix = ".pin-"

// The prefixes of the owners of pins.
const (
	restoreOwner = "restore-" // a restore command, by its machine and data directory
	repairOwner  = "repair-"  // a repair command, by its cluster
	clusterOwner = "cluster-" // a restored cluster that awaits its data
)

var errJustDeleted = errors.New("a backup run has just deleted it")

// Pin keeps a backup from being deleted while it is restored or extracted.
type Pin struct {
	Name   string    `json:"name"`
	Backup int       `json:"backup"`
	Host   string    `json:"host,omitempty"` // empty if the file cannot be read
	Since  time.Time `json:"since,omitzero"`
	Remove []string  `json:"remove_command"`

	owner string
}

// pinNote is the content of a pin's file.
type pinNote struct {
	Host  string    `json:"host"`
	Since time.Time `json:"since"`
}

// Pins returns the pins of all backups.
func (d *Dir) Pins() (pins []Pin, _ error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, fmt.Errorf("list the pins: %w", err)
	}
	for _, e := range entries {
		number, owner, found := strings.Cut(e.Name(), pinInfix)
		n, err := strconv.Atoi(number)
		if !found || err != nil || n < 1 {
			continue
		}
		note := readPinNote(d.file(e.Name()))
		remove := []string{"partctl", "backup", "unpin", d.path, e.Name()}
		pins = append(pins, Pin{Name: e.Name(), Backup: n, Host: note.Host, Since: note.Since, Remove: remove, owner: owner})
	}
	return pins, nil
}

// readPinNote falls back to the time of the file.
func readPinNote(path string) (note pinNote) {
	if text, err := readSmallFile(path, maxPinBytes); err == nil && json.Unmarshal(text, &note) == nil && !note.Since.IsZero() {
		return note
	}
	if info, err := os.Lstat(path); err == nil {
		return pinNote{Since: info.ModTime()}
	}
	return pinNote{}
}

// Describe says who has set the pin, and ends with the command that removes it.
func (p Pin) Describe() string {
	by, kind := "a restore", "restore"
	if p.ofExtraction() {
		by, kind = "an extraction", "extraction"
	}
	if p.Host != "" {
		by += fmt.Sprintf(" that began on %s at %s", terminal.Word(p.Host), p.Since.UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("Backup %d is pinned by %s, and is not deleted. If that %s has ended or was given up, run:\n  %s",
		p.Backup, by, kind, terminal.Command(p.Remove))
}

// Unpin removes a pin. It needs no lock.
func (d *Dir) Unpin(name string) (Pin, error) {
	pins, err := d.Pins()
	if err != nil {
		return Pin{}, err
	}
	i := slices.IndexFunc(pins, func(p Pin) bool { return p.Name == name })
	if i < 0 {
		return Pin{}, fmt.Errorf(`%s has no pin %q; "partctl backup list" shows its pins`, d.path, name)
	}
	return pins[i], d.removePin(name)
}

func (d *Dir) removePin(name string) error {
	if err := os.Remove(d.file(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(d.path)
}

func pinName(number int, owner string) string { return strconv.Itoa(number) + pinInfix + owner }

// pin pins a backup, and then checks that it still exists. Pruning does the reverse, so one of them sees the other.
func (d *Dir) pin(number int, owner string) (existed bool, err error) {
	name := pinName(number, owner)
	err = d.writePin(name)
	if existed = errors.Is(err, fs.ErrExist); existed || err == nil {
		err = syncDir(d.path)
	}
	openErr := d.checkExists(number)
	if errors.Is(openErr, fs.ErrNotExist) {
		_ = d.removePin(name) // if it stays, it is listed
		return false, errJustDeleted
	}
	return existed, cmp.Or(err, openErr)
}

func (d *Dir) writePin(name string) error {
	f, err := os.OpenFile(d.file(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	d.giveToOwner(f.Name())
	host, _ := os.Hostname()
	if json.NewEncoder(f).Encode(pinNote{host, time.Now()}) == nil { // on a full drive, the empty file is enough
		_ = f.Sync()
	}
	return nil
}

// unpinAll removes the pins of these owners, and returns a warning for each that stays.
func (d *Dir) unpinAll(owners ...string) (warnings []string) {
	pins, err := d.Pins()
	if err != nil {
		return []string{fmt.Sprintf(`backups may still be pinned; see "partctl backup list": %v`, err)}
	}
	for _, p := range pins {
		if !slices.Contains(owners, p.owner) {
			continue
		}
		if err := d.removePin(p.Name); err != nil {
			warnings = append(warnings, fmt.Sprintf(`backup %d is still pinned; "partctl backup list" shows how to unpin it: %v`, p.Backup, err))
		}
	}
	return warnings
}

func warnWasUnpinned(number int) string {
	return fmt.Sprintf("backup %d could not be pinned while it was read", number)
}

func warnUnpinned(number int, err error) string {
	return fmt.Sprintf("backup %d could not be pinned, so a backup run may delete it; "+
		"stop all backups to this directory until the restore is complete: %v", number, err)
}
