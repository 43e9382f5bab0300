package s3

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// formPolicy is what a signer allows the sender of a form.
type formPolicy struct {
	expiration time.Time
	conditions []formCondition
	min, max   int64 // bytes of the file
}

// formCondition is about a field, by its name in lower case.
type formCondition struct {
	field, value string
	begins       bool // the field begins with the value; else it is the value
}

// holds reports whether the value of the field meets the condition.
func (c formCondition) holds(value string) bool {
	rest, ok := strings.CutPrefix(value, c.value)
	switch {
	case !c.begins:
		return ok && rest == ""
	case c.field == "content-type": // browsers use the last type of a list, so each must match
		return ok && !slices.ContainsFunc(strings.Split(rest, ",")[1:], func(other string) bool {
			return !strings.HasPrefix(strings.TrimSpace(other), c.value)
		})
	}
	return ok
}

// readFormPolicy reads a policy as a form has it, in base64.
func readFormPolicy(encoded string) (formPolicy, error) {
	p := formPolicy{max: math.MaxInt64}
	text, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return p, object.Refuse(errInvalidPolicyDocument, "Invalid Policy: Invalid Base64")
	}
	var conditions []json.RawMessage
	seen := map[string]bool{}
	err = strictjson.Members(text, func(name string, value json.RawMessage) (err error) {
		if seen[name] || !strictjson.IsUnicode(value) {
			return object.Refuse(errInvalidPolicyDocument, "Invalid Policy: %.64q must appear once, and be valid UTF-8 text", name)
		}
		switch seen[name] = true; name {
		case "expiration":
			return json.Unmarshal(value, &p.expiration)
		case "conditions":
			return json.Unmarshal(value, &conditions)
		}
		return errors.New("unexpected member")
	})
	if errors.Is(err, errInvalidPolicyDocument) {
		return p, err
	}
	for _, condition := range conditions {
		err = errors.Join(err, p.add(condition))
	}
	if err != nil || p.expiration.IsZero() || len(p.conditions) == 0 {
		return p, object.Refuse(errInvalidPolicyDocument, "Invalid Policy: it needs an expiration in the form 2006-01-02T15:04:05Z, and only supported conditions")
	}
	return p, nil
}

var errFormCondition = errors.New("unknown condition")

// add reads a condition: {"field": "value"}, [operator, "$field", "value"] or
// ["content-length-range", min, max].
func (p *formPolicy) add(condition json.RawMessage) error {
	if condition[0] == '{' {
		return strictjson.Members(condition, func(name string, value json.RawMessage) error {
			c := formCondition{field: strings.ToLower(name)}
			p.conditions = append(p.conditions, c)
			return json.Unmarshal(value, &p.conditions[len(p.conditions)-1].value)
		})
	}
	var words []strictjson.Text
	if err := json.Unmarshal(condition, &words); err != nil || len(words) != 3 {
		return errFormCondition
	}
	operator := strings.ToLower(string(words[0]))
	if operator == "content-length-range" {
		lowest, err1 := strconv.ParseInt(string(words[1]), 10, 64)
		highest, err2 := strconv.ParseInt(string(words[2]), 10, 64)
		p.min, p.max = max(p.min, lowest), min(p.max, highest)
		return errors.Join(err1, err2)
	}
	field, isField := strings.CutPrefix(string(words[1]), "$")
	if !isField || operator != "eq" && operator != "starts-with" {
		return errFormCondition
	}
	p.conditions = append(p.conditions, formCondition{strings.ToLower(field), string(words[2]), operator == "starts-with"})
	return nil
}

// uncovered are fields that need no condition.
var uncovered = []string{"policy", "x-amz-signature", "awsaccesskeyid", "signature"}

// check compares the fields of a form with the policy, which must cover every field.
func (p formPolicy) check(fields map[string]string) error {
	covered := map[string]bool{}
	for _, c := range p.conditions {
		covered[c.field] = true
		if !c.holds(fields[c.field]) {
			return object.Refuse(signature.AccessDenied, "Invalid according to Policy: Policy Condition failed: the field %.100q does not match the policy", c.field)
		}
	}
	for name := range fields {
		if !covered[name] && !slices.Contains(uncovered, name) && !strings.HasPrefix(name, "x-ignore-") {
			return object.Refuse(signature.AccessDenied, "Invalid according to Policy: Extra input fields: %.100s", name)
		}
	}
	return nil
}

// bound limits a file to the size that the policy allows.
func (p formPolicy) bound(file io.Reader) io.Reader { return &sized{file, p.min, p.max} }

type sized struct {
	io.Reader
	least, most int64 // bytes to come
}

func (s *sized) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	s.least, s.most = s.least-int64(n), s.most-int64(n)
	switch {
	case s.most < 0:
		return n, front.ErrBodyTooLarge
	case err == io.EOF && s.least > 0:
		return n, metadata.ErrPartTooSmall
	}
	return n, err
}
