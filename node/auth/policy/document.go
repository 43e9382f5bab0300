package policy

import (
	"encoding/json"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

// document is an AWS policy as it is written.
type document[S any] struct {
	Version    string
	ID         string  `json:"Id"`
	Statements list[S] `json:"Statement"`
}

type statement struct {
	Sid          string
	Effect       string
	Principal    principals
	NotPrincipal principals
	Action       list[text]
	NotAction    list[text]
	Resource     list[text]
	NotResource  list[text]
	Condition    conditionEntries

	hadRedundant bool // see dropRedundant
}

// checkFields reports a field that is missing or conflicts with another.
func (s statement) checkFields() error {
	if s.Effect != "Allow" && s.Effect != "Deny" {
		return malformed("Invalid Effect %.100q: use Allow or Deny", s.Effect)
	}
	for _, f := range []struct {
		name           string
		plain, negated int
	}{{"Principal", len(s.Principal), len(s.NotPrincipal)}, {"Action", len(s.Action), len(s.NotAction)}, {"Resource", len(s.Resource), len(s.NotResource)}} {
		if (f.plain == 0) == (f.negated == 0) {
			return malformed("Exactly one of %s and Not%[1]s is required", f.name)
		}
	}
	if s.Effect == "Allow" && s.NotPrincipal != nil {
		return malformed("NotPrincipal requires the Effect Deny")
	}
	return nil
}

type text = strictjson.Text

// list is several values, or one that stands alone.
type list[T any] []T

func (l *list[T]) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return strictjson.DecodeFirst(b, (*[]T)(l))
	}
	*l = make(list[T], 1)
	return strictjson.DecodeFirst(b, &(*l)[0])
}

// principals are users as the object service knows them.
type principals []string

func (p *principals) UnmarshalJSON(b []byte) error {
	if string(b) == `"*"` {
		*p = append(*p, Everybody)
		return nil
	}
	return strictjson.Members(b, func(name string, value json.RawMessage) error {
		if name != "AWS" {
			return malformed("Invalid principal in policy: the type %.100q is not supported", name)
		}
		var names list[text]
		if err := json.Unmarshal(value, &names); err != nil {
			return err
		}
		for _, name := range names {
			user, ok := readPrincipal(string(name))
			if !ok {
				return malformed("Invalid principal in policy: %.100q must be *, a user ID, or an ARN that ends in :user/<ID> or :root", string(name))
			}
			*p = append(*p, user)
		}
		return nil
	})
}

// readPrincipal reads a user. Which account it is said to be in is all the same.
func readPrincipal(s string) (user string, ok bool) {
	if s == Everybody {
		return s, true
	}
	if rest, isARN := strings.CutPrefix(s, "arn:aws:iam::"); isARN {
		_, s, _ = strings.Cut(rest, ":")
		if s == "root" {
			return BucketOwner, true
		}
		if s, ok = strings.CutPrefix(s, "user/"); !ok {
			return "", false
		}
	}
	return s, strings.HasPrefix(s, "usr-")
}
