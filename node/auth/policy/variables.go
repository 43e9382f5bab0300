package policy

import (
	"cmp"
	"strings"
	"unicode/utf8"
)

// anonymousID is the aws:userid of an unsigned request.
const anonymousID = "anonymous"

// template is a resource or a condition value that contains variables.
type template []segment

// segment is text as the policy has it, or a variable.
type segment struct {
	text     string
	variable func(caller) string // nil for text
}

// variables are what ${...} may contain, in lower case, besides jwt:CLAIM.
var variables = map[string]func(caller) string{
	"aws:username": caller.name,
	"aws:userid":   func(c caller) string { return cmp.Or(c.user, anonymousID) },
	"*":            func(caller) string { return "*" },
	"?":            func(caller) string { return "?" },
	"$":            func(caller) string { return "$" },
}

// claimName returns the CLAIM of "jwt:CLAIM". Its letter case matters, as it does in a token.
func claimName(name string) (claim string, ok bool) {
	prefix, claim, _ := strings.Cut(name, ":")
	return claim, strings.ToLower(prefix) == "jwt" && claim != "" && !strings.ContainsAny(claim, ",/")
}

// template splits a text at its variables. It returns nil if there are none.
func (p *parser) template(s string) (t template, err error) {
	if !strings.Contains(s, "${") {
		return nil, nil
	}
	if p.format == oldFormat || !p.variables {
		return nil, malformed("The variable in %.100q requires the policy Version 2012-10-17 and a finished upgrade; see partctl upgrade status", s)
	}
	for rest := s; ; {
		text, after, found := strings.Cut(rest, "${")
		if t = append(t, segment{text: text}); !found {
			return t, nil
		}
		name, after, closed := strings.Cut(after, "}")
		variable := variables[strings.ToLower(name)]
		if claim, ok := claimName(name); ok {
			variable = func(c caller) string { return c.claim(claim) }
		}
		if !closed || variable == nil {
			return nil, malformed("Policy has an invalid variable in %.100q: use ${aws:username}, ${aws:userid}, ${jwt:CLAIM}, ${*}, ${?} or ${$}", s)
		}
		t, rest = append(t, segment{variable: variable}), after
	}
}

// loosely returns a pattern that matches whatever the template can.
func (t template) loosely() string {
	var b strings.Builder
	for _, s := range t {
		if b.WriteString(s.text); s.variable != nil {
			b.WriteByte('*')
		}
	}
	return b.String()
}

// The wildcards of an expanded template. They are not characters, so no value can contain them.
const (
	anyText rune = -1 - iota
	anyCharacter
)

// expand replaces the variables by their values. It fails if a value is empty or contains a
// slash. The caller must then assume the worst: an Allow does not apply, and a Deny does.
func (t template) expand(e *Effort, who caller, wildcards bool) (pattern []rune, ok bool) {
	for _, s := range t {
		text, wild := s.text, wildcards
		if s.variable != nil {
			if text, wild = s.variable(who), false; text == "" || strings.Contains(text, "/") {
				return nil, false
			}
		}
		if !e.spend(patternEffort + 8*len(text)) {
			return nil, false
		}
		for _, c := range text {
			switch {
			case wild && c == '*':
				c = anyText
			case wild && c == '?':
				c = anyCharacter
			}
			pattern = append(pattern, c)
		}
	}
	return pattern, true
}

// matchExpanded matches the result of expand. After a mismatch it lets the last anyText take
// one more character, so it may take the product of the lengths, and pays for each step.
func (e *Effort) matchExpanded(pattern []rune, s string) bool {
	p, i := 0, 0
	retryP, retryI := -1, 0
	for e.spend(2) {
		c, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case p < len(pattern) && pattern[p] == anyText:
			if p++; p == len(pattern) {
				return true
			}
			retryP, retryI = p, i
		case size == 0:
			return p == len(pattern)
		case p < len(pattern) && (pattern[p] == anyCharacter || pattern[p] == c):
			p, i = p+1, i+size
		case retryP < 0:
			return false
		default:
			_, size = utf8.DecodeRuneInString(s[retryI:])
			retryI += size
			p, i = retryP, retryI
		}
	}
	return false
}
