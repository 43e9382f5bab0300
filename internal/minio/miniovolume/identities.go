package miniovolume

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/minio/miniopolicy"
)

const iamPrefix = "config/iam/"

// The limits are listed in docs/guides/migrate-from-minio.md. The last two are those of the importer.
const (
	maxIdentityFile  = 1 << 20 // bytes of one stored file
	maxIdentityBytes = 8 << 20 // of all files in the archive
	maxIdentities    = 20_000  // of one kind
)

var errTooManyIdentities = fmt.Errorf("the MinIO volume has more than %d identities of one kind, or more than %d MiB of them; delete unused ones in MinIO",
	maxIdentities, maxIdentityBytes>>20)

// identitySet is what a volume stores about identities. Every map is keyed by name.
type identitySet struct {
	policies entries[json.RawMessage]
	users    entries[userEntry]
	groups   entries[groupEntry]
	accounts entries[accountEntry]

	userPolicies, groupPolicies, externalPolicies entries[mappingEntry]

	unknown map[string]error // files
	size    int              // bytes of all entries
}

// entries are the items of one kind. Each is either good or bad.
type entries[T any] struct {
	good map[string]T
	bad  map[string]error // why the item is left out
}

func newEntries[T any]() entries[T] { return entries[T]{map[string]T{}, map[string]error{}} }

func (e entries[T]) leaveOut(name string, reason error) {
	delete(e.good, name)
	e.bad[name] = reason
}

// ExportIdentities returns the volume's users, groups, policies and service accounts in the zip format of
// "mc admin cluster iam export". The archive contains their secrets. An unchanged volume gives the same
// archive each time, so an interrupted import can be repeated.
//
// An item that cannot be read is left out, with every identity that it might have limited, and is named
// in the archive's file left_out.json. Temporary credentials are not exported.
func (v *Volume) ExportIdentities() ([]byte, error) {
	config, err := v.serverConfig()
	if err != nil {
		return nil, err
	}
	if refusals := config.identityRefusals(); len(refusals) > 0 {
		return nil, errors.New(strings.Join(refusals, "; "))
	}
	set, err := v.readIdentities()
	if err != nil {
		return nil, err
	}
	set.leaveOutDependents(config)
	if v.format == FormatFS {
		set.keepOldBucketListing()
	}

	// The importer recognizes the users of an interrupted import by this time.
	info, err := os.Stat(filepath.Join(v.dir, SystemBucket, "format.json"))
	if err != nil {
		return nil, err
	}
	return set.archive(time.Unix(min(max(info.ModTime().Unix(), 1e9), math.MaxUint32), 0).UTC())
}

func (v *Volume) readIdentities() (*identitySet, error) {
	s := &identitySet{
		policies: newEntries[json.RawMessage](), users: newEntries[userEntry](), groups: newEntries[groupEntry](), accounts: newEntries[accountEntry](),
		userPolicies: newEntries[mappingEntry](), groupPolicies: newEntries[mappingEntry](), externalPolicies: newEntries[mappingEntry](),
		unknown: map[string]error{},
	}
	account := func(name string, text []byte) (accountEntry, error) {
		return parseAccount(name, text, v.keys.RootPassword)
	}
	policies := identityKind(v, s, s.policies, "policies/", "/policy.json", parseStoredPolicy)
	userPolicies := identityKind(v, s, s.userPolicies, "policydb/users/", ".json", parseMapping)
	groupPolicies := identityKind(v, s, s.groupPolicies, "policydb/groups/", ".json", parseMapping)
	kinds := []identityFiles{
		policies, userPolicies, groupPolicies,
		identityKind(v, s, s.externalPolicies, "policydb/sts-users/", ".json", parseMapping),
		identityKind(v, s, s.users, "users/", "/identity.json", parseUser),
		identityKind(v, s, s.groups, "groups/", "/members.json", parseGroup),
		identityKind(v, s, s.accounts, "service-accounts/", "/identity.json", account),
	}
	for key, err := range v.ListSystem(iamPrefix) {
		if err == nil {
			err = s.addFile(kinds, key)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read MinIO's identities: %w", err)
		}
	}

	// The listing omits an object that has lost its xl.meta. These kinds have a default that may allow more.
	builtIn := miniopolicy.BuiltIn()
	noteLostFiles(v, policies, s.policies, builtIn)
	noteLostFiles(v, userPolicies, s.userPolicies, s.users.good)
	noteLostFiles(v, groupPolicies, s.groupPolicies, s.groups.good)
	for name, document := range builtIn {
		if s.policies.good[name] == nil && s.policies.bad[name] == nil {
			s.policies.good[name] = document
		}
	}
	return s, nil
}

