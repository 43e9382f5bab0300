package bucketsettings

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// Converted is one setting of the source, whatever the destination has.
type Converted struct {
	Stored   []byte // nil if the source has none, or if nothing of it is left
	Warnings []Warning
	Digest   string // as in Plan.Digests
}

// Convert reads and converts one setting.
func Convert(ctx context.Context, from source.Bucket, to Destination, setting metadata.Setting) (c Converted, err error) {
	for _, s := range settings {
		if s.setting != setting {
			continue
		}
		_, document, err := from.Document(ctx, s.subresource)
		if err != nil {
			return c, err
		}
		c.Digest = namedDigest(s.subresource, document)
		c.Stored, c.Warnings, err = to.convert(ctx, from, setting, document, nil)
		return c, err
	}
	return c, fmt.Errorf("the setting %q cannot be converted", setting)
}

// Stored lifecycle rules were written by encoding/xml, so their text has no other spelling.
var (
	storedRule = regexp.MustCompile(`(?s)<Rule>.*?</Rule>`)
	ruleTime   = regexp.MustCompile(`<Given>[^<]*</Given>`)
)

func ruleDigest(rule []byte) string { return digest(ruleTime.ReplaceAll(rule, nil)) }

// Fingerprint identifies the content of a stored setting, and is "" for none. It lists lifecycle rules one by one.
func Fingerprint(setting metadata.Setting, stored []byte) string {
	if len(stored) == 0 {
		return ""
	}
	rules := storedRule.FindAll(stored, -1)
	if setting != metadata.SettingLifecycle || len(rules) == 0 {
		return digest(stored)
	}
	var digests []string
	for _, rule := range rules {
		digests = append(digests, ruleDigest(rule))
	}
	slices.Sort(digests)
	return strings.Join(digests, " ")
}

// WithoutRemovedRules returns stored lifecycle rules without those that the Fingerprint before has and after lacks.
func WithoutRemovedRules(stored []byte, before, after string) []byte {
	kept := storedRule.ReplaceAllFunc(stored, func(rule []byte) []byte {
		if d := ruleDigest(rule); strings.Contains(before, d) && !strings.Contains(after, d) {
			return nil
		}
		return rule
	})
	if storedRule.Match(stored) && !storedRule.Match(kept) {
		return nil
	}
	return kept
}

// anyStatement has the fields of an S3 or QingStor statement that say whom it lets in.
type anyStatement struct {
	Effect                        string
	Principal, NotPrincipal, User json.RawMessage
}

// effectOf reports whether a statement denies, and whether it may allow anonymous requests.
func effectOf(text json.RawMessage) (denies, public bool) {
	var s anyStatement
	if json.Unmarshal(text, &s) != nil {
		return false, true
	}
	denies = strings.EqualFold(s.Effect, "Deny")
	return denies, !denies && (s.NotPrincipal != nil || bytes.Contains(s.Principal, []byte("*")) || bytes.Contains(s.User, []byte("*")))
}

// splitPolicy returns the format marker and the content of a stored policy of either API.
func splitPolicy(stored []byte) (format []byte, d policyDocument[json.RawMessage], err error) {
	if start := bytes.IndexByte(stored, '{'); start >= 0 {
		format = stored[:start]
		err = json.Unmarshal(stored[start:], &d)
	}
	return format, d, err
}

// Denies reports whether a converted policy has a Deny.
func Denies(stored []byte) bool {
	return slices.ContainsFunc(storedStatements(stored), func(s statement) bool { return !s.allows() })
}

// NarrowPolicy removes from the stored policy here each public Allow that may go beyond there, which is converted from
// MinIO. It keeps the statements for named users, because MinIO's bucket policies do not apply to them.
func NarrowPolicy(here, there []byte) ([]byte, error) {
	format, own, err := splitPolicy(here)
	if err != nil {
		return nil, err
	}
	_, other, err := splitPolicy(there)
	if err != nil {
		return nil, err
	}
	has := func(statements []json.RawMessage, s json.RawMessage) bool {
		want := digest(s)
		return slices.ContainsFunc(statements, func(text json.RawMessage) bool { return digest(text) == want })
	}
	lacksDeny := slices.ContainsFunc(other.Statement, func(s json.RawMessage) bool {
		denies, _ := effectOf(s)
		return denies && !has(own.Statement, s)
	})
	kept := slices.DeleteFunc(slices.Clone(own.Statement), func(s json.RawMessage) bool {
		_, public := effectOf(s)
		return public && (lacksDeny || !has(other.Statement, s))
	})
	switch len(kept) {
	case len(own.Statement):
		return here, nil
	case 0:
		return nil, nil
	}
	own.Statement = kept
	var document any = own
	if !s3.Wrote(here) {
		document = map[string]any{"statement": kept}
	}
	text, err := json.Marshal(document)
	return slices.Concat(format, text), err
}
