package policy

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/strictjson"
)

// condition holds if all its tests pass.
type condition []test

// test compares the values of one key with those of the policy, of which one must match.
type test struct {
	key      Key
	name     string // of the key, as the policy has it
	tag      string
	matches  []matcher
	not      bool // none may match
	all      bool // every value of the request must pass, not just one
	ifAbsent bool // the result for a request without the key
	ifLost   bool // the result if the value cannot be known: a Deny applies, and an Allow does not
	narrow   bool // an Allow for all users is not public if it has this condition
}

// Holds implements Condition. The evaluator uses holds, which also reports the errors of Values.
func (c condition) Holds(e *Effort, who Subject) bool {
	r := &request{Subject: who, effort: e}
	return c.holds(r) && r.err == nil
}

func (c condition) holds(r *request) bool {
	for i := range c {
		if !c[i].passes(r) {
			return false
		}
	}
	return true
}

func (t *test) passes(r *request) bool {
	if t.key == keySourceIP && r.Forwarded {
		return t.ifLost
	}
	values := r.values(t.key, t.tag)
	if len(values) == 0 {
		if t.key != keyClaim { // claim reports itself
			r.Trace.miss(t.name)
		}
		if t.key == keyClaim && r.Identity.lost(t.tag) {
			return t.ifLost
		}
		return t.ifAbsent
	}
	for i := range values {
		matches := r.effort.spend(len(t.matches)) && slices.ContainsFunc(t.matches, func(m matcher) bool { return m(r, &values[i]) })
		if passes := matches != t.not; passes != t.all {
			return passes
		}
	}
	return t.all
}

// conditionEntries is the Condition of a statement as it is written. Repeated operators and keys all apply.
type conditionEntries []conditionEntry

type conditionEntry struct {
	operator, key string
	values        list[text]
}

func (c *conditionEntries) UnmarshalJSON(b []byte) error {
	return strictjson.Members(b, func(operator string, keys json.RawMessage) error {
		return strictjson.Members(keys, func(key string, values json.RawMessage) error {
			entry := conditionEntry{operator: operator, key: key}
			err := json.Unmarshal(values, &entry.values)
			*c = append(*c, entry)
			return err
		})
	})
}

// test refuses whatever it does not know, because a skipped condition would grant what it is meant to restrict.
func (p *parser) test(entry conditionEntry, allow bool) (t test, err error) {
	if t.key, t.tag, err = p.key(entry.key); err != nil {
		return t, err
	}
	t.name, t.ifLost = entry.key, !allow
	if len(entry.values) == 0 {
		return t, malformed("Policy has an invalid condition: %.100q needs a value", entry.operator)
	}
	if entry.operator == "Null" {
		if len(entry.values) > 1 || truth(string(entry.values[0])) == nil {
			return t, malformed("Policy has an invalid condition: Null takes one value, true or false")
		}
		t.ifAbsent = strings.EqualFold(string(entry.values[0]), "true")
		t.not = !t.ifAbsent
		return t, nil
	}
	operator, ifExists := strings.CutSuffix(entry.operator, "IfExists")
	operator, forAll := strings.CutPrefix(operator, "ForAllValues:")
	operator, forAny := strings.CutPrefix(operator, "ForAnyValue:")
	if opposite, ok := opposites[operator]; ok {
		operator, t.not = opposite, true
	}
	if operators[operator] == nil || forAll && forAny || !p.applies(operator, t.key) {
		return t, malformed("Policy has an invalid condition: %.100q is not an operator for %.100q", entry.operator, entry.key)
	}
	t.all = forAll || t.not && !forAny
	t.ifAbsent = ifExists || t.all
	t.narrow = !t.not && !t.ifAbsent && (p.format == currentFormat || t.key == keySourceIP)
	if t.key == KeySSEKMSKeyID {
		entry.values = kmsKeyPatterns(operator, entry.values)
	}
	for _, want := range entry.values {
		m, err := p.matcher(operator, t.key, string(want), allow == t.not)
		if err != nil {
			return t, err
		}
		t.matches = append(t.matches, m)
		t.narrow = t.narrow && isFixed(operator, t.key, string(want))
	}
	return t, nil
}

// applies reports whether an operator can be used with a key.
func (p *parser) applies(operator string, key Key) bool {
	arn := strings.HasPrefix(operator, "Arn")
	switch {
	case p.format == oldFormat:
		return arn == (key == keyPrincipalARN) && operator != "BinaryEquals"
	case key == keyPrincipalARN:
		return arn || strings.HasPrefix(operator, "String")
	}
	return !arn || key == KeySSEKMSKeyID || key == keyAbsent || key == keyAbsentSource
}

func (p *parser) matcher(operator string, key Key, want string, unresolved bool) (m matcher, err error) {
	t, err := p.template(want)
	switch {
	case err != nil:
		return nil, err
	case t != nil && (key == keyPrincipalARN || !strings.HasPrefix(operator, "String")):
		return nil, malformed("Policy has an invalid condition: the variable in %.100q needs a String operator, and a key other than aws:PrincipalArn", want)
	case t != nil:
		m = withVariables(operator, t, unresolved)
	case key == keyPrincipalARN:
		m = p.principalARN(operators[operator], want)
	default:
		m = operators[operator](want)
	}
	if m == nil {
		return nil, malformed("Policy has an invalid condition: %.100q is not a valid value for %s", want, operator)
	}
	return m, nil
}

// isFixed reports whether a value limits a statement to known callers, as Amazon defines it for
// Block Public Access: a network that is not too wide, or an identity without wildcards and variables.
func isFixed(operator string, key Key, want string) bool {
	switch key {
	case keySourceIP:
		network, err := front.ParseNetwork(want)
		return operator == "IpAddress" && err == nil && (network.Addr().Is4() && network.Bits() >= 8 || network.Bits() >= 32)
	case keyUserID, keyPrincipalARN, keyAbsentSource:
		return (strings.HasPrefix(operator, "String") || strings.HasPrefix(operator, "Arn")) &&
			!strings.ContainsAny(want, "*?") && !strings.Contains(want, "${") && !strings.EqualFold(want, anonymousID)
	}
	return false
}