// identityFiles describes the files of one kind. The key of each is prefix + name + suffix.
type identityFiles struct {
	prefix, suffix string
	read           func(name, key string) error
}

// identityKind returns files that are parsed into to. Reading one fails only if the whole export must fail.
func identityKind[T any](v *Volume, s *identitySet, to entries[T], prefix, suffix string, parse func(string, []byte) (T, error)) identityFiles {
	return identityFiles{iamPrefix + prefix, suffix, func(name, key string) error {
		text, err := v.ReadConfig(key)
		if failedFor(err, ReasonIO) {
			return err // a retry may succeed, so do not give up the identity
		}
		var entry T
		if err == nil {
			if entry, err = parse(name, text); err != nil {
				err = fmt.Errorf("%.200q: %w", SystemBucket+"/"+key, err)
			}
		}
		if err != nil {
			to.bad[name] = err
		} else {
			encoded, _ := json.Marshal(entry) // archive reports an error
			to.good[name], s.size = entry, s.size+len(encoded)
		}
		if len(to.good)+len(to.bad) > maxIdentities || s.size > maxIdentityBytes {
			return errTooManyIdentities
		}
		return nil
	}}
}

func (s *identitySet) addFile(kinds []identityFiles, key string) error {
	if key == iamPrefix+"format.json" || strings.HasPrefix(key, temporaryPrefix) {
		return nil
	}
	for _, kind := range kinds {
		rest, hasPrefix := strings.CutPrefix(key, kind.prefix)
		if name, hasSuffix := strings.CutSuffix(rest, kind.suffix); hasPrefix && hasSuffix && name != "" && utf8.ValidString(name) {
			return kind.read(name, key)
		}
	}
	if s.unknown[strings.ToValidUTF8(key, "?")] = errors.New("this release does not know the file"); len(s.unknown) > maxIdentities {
		return errTooManyIdentities
	}
	return nil
}

// noteLostFiles marks as bad each of names that was not listed, although its folder exists.
func noteLostFiles[T, U any](v *Volume, kind identityFiles, read entries[T], names map[string]U) {
	for name := range names {
		if _, good := read.good[name]; good || read.bad[name] != nil {
			continue
		}
		path := SystemBucket + "/" + kind.prefix + name + kind.suffix
		if _, err := os.Lstat(filepath.Join(v.dir, filepath.FromSlash(path))); !errors.Is(err, os.ErrNotExist) {
			read.bad[name] = fmt.Errorf("%.200q has lost its contents", path)
		}
	}
}

// leftOut returns the reasons by "KIND/NAME". A bad mapping is the reason of its user or group, if that exists.
func (s *identitySet) leftOut() map[string]string {
	reasons := map[string]string{}
	add := func(kind string, bad, except map[string]error) {
		for name, reason := range bad {
			if except[name] == nil {
				reasons[kind+"/"+name] = reason.Error()
			}
		}
	}
	add("policy", s.policies.bad, nil)
	add("group", s.groups.bad, nil)
	add("user", s.users.bad, nil)
	add("key", s.accounts.bad, nil)
	add("mapping", s.userPolicies.bad, s.users.bad)
	add("mapping", s.groupPolicies.bad, s.groups.bad)
	add("mapping", s.externalPolicies.bad, nil)
	add("file", s.unknown, nil)
	return reasons
}

func (s *identitySet) archive(modified time.Time) ([]byte, error) {
	files := map[string]any{
		"policies": s.policies.good, "users": s.users.good, "groups": s.groups.good, "svcaccts": s.accounts.good,
		"user_mappings": s.userPolicies.good, "group_mappings": s.groupPolicies.good, "stsuser_mappings": s.externalPolicies.good,
	}
	leftOut := s.leftOut()
	if len(leftOut) > 0 {
		files["left_out"] = leftOut
	}
	var archive bytes.Buffer
	z, size := zip.NewWriter(&archive), 0
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text, err := json.Marshal(files[name])
		if err != nil {
			return nil, err
		}
		if size += len(text); size > maxIdentityBytes || len(leftOut) > maxIdentities {
			return nil, errTooManyIdentities
		}
		w, err := z.CreateHeader(&zip.FileHeader{Name: "iam-assets/" + name + ".json", Method: zip.Deflate, Modified: modified})
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(text); err != nil {
			return nil, err
		}
	}
	if err := z.Close(); err != nil {
		return nil, err
	}
	return archive.Bytes(), nil
}
