package access

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file defines the list types that are used in the fields of User. Each type encodes its elements in one
// string instead of holding a slice, so that User values can be compared with ==.

// Names is an immutable, comparable set of policy or group names. The zero value is empty.
type Names struct{ encoded string }

// NewNames returns the set of the given names.
func NewNames(names ...string) Names {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return Names{encodeList(names, codeAnyText)}
}

// List returns the names in ascending order.
func (n Names) List() []string { return decodeList(n.encoded, codeAnyText) }

// Has reports whether the set contains name.
func (n Names) Has(name string) bool { return slices.Contains(n.List(), name) }

// With returns the set with the names added.
func (n Names) With(names ...string) Names { return NewNames(append(n.List(), names...)...) }

// Without returns the set with the names removed.
func (n Names) Without(names ...string) Names {
	return NewNames(slices.DeleteFunc(n.List(), func(s string) bool { return slices.Contains(names, s) })...)
}

// String implements fmt.Stringer.
func (n Names) String() string { return fmt.Sprint(n.List()) }

func (n *Names) Code(c *codec.Coder) {
	var names []string
	if !c.Decoding {
		names = n.List()
	}
	CodeStrings(c, &names, MaxNames, MaxAccessNameSize)
	if len(names) > MaxAttached {
		txn.Needs(c, txn.Version9)
	}
	if c.Decoding {
		if *n = NewNames(names...); !slices.Equal(n.List(), names) {
			c.Fail("names are not in ascending order")
		}
	}
}

// Trust specifies which OpenID Connect tokens may assume a role. A role is a User without access keys, for which
// clients get temporary credentials (a session) by presenting such a token. The zero value accepts no token.
type Trust struct {
	Provider    string
	Rules       TrustRules
	MaxDuration time.Duration // maximum length of a session, in whole seconds; 0 means the default
}

// TrustRule maps claim names to patterns. A token must match all of them.
type TrustRule = map[string]string

// TrustRules is an immutable, comparable list of rules. A token must match one of them.
type TrustRules struct{ encoded string }

// NewTrustRules returns the list of the given rules.
func NewTrustRules(rules ...TrustRule) TrustRules { return TrustRules{encodeList(rules, codeAnyRule)} }

// List returns a copy of the rules, in their original order.
func (r TrustRules) List() []TrustRule { return decodeList(r.encoded, codeAnyRule) }

// String implements fmt.Stringer.
func (r TrustRules) String() string { return fmt.Sprint(r.List()) }

func (t *Trust) Code(c *codec.Coder) {
	var rules []TrustRule
	if !c.Decoding {
		rules = t.Rules.List()
	}
	c.String(&t.Provider, MaxAccessNameSize)
	codec.List(c, &rules, MaxTrustRules, func(r *TrustRule, c *codec.Coder) { txn.CodeTexts(c, r, MaxTrustClaims, MaxTrustRuleSize) })
	c.Size((*int64)(&t.MaxDuration))
	if c.Decoding {
		t.Rules = NewTrustRules(rules...)
	}
}

func (t *Trust) validate() error {
	rules := t.Rules.List()
	switch {
	case *t == Trust{}:
		return nil
	case t.Provider == "" || len(rules) == 0:
		return invalid("a role needs a provider and at least one trust rule")
	case len(rules) > MaxTrustRules:
		return invalid("a role can have at most %d trust rules", MaxTrustRules)
	case t.MaxDuration < 0:
		return invalid("the maximum session duration cannot be negative")
	}
	for _, rule := range rules {
		size := 0
		for claim, pattern := range rule {
			size += len(claim) + len(pattern)
		}
		if _, unnamed := rule[""]; unnamed || len(rule) == 0 || len(rule) > MaxTrustClaims || size > MaxTrustRuleSize {
			return invalid("a trust rule needs 1 to %d named claims, and at most %d bytes", MaxTrustClaims, MaxTrustRuleSize)
		}
	}
	return validateName("provider", t.Provider)
}

func CodeStrings(c *codec.Coder, v *[]string, most, size int) {
	codec.List(c, v, most, func(s *string, c *codec.Coder) { c.String(s, size) })
}

func codeAnyText(s *string, c *codec.Coder) { c.String(s, math.MaxInt) }

func codeAnyRule(r *TrustRule, c *codec.Coder) {
	var texts []string
	for _, claim := range slices.Sorted(maps.Keys(*r)) {
		texts = append(texts, claim, (*r)[claim])
	}
	codec.List(c, &texts, math.MaxInt, codeAnyText)
	if c.Decoding {
		*r = TrustRule{}
		for pair := range slices.Chunk(texts, 2) {
			(*r)[pair[0]] = pair[1]
		}
	}
}

// encodeList encodes a list as a string, or as "" if the list is empty. The callback `code` encodes one element.
// encodeList ignores errors, so the callback must never fail. In particular, it must not enforce a size limit.
func encodeList[T any](list []T, code func(*T, *codec.Coder)) string {
	var c codec.Coder
	for i := range list {
		code(&list[i], &c)
	}
	return string(c.Buf)
}

func decodeList[T any](encoded string, code func(*T, *codec.Coder)) (list []T) {
	for c := (codec.Coder{Buf: []byte(encoded), Decoding: true}); len(c.Buf) > 0 && c.Err == nil; {
		var v T
		code(&v, &c)
		list = append(list, v)
	}
	return list
}
