package metadata

import (
	"errors"
	"fmt"
	"io"

	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Credentials are users and access keys of a registry.
type Credentials struct {
	Users []User
	Keys  []AccessKey
}

// ReadBackupCredentials reads a whole backup, and returns its users and keys, and its cluster version.
func ReadBackupCredentials(r io.Reader) (c Credentials, _ Version, _ error) {
	if _, err := verify.ReadBackupHeader(r); err != nil {
		return c, 0, err
	}
	var meta txn.Meta
	err := verify.ReadBackupRows(r, func(key, value []byte) error {
		switch {
		case len(key) == 0:
			return fmt.Errorf("%w: row without a key", codec.ErrMalformed)
		case key[0] == txn.RowMeta:
			return codec.Decode(value, meta.Code)
		case key[0] == txn.RowUser:
			return appendDecoded(&c.Users, value, (*User).Code)
		case key[0] == txn.RowAccess:
			return appendDecoded(&c.Keys, value, (*AccessKey).Code)
		}
		return nil
	})
	return c, meta.Version(), err
}

// Credentials returns the users and keys after the last entry of the copy's log. To apply the log, it copies the
// rows to the directory scratch, which it deletes before and afterwards.
func (s *Survivor) Credentials(scratch string) (c Credentials, err error) {
	cfg := Config{Dir: scratch, Cluster: s.report.Cluster}.withDefaults()
	if err := cfg.fs.RemoveAll(scratch); err != nil {
		return c, err
	}
	defer func() {
		removed := cfg.fs.RemoveAll(scratch)
		err = errors.Join(err, removed)
	}()
	rows := cfg.rows(cfg.fs, func(error) {})
	rows.FailIfFull = true
	err = snapshot.Build(rows, func(to *snapshot.State) error {
		if err := s.copyRows(to); err != nil {
			return err
		}
		if err := s.applyRest(cfg, to); err != nil {
			return err
		}
		return errors.Join(
			txn.Each(to.DB(), txn.RowUser, (*User).Code, func(u User) { c.Users = append(c.Users, u) }),
			txn.Each(to.DB(), txn.RowAccess, (*AccessKey).Code, func(k AccessKey) { c.Keys = append(c.Keys, k) }),
		)
	})
	return c, err
}

func (s *Survivor) copyRows(to *snapshot.State) error {
	return piped(s.r.ctx, s.rows, func(r io.Reader) error {
		if _, err := verify.ReadBackupHeader(r); err != nil {
			return err
		}
		return verify.LoadRows(r, to.DB(), func(_, _ []byte) error { return nil })
	})
}

// store writes c over the rows of a restored backup.
func (c Credentials) store(s *snapshot.State) error {
	if len(c.Users)+len(c.Keys) == 0 {
		return nil
	}
	return catalog.AmendCredentials(s.DB(), c.Users, c.Keys)
}
