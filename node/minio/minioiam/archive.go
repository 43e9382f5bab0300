package minioiam

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/admin"
)

// The limits are listed in docs/guides/migrate-from-minio.md.
const (
	maxUnpacked = 8 << 20 // bytes of all files
	maxEntries  = 20_000  // of one file
)

// archive is what "mc admin cluster iam export" writes. Every map is keyed by name.
type archive struct {
	exported time.Time
	policies map[string]json.RawMessage
	users    map[string]user
	groups   map[string]group
	accounts map[string]serviceAccount
	groupsOf map[string][]string // each user
	unknown  []string            // files
	leftOut  map[string]string   // the reason, by "KIND/NAME"; only in the export of a volume

	userPolicies, groupPolicies, externalPolicies map[string]mapping
}

// status is that of a user, group or key. An unknown one counts as disabled.
type status string

func (s status) disabled() bool { return s != "enabled" && s != "on" }

type user struct {
	SecretKey string
	Status    status
}

type group struct {
	Status  status
	Members []string
}

type serviceAccount struct {
	Parent, SecretKey, Name, Description string

	Status        status
	Expiration    time.Time // the start of 1970 for never
	SessionPolicy json.RawMessage
	Claims        struct {
		Kind                   string `json:"sa-policy"`
		Sub, LDAPUser, RoleARN string
	}
}

// mapping lists the policies of a user or group.
type mapping struct{ Policy string }

func (m mapping) names() (names []string) {
	for name := range strings.SplitSeq(m.Policy, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Memory estimates the bytes that an import needs: for the archive, and for its files as text,
// parsed, translated and planned.
func Memory(data []byte) int64 {
	var unpacked int64
	if z, err := zip.NewReader(bytes.NewReader(data), int64(len(data))); err == nil {
		for _, f := range z.File {
			unpacked += int64(min(f.UncompressedSize64, maxUnpacked))
		}
	}
	return int64(len(data)) + 4*min(unpacked, maxUnpacked)
}

// readArchive never quotes the contents of a file in an error, because they include secrets.
func readArchive(data []byte) (*archive, error) {
	if len(data) > admin.MaxIdentityArchive {
		return nil, fmt.Errorf("it is larger than %d MiB", admin.MaxIdentityArchive>>20)
	}
	z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, err
	}
	a, left := &archive{groupsOf: map[string][]string{}}, uint64(maxUnpacked)
	readers := map[string]func(*zip.File) error{
		"policies.json": into(&a.policies), "users.json": into(&a.users), "groups.json": into(&a.groups), "svcaccts.json": into(&a.accounts),
		"user_mappings.json": into(&a.userPolicies), "group_mappings.json": into(&a.groupPolicies), "stsuser_mappings.json": into(&a.externalPolicies),
		"left_out.json": into(&a.leftOut),
	}
	for _, f := range z.File {
		switch read := readers[path.Base(f.Name)]; {
		case f.FileInfo().IsDir():
		case read == nil:
			a.unknown = append(a.unknown, f.Name)
		case f.UncompressedSize64 > left: // the zip reader enforces the stated size
			return nil, fmt.Errorf("its files are larger than %d MiB", maxUnpacked>>20)
		default:
			if err := read(f); err != nil {
				return nil, fmt.Errorf("%s: %w", path.Base(f.Name), err)
			}
			a.exported, left = f.Modified, left-f.UncompressedSize64
		}
	}
	if a.policies == nil {
		return nil, errors.New("it has no iam-assets/policies.json")
	}
	for name, g := range sorted(a.groups) {
		for _, member := range union(g.Members) {
			a.groupsOf[member] = append(a.groupsOf[member], name)
		}
	}
	return a, nil
}

// into returns a function that reads the JSON object of a file, one member at a time.
func into[T any](entries *map[string]T) func(*zip.File) error {
	return func(f *zip.File) error {
		if *entries != nil {
			return errors.New("the file appears twice")
		}
		r, err := f.Open()
		if err != nil {
			return err
		}
		defer r.Close()
		text, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		*entries = map[string]T{}
		if text = bytes.TrimSpace(text); !json.Valid(text) || text[0] != '{' {
			return errors.New("the file is not a JSON object")
		}
		return strictjson.Members(text, func(name string, value json.RawMessage) error {
			var entry T
			if _, repeated := (*entries)[name]; repeated || json.Unmarshal(value, &entry) != nil {
				return fmt.Errorf("the entry %.100q is invalid or appears twice", name)
			}
			if (*entries)[name] = entry; len(*entries) > maxEntries {
				return fmt.Errorf("the file has more than %d entries", maxEntries)
			}
			return nil
		})
	}
}
