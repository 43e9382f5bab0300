package main

import (
	"fmt"
	"io"

	"github.com/partstore/partstore/cmd/internal/newdisk"
)

func (a account) diskUser() newdisk.User { return newdisk.User{Name: a.name, UID: a.uid, GID: a.gid} }

// newDiskAt returns the new disk that is mounted at a directory to which the node writes.
func (a account) newDiskAt(u usedPath) (newdisk.Disk, bool) {
	if !u.write || u.file != "" {
		return newdisk.Disk{}, false
	}
	return newdisk.At(u.path, a.diskUser())
}

// takeNewDisks gives the account each new disk that one of the values names.
func (a account) takeNewDisks(w io.Writer, values []value) error {
	for _, v := range values {
		for _, u := range v.usedPaths() {
			d, isNew := a.newDiskAt(u)
			if !isNew {
				continue
			}
			if err := d.Give(a.diskUser(), nil); err != nil {
				return err
			}
			fmt.Fprintf(w, "Gave %s.\n", d.Describe(a.diskUser()))
		}
	}
	return nil
}
