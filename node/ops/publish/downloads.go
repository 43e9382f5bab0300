package publish

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/api/s3"
)

// download is a statement that only lets anyone download objects by prefix, as "partctl bucket
// create --download" and public_read in a provisioning document write it.
type download struct {
	Sid       string `json:",omitempty"`
	Effect    string
	Principal json.RawMessage
	Action    texts
	Resource  texts
}

// texts is a list, or a single string.
type texts []string

func (t *texts) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return json.Unmarshal(b, (*[]string)(t))
	}
	*t = texts{""}
	return json.Unmarshal(b, &(*t)[0])
}

// readDownload returns false for every other statement, and for that of a website.
func readDownload(statement json.RawMessage) (s download, ok bool) {
	if strictjson.DecodeFirst(statement, &s) != nil || s.Sid == grantSid || s.Effect != "Allow" || !slices.Equal(s.Action, texts{"s3:GetObject"}) {
		return s, false
	}
	var principal map[string]texts
	return s, string(s.Principal) == `"*"` ||
		json.Unmarshal(s.Principal, &principal) == nil && len(principal) == 1 && slices.Equal(principal["AWS"], texts{"*"})
}

// prefixOf returns false for a resource that is not all objects with a literal prefix.
func prefixOf(resource, bucket string) (prefix string, ok bool) {
	pattern, inBucket := strings.CutPrefix(resource, "arn:aws:s3:::"+bucket+"/")
	prefix, open := strings.CutSuffix(pattern, "*")
	return prefix, inBucket && open && !strings.ContainsAny(prefix, "*?") && !strings.Contains(prefix, "${")
}

// Downloads returns the prefixes that AllowDownloads, or a statement of the same form, has made public.
func Downloads(stored []byte, bucket string) (prefixes []string) {
	d, err := readPolicy(stored)
	if err != nil {
		return nil
	}
	for _, statement := range d.Statement {
		s, ok := readDownload(statement)
		for _, resource := range s.Resource {
			if prefix, literal := prefixOf(resource, bucket); ok && literal {
				prefixes = append(prefixes, prefix)
			}
		}
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// AllowDownloads returns a stored policy, which may be empty, with a statement that lets anyone
// download the objects with the prefix.
func AllowDownloads(stored []byte, bucket, prefix string) ([]byte, error) {
	d, err := readPolicy(stored)
	if err != nil || slices.Contains(Downloads(stored, bucket), prefix) {
		return stored, err
	}
	alone, err := s3.PublicReadPolicy(bucket, []string{prefix})
	if err != nil {
		return nil, err
	}
	added, err := readPolicy(alone)
	if err != nil {
		return nil, err
	}
	d.Statement = append(d.Statement, added.Statement...)
	if stored, err = d.encode(); err != nil {
		return nil, err
	}
	_, err = s3.StoredPolicy(bucket, stored[1:])
	return stored, err
}

// EndDownloads returns a stored policy without some of the prefixes that Downloads lists, or nil if
// no statement is left.
func EndDownloads(stored []byte, bucket string, prefixes []string) ([]byte, error) {
	if len(prefixes) == 0 {
		return stored, nil
	}
	d, err := readPolicy(stored)
	if err != nil {
		return nil, err
	}
	ends := func(resource string) bool {
		prefix, literal := prefixOf(resource, bucket)
		return literal && slices.Contains(prefixes, prefix)
	}
	var kept statements
	for _, statement := range d.Statement {
		if s, ok := readDownload(statement); ok && slices.ContainsFunc(s.Resource, ends) {
			if s.Resource = slices.DeleteFunc(s.Resource, ends); len(s.Resource) == 0 {
				continue
			}
			if statement, err = json.Marshal(s); err != nil {
				return nil, err
			}
		}
		kept = append(kept, statement)
	}
	if d.Statement = kept; len(kept) == 0 {
		return nil, nil
	}
	return d.encode()
}
