package datadir

import (
	"errors"
	"os"
	"path/filepath"
)

// Notes are small files in the data directory. The command "partd server" accepts the command line and environment
// variables of the object store MinIO, and saves some of those settings in notes for later starts. A backup of a
// node includes the notes. These constants are their file names.
const (
	KMSKeyNote   = ".kms-key"
	ExpiryNote   = ".upload-expiry"
	WebhooksNote = ".webhooks"
	TakeoverNote = ".takeover" // the progress of a node that was started on a MinIO volume

	// ProvisionNote has digests of the provisioning document that the node last started with. It returns with a restored
	// registry, so that edits since the backup are applied again.
	ProvisionNote = ".provisioned"

	// EncryptionNote says that this node, or one in the backup that it restored, had default_encryption in its own settings.
	// It counts until the cluster has a value.
	EncryptionNote = ".default-encryption"
)

var notes = []string{KMSKeyNote, ExpiryNote, WebhooksNote, TakeoverNote, freedNote, ProvisionNote, EncryptionNote}

// LoadNotes returns the contents of the notes in the data directory dir, by file name. It skips notes that it
// cannot read.
func LoadNotes(dir string) map[string]string {
	texts, _ := ReadNotes(dir)
	return texts
}

// ReadNotes is like LoadNotes, but also returns the errors of the notes that it cannot read.
func ReadNotes(dir string) (texts map[string]string, errs []error) {
	texts = map[string]string{}
	for _, name := range notes {
		switch b, err := os.ReadFile(filepath.Join(dir, name)); {
		case err == nil:
			texts[name] = string(b)
		case !errors.Is(err, os.ErrNotExist):
			errs = append(errs, err)
		}
	}
	return texts, errs
}

// SaveNotes writes the notes in texts, a map as returned by LoadNotes, to dir. It ignores empty texts and unknown
// names.
func SaveNotes(dir string, texts map[string]string) (err error) {
	for _, name := range notes {
		if text := texts[name]; text != "" && err == nil {
			err = SaveNote(dir, name, text)
		}
	}
	return err
}

// SaveNote durably replaces a small file in a data directory.
func SaveNote(dir, name, text string) error { return writeFile(dir, name, []byte(text)) }
