package manifest

import (
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

type parser struct {
	src   Source
	left  budget
	items int
	errs  []error
}

// Parse reads a document in YAML or JSON. The error has one line for each mistake.
func Parse(text string, src Source) (*Document, error) {
	p := &parser{src: src, left: budget{maxValues, MaxTotalSize}}
	root, err := parseYAML(text, &p.left)
	if err != nil {
		return nil, err
	}
	d := &Document{Revision: 1}
	value{p, withoutExtensions(root), root.Line, ""}.read(fields{
		"revision":  func(v value) { d.Revision = v.revision() },
		"policies":  section(&d.Policies, readPolicy),
		"groups":    section(&d.Groups, readGroup),
		"providers": section(&d.Providers, readProvider),
		"users":     section(&d.Users, readUser),
		"roles":     section(&d.Roles, readRole),
		"targets":   section(&d.Targets, readTarget),
		"kms_keys":  namedSection(&d.KMSKeys, readKMSKey, sse.CheckKeyName),
		"buckets":   section(&d.Buckets, readBucket),
		"keys":      section(&d.Keys, readKey),
	})
	if len(p.errs) > 0 {
		return nil, Join(p.errs)
	}
	return d, nil
}

// Join is errors.Join for the first mistakes of a document.
func Join(errs []error) error {
	if more := len(errs) - maxErrors; more > 0 {
		errs = append(errs[:maxErrors:maxErrors], errors.New(words.More(more)))
	}
	return errors.Join(errs...)
}

func (v value) revision() uint64 {
	text := v.text()
	n, err := units.ParseInt[int64](text)
	if text != "" && (err != nil || n < 1) {
		v.fail("expected a whole number from 1 to %d", uint64(MaxRevision))
	}
	return uint64(max(n, 0))
}

func section[T any](items *[]T, read func(Item, value) T) func(value) {
	return namedSection(items, read, checkItemName)
}

func checkItemName(name string) error {
	if !printableName.MatchString(name) {
		return errors.New("a name must have 1 to 128 ASCII letters, digits or characters of +=,.@_- and be followed by a colon and a space")
	}
	return nil
}

// namedSection is section with its own rule for names.
func namedSection[T any](items *[]T, read func(Item, value) T, checkName func(string) error) func(value) {
	return func(v value) {
		if v.node.Kind == yaml.SequenceNode {
			v.node = v.byName()
		}
		v.members(func(name string, member value) {
			switch v.items++; {
			case v.items == MaxItems+1:
				member.fail("the document has more than %d items", MaxItems)
			case v.items > MaxItems:
			case checkName(name) != nil:
				member.fail("%v", checkName(name))
			default:
				*items = append(*items, read(Item{name, member.line}, member))
			}
		})
	}
}

// byName turns a list of items into a mapping. An item is NAME, {name: NAME, ...} or {NAME: {...}}.
func (v value) byName() *yaml.Node {
	var pairs []*yaml.Node
	for _, e := range v.elements() {
		switch n, i := e.node, memberIndex(e.node, "name"); {
		case n.Kind == yaml.ScalarNode:
			if e.text() != "" {
				pairs = append(pairs, n, mapping(nil))
			}
		case i >= 0 && n.Content[i+1].Kind == yaml.ScalarNode:
			if e.node = n.Content[i+1]; e.text() != "" {
				pairs = append(pairs, e.node, mapping(slices.Concat(n.Content[:i], n.Content[i+2:])))
			}
		case n.Kind == yaml.MappingNode && len(n.Content) == 2:
			pairs = append(pairs, n.Content...)
		default:
			e.fail(`expected a name, or fields that include "name: NAME"`)
		}
	}
	return mapping(pairs)
}

// into returns a function that reads a field into a variable.
func into[T any](to *T, read func(value) T) func(value) {
	return func(v value) { *to = read(v) }
}

func optional[T any](to **T, read func(value) T) func(value) {
	return func(v value) { *to = new(read(v)) }
}

func (v value) require(given map[string]bool, names ...string) {
	for _, name := range names {
		if !given[name] {
			v.fail("%s is required", name)
		}
	}
}

func (v value) exclude(given map[string]bool, a, b string) {
	if given[a] && given[b] {
		v.fail("%s and %s cannot be combined", a, b)
	}
}

func readPolicy(item Item, v value) Policy { return Policy{item, v.document()} }

func readGroup(item Item, v value) Group {
	g := Group{Item: item}
	v.read(fields{"policies": into(&g.Policies, value.list)})
	return g
}

func readProvider(item Item, v value) Provider {
	p := Provider{Item: item}
	given := v.read(fields{
		"issuer":     into(&p.Issuer, value.text),
		"audience":   func(v value) { p.Audiences = append([]string{}, *v.list()...) },
		"claims":     into(&p.Claims, value.list),
		"allow_http": optional(&p.AllowHTTP, value.boolean),
		"ca_file":    into(&p.CAFile, value.optionalText),
		"token_file": into(&p.TokenFile, value.optionalText),
		"jwks_url":   into(&p.JWKSURL, value.optionalText),
		"jwks":       optional(&p.JWKS, value.jwks),

		"internal_url":       into(&p.InternalURL, value.optionalText),
		"client_id":          into(&p.ClientID, value.optionalText),
		"client_secret_file": into(&p.ClientSecretFile, value.optionalText),
		"scopes":             into(&p.Scopes, value.list),
	})
	v.require(given, "issuer")
	if !given["client_id"] {
		v.require(given, "audience")
	}
	return p
}

func (v value) jwks() []byte {
	if v.node.Tag == "!!str" && v.node.Value == "" {
		return nil
	}
	return v.document()
}

func readUser(item Item, v value) User {
	u := User{Item: item}
	v.read(fields{
		"quota":      into(&u.Quota, value.quota),
		"restricted": optional(&u.Restricted, value.boolean),
		"policies":   into(&u.Policies, value.list),
		"groups":     into(&u.Groups, value.list),
	})
	return u
}

func readRole(item Item, v value) Role {
	r := Role{Item: item}
	v.require(v.read(fields{
		"policies":     into(&r.Policies, value.list),
		"groups":       into(&r.Groups, value.list),
		"provider":     into(&r.Provider, value.text),
		"trust":        into(&r.Trust, value.trust),
		"max_duration": into(&r.MaxDuration, value.duration),
	}), "provider", "trust")
	return r
}

func (v value) trust() (rules []map[string]string) {
	for _, e := range v.elements() {
		rule := map[string]string{}
		e.members(func(claim string, pattern value) { rule[claim] = pattern.text() })
		rules = append(rules, rule)
	}
	return rules
}

func readBucket(item Item, v value) Bucket {
	b := Bucket{Item: item}
	given := v.read(fields{
		"owner":        into(&b.Owner, value.text),
		"policy":       into(&b.Policy, value.document),
		"public_read":  into(&b.PublicRead, value.prefixes),
		"cors_origins": into(&b.CORSOrigins, value.origins),
		"quota":        into(&b.Quota, value.quota),
		"acls":         optional(&b.ACLs, value.boolean),

		"versioning":        optional(&b.Versioning, value.versioning),
		"object_lock":       optional(&b.ObjectLock, value.boolean),
		"default_retention": optional(&b.DefaultRetention, value.retention),

		"cors":          optional(&b.CORS, value.cors),
		"lifecycle":     optional(&b.Lifecycle, value.lifecycle),
		"encryption":    func(v value) { v.encryption(&b) },
		"notifications": optional(&b.Notifications, rules(readNotification)),
		"replication":   optional(&b.Replication, rules(readReplication)),
		"website":       optional(&b.Website, value.website),
	})
	v.exclude(given, "policy", "public_read")
	v.exclude(given, "cors", "cors_origins")
	v.checkLock(b)
	v.checkWebsite(b)
	return b
}

// prefixes reads a boolean or a list. A single word is refused, since it may be a mistyped boolean.
func (v value) prefixes() *[]string {
	if v.node.Kind == yaml.SequenceNode {
		return v.list()
	}
	text := v.text()
	switch all, err := units.ParseBool(text); {
	case all:
		return &[]string{""}
	case err != nil && text != "":
		v.fail("expected true, false or a list of prefixes, such as [avatars/]")
	}
	return new([]string)
}

func readKey(item Item, v value) Key {
	k := Key{Item: item}
	given := v.read(fields{
		"secret_env":  func(v value) { k.Secret = Secret(strings.TrimSpace(v.env())) },
		"secret_file": func(v value) { k.Secret = Secret(strings.TrimSpace(v.file())) },
		"user":        into(&k.User, value.text),
		"bucket":      into(&k.Bucket, value.text),
		"prefix":      into(&k.Prefix, value.text),
		"read_only":   into(&k.ReadOnly, value.boolean),
		"write_only":  into(&k.WriteOnly, value.boolean),
		"scope":       into(&k.Scope, value.document),
		"expires":     into(&k.Expires, value.expiry),
		"description": into(&k.Description, value.optionalText),
	})
	v.exclude(given, "secret_env", "secret_file")
	v.exclude(given, "bucket", "scope")
	if !given["secret_env"] && !given["secret_file"] {
		v.fail("secret_env or secret_file is required")
	}
	if !given["user"] && !given["bucket"] {
		v.fail("user or bucket is required")
	}
	if !given["bucket"] && (given["prefix"] || given["read_only"] || given["write_only"]) {
		v.fail("prefix, read_only and write_only need bucket")
	}
	if k.ReadOnly && k.WriteOnly {
		v.fail("read_only and write_only cannot be combined")
	}
	return k
}
