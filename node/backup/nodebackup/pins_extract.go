package nodebackup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// extractOwner is the prefix of the owner of an extraction's pin. Repeating a killed command removes its pin.
const extractOwner = "extract-"

// pinFor keeps the backup until unpin is called. A read-only directory is no obstacle: without a pin, the extraction
// fails if the backup is deleted, and has replaced nothing.
func (c *Contents) pinFor(o ExtractOptions) (unpin func()) {
	host, _ := os.Hostname()
	dir, _ := filepath.Abs(o.Dir)
	owner := extractOwner + digest(fmt.Appendln(nil, host, dir, o.Selection))[:16]
	_, _ = c.dir.pin(c.Backup.Number, owner)
	return func() { c.dir.unpinAll(owner) } // a pin that stays is listed
}

func (p Pin) ofExtraction() bool { return strings.HasPrefix(p.owner, extractOwner) }

// unpinExtractions removes the matching pins of extractions. After an error, they stay and are listed.
func (d *Dir) unpinExtractions(matches func(Pin) bool) {
	pins, _ := d.Pins()
	for _, p := range pins {
		if p.ofExtraction() && matches(p) {
			_ = d.removePin(p.Name)
		}
	}
}
