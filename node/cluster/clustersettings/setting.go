// Package clustersettings declares the settings that belong to the cluster, and holds their current values on a node.
//
// Invariants:
//
//   - A node's own flag, variable or file wins over the cluster's value, which wins over every default.
//   - Every setting of partd belongs either to the cluster or to the machine. No cluster value reaches the latter.
//   - Equal values have the same text, which is never empty, and which Parse accepts.
package clustersettings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/secretarg"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/units"
)

// MaxValueLength limits the text of a cluster value, in bytes.
const MaxValueLength = 16 << 10

// The errors of Lookup.
var (
	ErrUnknown = errors.New("unknown setting")
	ErrMachine = errors.New("is not a cluster setting")
)

// Setting is the declaration of one cluster setting.
type Setting struct {
	Key  string
	Kind string // what a value looks like, for people
	Help string

	Range settingtype.Range // for new cluster values; a node runs with any value that passes check

	ChangesAnswers bool // nodes with different values answer clients differently
	CanDelete      bool // a change can make the cluster delete something

	zero   string              // the word for the zero value, if that is valid
	check  func(*Values) error // for every value
	strict func(*Values) error // only for new cluster values, because nodes have always started without this check
	field
}

// All returns the cluster settings.
func All() []Setting { return slices.Clone(table) }

// Lookup returns the cluster setting with this key. Its error wraps ErrMachine or ErrUnknown.
func Lookup(key string) (Setting, error) {
	if i := slices.IndexFunc(table, func(s Setting) bool { return s.Key == key }); i >= 0 {
		return table[i], nil
	}
	if slices.Contains(machineKeys, key) || slices.Contains(machineKeys, strings.TrimSuffix(key, "_file")) {
		return Setting{}, fmt.Errorf("%s %w; %s", key, ErrMachine, cmp.Or(CreationAdvice(key), machineAdvice))
	}
	known := secretarg.Names(slices.Clone(machineKeys))
	for _, s := range table {
		known = append(known, s.Key)
	}
	return Setting{}, fmt.Errorf(`%w %s; "partctl config list" shows the cluster's settings`, ErrUnknown, known.Quote(key))
}

const machineAdvice = `it belongs to each machine, so change it there with "partd config set", a flag or a variable`

// CreationAdvice says what to do instead of changing a setting that applies only when a cluster or a node is created. It returns ""
// for any other setting.
func CreationAdvice(key string) string {
	switch key {
	case "scheme":
		return `it applies only to a new cluster. To change the scheme of this one, use "partctl scheme set"`
	case "bootstrap_expect":
		return `it applies only to a new cluster. To add a node to this one, use "partctl node invite"`
	case "name":
		return `a node keeps the name with which it first started. To name a new node, use "partd config set" on it before that`
	}
	return ""
}

// Judge compares the value that text stands for with the setting's range; see settingtype.Field.Judge. It ignores a text that Parse
// refuses.
func (s Setting) Judge(text string) error {
	var v Values
	_ = s.Parse(&v, text) // an empty field is in every range
	return s.field.Judge(&v, s.Range)
}

// Parse stores the value that text stands for in v. It checks only the syntax.
func (s Setting) Parse(v *Values, text string) error {
	if s.meansZero(strings.TrimSpace(text)) {
		s.Copy(v, &Values{})
		return nil
	}
	return s.Set(v, text)
}

// meansZero also takes a word for false as "never". The number 0 is none, because it could mean "at once".
func (s Setting) meansZero(text string) bool {
	if on, err := units.ParseBool(text); s.zero == "never" && err == nil && !on && text != "0" {
		return true
	}
	return s.zero != "" && strings.EqualFold(text, s.zero)
}

// Show returns the text of the setting's value in v.
func (s Setting) Show(v *Values) string {
	if s.zero != "" && s.IsZero(v) {
		return s.zero
	}
	return s.Get(v)
}

// IsZero reports whether the setting's field in v is empty.
func (s Setting) IsZero(v *Values) bool { return s.Get(v) == s.Get(&Values{}) }

// Copy copies the setting's value.
func (s Setting) Copy(to, from *Values) { s.Assign(to, from) }

// Normalize validates a new cluster value by itself, and returns the text to store. Live.Check tells whether it suits
// the other settings.
func (s Setting) Normalize(text string) (string, error) {
	if len(text) > MaxValueLength {
		return "", fmt.Errorf("%s: the value has %d bytes; the limit is %d", s.Key, len(text), MaxValueLength)
	}
	var v Values
	if err := s.load(&v, strings.TrimSpace(text)); err != nil {
		return "", err
	}
	if err := s.Judge(text); errors.Is(err, settingtype.ErrOutOfRange) {
		return "", fmt.Errorf("%s: %w", s.Key, err)
	}
	if s.strict != nil {
		if err := s.strict(&v); err != nil {
			return "", err
		}
	}
	return s.Show(&v), nil
}

// load stores a value in v if a node can run with it.
func (s Setting) load(v *Values, text string) error {
	var parsed Values
	if err := s.Parse(&parsed, text); err != nil {
		return fmt.Errorf("%s: %w", s.Key, err)
	}
	if err := s.validate(&parsed); err != nil {
		return err
	}
	s.Copy(v, &parsed)
	return nil
}

func (s Setting) validate(v *Values) error {
	if s.check == nil {
		return nil
	}
	return s.check(v)
}
