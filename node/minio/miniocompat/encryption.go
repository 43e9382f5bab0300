package miniocompat

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/datadir"
)

const (
	kmsKeyVariable = "MINIO_KMS_SECRET_KEY"
	// kmsKeyNote has the ID of the key that the variable last had. The server never saves the key itself.
	kmsKeyNote = datadir.KMSKeyNote
)

func (s *Server) applyEncryption(secretsDir string) error {
	const auto = AutoEncryptionVariable
	if s.Volume != "" { // older releases of MinIO took their key in this form; here it only decrypts their files
		s.KMSKey = s.env.take("MINIO_KMS_MASTER_KEY")
	}
	given := s.env[auto] != ""
	on, err := s.takeSwitch(auto)
	if on {
		s.set("default_encryption", "true", auto)
	} else if given && s.Settings["default_encryption"] == "" {
		s.Sources["default_encryption"] = auto
	}
	return cmp.Or(s.applyKMSKey(secretsDir), err)
}

// applyKMSKey makes MinIO's static key the first key-encryption key. It refuses a changed key,
// because what a mistyped key encrypts is lost when the mistake is corrected. Without the variable
// the node starts: it then encrypts with its generated key, unless a rotation has erased that.
func (s *Server) applyKMSKey(secretsDir string) error {
	text, err := s.credential(kmsKeyVariable, secretsDir, "kms_master_key", false)
	if err != nil {
		return err
	}
	if text != "" {
		_, key, _ := strings.Cut(strings.TrimSpace(text), ":")
		ring, err := sealing.ParseRing(key)
		if err != nil || len(ring) != 1 {
			return fmt.Errorf(`%s must be NAME:KEY, where KEY is 32 bytes in base64, such as the output of "openssl rand -base64 32"`, kmsKeyVariable)
		}
		s.KMSKey = strings.TrimSpace(text)
		s.set("primary_sealing_key", key, kmsKeyVariable)
		if s.Settings["primary_sealing_key"] == key {
			s.kmsKeyID = ring.First()
		}
	}
	lost, note := LostKMSKey(s.dir(), s.Settings["primary_sealing_key"], s.Settings["sealing_keys"]), filepath.Join(s.dir(), kmsKeyNote)
	last := readNote(s.dir(), kmsKeyNote)
	switch {
	case lost == "" && s.kmsKeyID != "" && last != "" && last != s.kmsKeyID && !hasKey(s.Settings["sealing_keys"], last) && datadir.HasCluster(s.dir()):
		s.warn("%s is not the key that %s last ran with (ID %s), which is saved there and keeps decrypting. "+
			"If the variable is mistyped, correct it now: new objects and access keys need this key", kmsKeyVariable, s.dir(), last)
	case lost == "":
	case s.kmsKeyID != "" && hasKey(savedKeys(s.dir()), s.kmsKeyID): // a restore or a join saved it, so it is not mistyped
		s.kmsKeyID = lost
		s.warn("%s last ran with another %s (key ID %s). Objects and access keys that it encrypted are kept, but fail with 503 until you "+
			"add it to PARTSTORE_SEALING_KEYS. If nothing needs that key, delete %s", s.dir(), kmsKeyVariable, lost, note)
	case s.kmsKeyID != "":
		return fmt.Errorf("%s is not the key that %s last ran with (ID %s); nothing was changed. If it is mistyped, correct it. "+
			"To change the key, also set PARTSTORE_SEALING_KEYS to the old key without its NAME:, start, and run \"partctl key re-encrypt\". "+
			"If the old key is lost, delete %s; what it encrypted stays unreadable", kmsKeyVariable, s.dir(), lost, note)
	default:
		s.kmsKeyID = lost
		s.warn("%s is not set, but %s last ran with it (key ID %s). Objects and access keys that it encrypted are kept, but fail with 503 until you set it again. "+
			"New ones need a key in secrets.json or sealing_keys. If nothing needs the old key, delete %s", kmsKeyVariable, s.dir(), lost, note)
	}
	return nil
}

// LostKMSKey returns the ID of the MINIO_KMS_SECRET_KEY that a data directory last ran with, if
// neither the directory nor the lists of configured keys have that key. Otherwise it returns "".
func LostKMSKey(dir string, configured ...string) string {
	id := readNote(dir, kmsKeyNote)
	if !datadir.HasCluster(dir) || hasKey(savedKeys(dir)+","+strings.Join(configured, ","), id) {
		return ""
	}
	return id
}

func savedKeys(dir string) string {
	stored, _ := datadir.LoadSecrets(dir) // the node reports the error
	return stored.SealingKeys
}

// hasKey reports whether a list of keys has the one with this ID.
func hasKey(keys, id string) bool {
	return slices.ContainsFunc(sealing.SplitKeys(keys), func(key string) bool {
		ring, _ := sealing.ParseRing(key) // the node reports the error
		return ring.First() == id
	})
}
