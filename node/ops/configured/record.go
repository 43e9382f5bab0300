package configured

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/provision"
)

// loadRecord compares plan with the document that this node last started with. If the record of that is missing or
// unusable, no item counts as edited, and Problems reports those that differ from the registry.
func (ap *Applier) loadRecord(plan *provision.Plan) (record *provision.Record, err error) {
	path := filepath.Join(ap.cfg.DataDir, datadir.ProvisionNote)
	if ap.saved, err = os.ReadFile(path); err == nil {
		if record, err = provision.NewRecord(plan, ap.saved); err == nil {
			return record, nil
		}
	}
	if !errors.Is(err, os.ErrNotExist) {
		ap.cfg.Logger.Warn("cannot tell which items of the provisioning document were edited; to apply them, raise its revision",
			"path", path, "err", err)
	}
	return provision.NewRecord(plan, nil)
}

// saveRecord writes the record if it has changed. It must follow the writes to the registry, so that a crash loses no edit.
func (ap *Applier) saveRecord() {
	encoded, err := ap.cfg.Provisioner.Record.Encode()
	if err == nil && !bytes.Equal(encoded, ap.saved) {
		err = datadir.SaveNote(ap.cfg.DataDir, datadir.ProvisionNote, string(encoded))
	}
	if err != nil {
		ap.cfg.Logger.Warn("cannot save the record of the provisioning document; the next start may apply its edits again", "err", err)
		return
	}
	ap.saved = encoded
}
