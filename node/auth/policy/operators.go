package policy

import (
	"encoding/base64"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/sse"
)

// matcher compares a value of the request with one of the policy.
type matcher func(r *request, v *value) bool

// operators turn a value of a policy into a matcher, or nil if it has the wrong type.
var operators = map[string]func(want string) matcher{
	"StringEquals":             equal,
	"StringEqualsIgnoreCase":   equalFold,
	"StringLike":               like,
	"Bool":                     truth,
	"BinaryEquals":             binaryEqual,
	"IpAddress":                within,
	"ArnEquals":                like,
	"ArnLike":                  like,
	"NumericEquals":            numeric(func(a, b float64) bool { return a == b }),
	"NumericLessThan":          numeric(func(a, b float64) bool { return a < b }),
	"NumericLessThanEquals":    numeric(func(a, b float64) bool { return a <= b }),
	"NumericGreaterThan":       numeric(func(a, b float64) bool { return a > b }),
	"NumericGreaterThanEquals": numeric(func(a, b float64) bool { return a >= b }),
	"DateEquals":               dated(func(a, b float64) bool { return a == b }),
	"DateLessThan":             dated(func(a, b float64) bool { return a < b }),
	"DateLessThanEquals":       dated(func(a, b float64) bool { return a <= b }),
	"DateGreaterThan":          dated(func(a, b float64) bool { return a > b }),
	"DateGreaterThanEquals":    dated(func(a, b float64) bool { return a >= b }),
}

// opposites are the negated operators.
var opposites = map[string]string{
	"StringNotEquals": "StringEquals", "StringNotEqualsIgnoreCase": "StringEqualsIgnoreCase", "StringNotLike": "StringLike",
	"NotIpAddress": "IpAddress", "ArnNotEquals": "ArnEquals", "ArnNotLike": "ArnLike", "NumericNotEquals": "NumericEquals", "DateNotEquals": "DateEquals",
}

func equal(want string) matcher {
	return func(r *request, v *value) bool { return r.effort.spend(len(want)) && v.text == want }
}

func equalFold(want string) matcher {
	return func(r *request, v *value) bool { return r.effort.spend(len(want)) && strings.EqualFold(v.text, want) }
}

func like(want string) matcher {
	if !IsGlob(want) {
		return nil
	}
	return func(r *request, v *value) bool { return r.effort.Glob(want, v.text) }
}

// withVariables is the matcher of a string operator. If a variable has no usable value, it returns unresolved.
func withVariables(operator string, t template, unresolved bool) matcher {
	return func(r *request, v *value) bool {
		pattern, ok := t.expand(r.effort, r.caller(), operator == "StringLike")
		switch {
		case !ok:
			return unresolved
		case operator == "StringEqualsIgnoreCase":
			return strings.EqualFold(v.text, string(pattern))
		}
		return r.effort.matchExpanded(pattern, v.text)
	}
}

// principalARN compares aws:PrincipalArn by the part after the account, because there are no accounts.
func (p *parser) principalARN(compare func(string) matcher, want string) matcher {
	account, isARN := strings.CutPrefix(want, "arn:aws:iam::")
	_, who, _ := strings.Cut(account, ":")
	switch {
	case isARN && (strings.HasPrefix(who, "user/") || strings.HasPrefix(who, "*")):
		return compare(who)
	case p.format == oldFormat:
	case isARN && who == "root":
		return func(r *request, _ *value) bool { return r.User == r.owner }
	case want == "*":
		return compare(want)
	}
	return nil
}

// kmsKeyPatterns reduces the key IDs in a policy to names, so that a request cannot evade a condition by spelling
// an ID differently. An ID may have wildcards and variables, and a variable has a colon.
func kmsKeyPatterns(operator string, ids list[text]) (names list[text]) {
	wildcards := operator == "StringLike" || strings.HasPrefix(operator, "Arn")
	for _, id := range ids {
		fixed, _, _ := strings.Cut(string(id), "${")
		name := sse.KeyName(fixed[strings.LastIndexByte(fixed, ':')+1:]) + string(id[len(fixed):])
		names = append(names, text(name))
		// A leading wildcard may stand for the start of an ARN, or for the start of a name that has a slash.
		if start, rest, _ := strings.Cut(name, "/"); wildcards && (start == "*" || start == "*key" || start == "*alias") {
			names = append(names, text(rest))
		}
	}
	return names
}

func truth(want string) matcher {
	if !strings.EqualFold(want, "true") && !strings.EqualFold(want, "false") {
		return nil
	}
	return equalFold(want)
}

func binaryEqual(want string) matcher {
	b, err := base64.StdEncoding.DecodeString(want)
	if err != nil {
		return nil
	}
	return equal(string(b))
}

func within(want string) matcher {
	network, err := front.ParseNetwork(want)
	if err != nil {
		return nil
	}
	return func(r *request, v *value) bool {
		from, ok := v.asAddress(r.effort)
		return ok && network.Contains(from)
	}
}

func numeric(holds func(got, want float64) bool) func(string) matcher {
	return compared(parseNumber, (*value).asNumber, holds)
}

func dated(holds func(got, want float64) bool) func(string) matcher {
	return compared(parseDate, (*value).asDate, holds)
}

func compared(parse func(string) (float64, bool), get func(*value, *Effort) (float64, bool), holds func(got, want float64) bool) func(string) matcher {
	return func(text string) matcher {
		want, ok := parse(text)
		if !ok {
			return nil
		}
		return func(r *request, v *value) bool {
			got, ok := get(v, r.effort)
			return ok && holds(got, want)
		}
	}
}
