package datadir

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// This file splits a node's secrets among its disks, so that any two restore them and one reveals nothing. See
// "Secrets on the drives" in DESIGN.md.

// sharesDir is the name of the directory on a drive that holds its shares. It has several only while the secrets are
// being split again.
const sharesDir = "secret-shares"

// Share is one disk's part of a split. It has that disk's key, and the secrets encrypted with each other disk's key.
type Share struct {
	Split   string                 `json:"split"` // random
	Node    layout.NodeID          `json:"node"`
	Made    time.Time              `json:"made"`
	Holders map[layout.DriveID]int `json:"holders"`  // the drives that get a share, each with the number of its disk
	HasKeys bool                   `json:"has_keys"` // the secrets are more than the admin token, which a node can generate again

	Disk  int            `json:"disk"`
	Key   []byte         `json:"key"`
	Boxes map[int][]byte `json:"boxes"` // by the disk whose key decrypts it
}

// Split returns the shares of a new split, by the disk numbers in holders.
func (f SecretFiles) Split(node layout.NodeID, holders map[layout.DriveID]int) (map[int]Share, error) {
	text, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	s := f.secrets()
	share := Share{
		Split: rand.Text(), Node: node, Made: time.Now().UTC(), Holders: holders,
		HasKeys: s.SecretAccessKey+s.ClusterSecret+s.SealingKeys != "",
	}
	keys, boxes := map[int][]byte{}, map[int][]byte{}
	for _, disk := range holders {
		keys[disk] = make([]byte, 32)
		_, _ = rand.Read(keys[disk]) // never fails
		aead, err := shareCipher(keys[disk])
		if err != nil {
			return nil, err
		}
		boxes[disk] = aead.Seal(nil, nil, text, nil)
	}
	shares := map[int]Share{}
	for disk, key := range keys {
		share.Disk, share.Key, share.Boxes = disk, key, maps.Clone(boxes)
		delete(share.Boxes, disk)
		shares[disk] = share
	}
	return shares, nil
}

func shareCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Combine returns the secrets if s and one of the others are from different disks of one split, and else nil.
func (s Share) Combine(others []Share) (files SecretFiles) {
	aead, err := shareCipher(s.Key)
	if err != nil {
		return nil
	}
	for _, other := range others {
		if text, err := aead.Open(nil, nil, other.Boxes[s.Disk], nil); err == nil && json.Unmarshal(text, &files) == nil {
			return files
		}
	}
	return nil
}

func (s Share) fileName() string { return s.Split + ".json" }

// Write durably adds s to the shares on a drive.
func (s Share) Write(drive string) error {
	dir := filepath.Join(drive, sharesDir)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := syncDir(drive); err != nil {
		return err
	}
	b, err := encodeChecked(s)
	if err != nil {
		return err
	}
	return writeFile(dir, s.fileName(), b)
}

// Erase erases s from a drive.
func (s Share) Erase(drive string) error {
	return eraseFile(filepath.Join(drive, sharesDir, s.fileName()))
}

// EraseOthers erases all shares but s from a drive.
func (s Share) EraseOthers(drive string) error {
	dir := filepath.Join(drive, sharesDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.Name() != s.fileName() {
			err = errors.Join(err, eraseFile(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// EraseShares erases all shares from a drive.
func EraseShares(drive string) error {
	if err := (Share{}).EraseOthers(drive); err != nil {
		return err
	}
	dir := filepath.Join(drive, sharesDir)
	if present, err := vfs.Exists(dir); !present {
		return err
	}
	return os.Remove(dir)
}

// ReadShares returns the intact shares on a drive. The error says why it has left out others.
func ReadShares(drive string) (shares []Share, errs error) {
	dir := filepath.Join(drive, sharesDir)
	entries, errs := os.ReadDir(dir)
	if errors.Is(errs, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), vfs.TempSuffix) {
			continue
		}
		var s Share
		path := filepath.Join(dir, e.Name())
		if b, err := os.ReadFile(path); err != nil {
			errs = errors.Join(errs, err)
		} else if err := decodeChecked(b, &s); err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s %w: %w", path, errDamaged, err))
		} else {
			shares = append(shares, s)
		}
	}
	return shares, errs
}

var errTooFewShares = errors.New("the secrets are split among the node's drives, and two drives with intact shares are needed")

// combineNewest returns the secrets of the node's newest split of which the drives have two shares, and when that was
// made. If there is none, it returns an error only if the drives have, or may have, a share of secrets that matter.
func combineNewest(node layout.NodeID, drives []string) (files SecretFiles, made time.Time, _ error) {
	var (
		shares []Share
		faults error
		dirs   []string
	)
	for _, drive := range drives {
		found, err := ReadShares(drive)
		found = slices.DeleteFunc(found, func(s Share) bool { return s.Node != node })
		shares, faults = append(shares, found...), errors.Join(faults, err)
		if err != nil || slices.ContainsFunc(found, func(s Share) bool { return s.HasKeys }) {
			dirs = append(dirs, filepath.Join(drive, sharesDir))
		}
	}
	slices.SortFunc(shares, func(a, b Share) int { return b.Made.Compare(a.Made) })
	for _, s := range shares {
		if files := s.Combine(shares); files != nil {
			return files, s.Made, nil
		}
	}
	if len(dirs) == 0 {
		return nil, made, nil
	}
	err := fmt.Errorf("%w, but only %s was found; mount another drive of the node, and name it in --store-dirs",
		errTooFewShares, strings.Join(dirs, ", "))
	return nil, made, errors.Join(faults, err)
}
