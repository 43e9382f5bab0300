package oidc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/auth/policy"
)

// claims is the payload of a token. Numbers are kept as json.Number.
type claims map[string]any

func parseClaims(payload []byte) (c claims, err error) {
	decoder := json.NewDecoder(bytes.NewReader(payload))
	decoder.UseNumber()
	err = decoder.Decode(&c)
	return c, err
}

// checkRegistered requires exp, and refuses other spellings of the claims that go-oidc checks. It
// ignores letter case, so a custom claim "Exp" could otherwise replace exp.
func (c claims) checkRegistered() error {
	for name := range c {
		for _, registered := range []string{"iss", "aud", "exp", "nbf"} {
			if name != registered && strings.EqualFold(name, registered) {
				return fmt.Errorf("its claim %q can be confused with %s", name, registered)
			}
		}
	}
	if c["exp"] == nil {
		return errors.New("it has no exp claim")
	}
	return nil
}

// get returns a claim, or nil. A dot selects a member of an object, as in
// "kubernetes.io.namespace". Names may contain dots too, so one name can refer to several
// claims; it then has no value, because one of them might be under the user's control.
func (c claims) get(name string) any {
	if found := c.candidates(name); len(found) == 1 {
		return found[0]
	}
	return nil
}

func (c claims) has(name string) bool { return len(c.candidates(name)) > 0 }

// unknownClaim is the value of a claim that could not be read. It matches no trust rule, and is left out
// of the session, so every Deny that tests it applies.
type unknownClaim struct{}

// Limits of the claims in one log line.
const (
	maxLoggedClaims = 32
	maxLoggedValue  = 512 // characters
)

// describe returns the named claims for the log.
func (c claims) describe(names []string) string {
	var parts []string
	for i, name := range names {
		if i == maxLoggedClaims {
			parts = append(parts, words.More(len(names)-i))
			break
		}
		parts = append(parts, name+"="+describeValue(c.candidates(name)))
	}
	return strings.Join(parts, " ")
}

func describeValue(candidates []any) string {
	switch {
	case len(candidates) == 0:
		return "(missing)"
	case len(candidates) > 1:
		return "(ambiguous)"
	case candidates[0] == unknownClaim{}:
		return "(unknown)"
	}
	text, _ := json.Marshal(candidates[0]) // it was decoded from JSON
	if short := fmt.Sprintf("%.*s", maxLoggedValue, text); len(short) < len(text) {
		return short + "..."
	}
	return string(text)
}

func (c claims) candidates(name string) (found []any) {
	if value, ok := c[name]; ok {
		found = append(found, value)
	}
	for i := range len(name) {
		if name[i] != '.' {
			continue
		}
		if object, ok := c[name[:i]].(map[string]any); ok {
			found = append(found, claims(object).candidates(name[i+1:])...)
		}
	}
	return found
}

// scalar returns the text of a string, number or boolean, and "" for anything else.
func scalar(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}

// maxListsSize limits the list claims of a session, in bytes of JSON. A list that does not fit is left
// out, so every Deny that tests it applies.
const maxListsSize = 2 << 10

// texts returns the elements of a list of scalars. A missing or empty claim is an empty list.
func texts(value any) (list []string, ok bool) {
	elements, ok := value.([]any)
	for _, element := range elements {
		text := scalar(element)
		if text == "" && element != "" {
			return nil, false
		}
		list = append(list, text)
	}
	return list, ok || value == nil || value == ""
}

func listSize(name string, list []string) int {
	text, _ := json.Marshal(list) // strings always encode
	return len(name) + len(text)
}

// matches reports whether a claim, or any element of it, matches a pattern in which * stands for
// any text. A missing or empty claim never matches.
func (c claims) matches(effort *policy.Effort, name, pattern string) bool {
	value := c.get(name)
	list, ok := value.([]any)
	if !ok {
		list = []any{value}
	}
	return slices.ContainsFunc(list, func(element any) bool {
		text := scalar(element)
		return text != "" && effort.Like(pattern, text)
	})
}
