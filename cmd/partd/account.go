package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/partstore/partstore/node/datadir"
)

// account is a user of this machine that runs a node.
type account struct {
	name     string
	uid, gid int
	groups   []int
}

// lookupAccount finds a user by name or number. groups are added to the user's own.
func lookupAccount(name string, groups ...string) (account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		if u, err = user.LookupId(name); err != nil {
			return account{}, fmt.Errorf("find user %s: %w", name, err)
		}
	}
	a := account{name: u.Username}
	a.uid, _ = strconv.Atoi(u.Uid) // always numbers on Unix
	a.gid, _ = strconv.Atoi(u.Gid)
	own, _ := u.GroupIds() // without them, the account can only do less
	for _, group := range append(own, groups...) {
		if g, err := user.LookupGroup(group); err == nil {
			group = g.Gid
		}
		if id, err := strconv.Atoi(group); err == nil {
			a.groups = append(a.groups, id)
		}
	}
	return a, nil
}

// userName returns the name of this process's user, or else its number.
func userName() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// become gives up root permanently.
func (a account) become() error {
	if a.uid == 0 {
		return nil
	}
	if err := cmp.Or(syscall.Setgroups(a.groups), syscall.Setgid(a.gid), syscall.Setuid(a.uid)); err != nil {
		return fmt.Errorf("cannot switch to user %s: %w; run the command as that user", a.name, err)
	}
	return nil
}

// do runs f with the account's permissions if this process is root, and otherwise with its own.
// The switch applies to the whole process.
func (a account) do(f func() error) (err error) {
	if a.uid == 0 || os.Geteuid() != 0 {
		return f()
	}
	groups, err := os.Getgroups()
	if err != nil {
		return err
	}
	gid := os.Getegid()
	defer func() { err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(gid), syscall.Setgroups(groups)) }()
	if err := cmp.Or(syscall.Setgroups(a.groups), syscall.Setegid(a.gid), syscall.Seteuid(a.uid)); err != nil {
		return fmt.Errorf("cannot switch to user %s: %w", a.name, err)
	}
	return f()
}

// becomeOwner makes root continue as the owner of a data directory, who could not open the files
// that root creates. If the directory holds a node, the owner of its files counts.
func becomeOwner(dir string) error {
	if dir == "" || os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(filepath.Join(dir, datadir.IdentityFile))
	if err != nil {
		if info, err = os.Stat(dir); err != nil {
			return nil // the node creates it, or reports the error
		}
	}
	owner := info.Sys().(*syscall.Stat_t)
	return accountOf(int(owner.Uid), int(owner.Gid)).become()
}

// accountOf returns the account that owns a file.
func accountOf(uid, gid int) account {
	id := strconv.Itoa(uid)
	a, err := lookupAccount(id)
	if err != nil { // a user without a name
		a = account{name: id, uid: uid, gid: gid}
	}
	return a
}
