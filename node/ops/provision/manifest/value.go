package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/internal/units"
)

// value is a place in the document. Its methods record what is wrong, and then return a zero value.
type value struct {
	*parser
	node *yaml.Node
	line int
	path string // such as keys.web.bucket
}

func (v value) fail(format string, args ...any) {
	if len(v.errs) >= maxErrors {
		v.errs = append(v.errs, nil) // Join only counts it
		return
	}
	where := fmt.Sprintf("line %d: ", v.line)
	if v.path != "" {
		where += v.path + ": "
	}
	v.errs = append(v.errs, fmt.Errorf("%s%s", where, fmt.Sprintf(format, args...)))
}

// printableName matches the names that messages repeat. It leaves out {name:secret}, which is
// one name in YAML because the space is missing.
var printableName = regexp.MustCompile(`^[\w+=,.@-]{1,128}$`)

// members calls visit with each member of a mapping. A missing value is an empty mapping.
func (v value) members(visit func(name string, member value)) {
	if v.node.Kind != yaml.MappingNode {
		if !isNull(v.node) {
			v.fail(`expected "name: value" pairs, with a space after each colon`)
		}
		return
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(v.node.Content, 2) {
		name, member := pair[0].Value, value{v.parser, pair[1], pair[0].Line, v.path}
		if printableName.MatchString(name) {
			member.path = strings.TrimPrefix(v.path+"."+name, ".")
		}
		switch first, repeated := lines[name]; {
		case pair[0].Kind != yaml.ScalarNode:
			member.fail("a name must be plain text")
		case repeated:
			member.fail("duplicate name; it is also on line %d", first)
		default:
			lines[name] = member.line
			visit(name, member)
		}
	}
}

// fields has a function for each field of a mapping.
type fields map[string]func(value)

// read reads a mapping, and returns the names of the fields that it has.
func (v value) read(known fields) map[string]bool {
	given := map[string]bool{}
	v.members(func(name string, member value) {
		if read, ok := known[name]; ok {
			given[name] = true
			read(member)
			return
		}
		names := slices.Sorted(maps.Keys(known))
		fold := strings.NewReplacer("_", "", "-", "", " ", "")
		meant := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(fold.Replace(n), fold.Replace(name)) })
		switch {
		case refusedFields[name] != "":
			member.fail("%s", refusedFields[name])
		case meant >= 0:
			member.fail("unknown field; write %s", names[meant])
		case strings.Contains(name, ":"):
			member.fail("unknown field; put a plain space after the colon")
		default:
			if len(name) >= 16 && !fieldName.MatchString(name) {
				member.path = v.path
			}
			member.fail("unknown field; the fields are %s", strings.Join(names, ", "))
		}
	})
	return given
}

var fieldName = regexp.MustCompile(`^[a-z]+([_-][a-z]+)+$`)

const noSecrets = "a secret cannot be written in the document; use secret_env or secret_file"

// refusedFields explains fields that users may expect.
var refusedFields = map[string]string{
	"secret":            noSecrets,
	"password":          noSecrets,
	"token":             noSecrets,
	"auth_token":        noSecrets,
	"secret_key":        noSecrets,
	"secret_access_key": noSecrets,
}

// anyText returns a scalar as it was typed, so 007 and 1e3 are names, not numbers.
func (v value) anyText() (text string, ok bool) {
	switch {
	case isNull(v.node):
		v.fail("the value is missing; give one, or remove the field")
	case v.node.Kind != yaml.ScalarNode:
		v.fail("expected one value, not a list or a mapping")
	case v.node.Style == 0 && strings.IndexAny(v.node.Value, "“‘„\u00a0") == 0:
		v.fail("the value starts with a typographic quote or a non-breaking space; use plain ones")
	case v.node.Style&(yaml.FoldedStyle|yaml.LiteralStyle) != 0:
		return strings.TrimRight(v.node.Value, "\n"), true
	default:
		return v.node.Value, true
	}
	return "", false
}

// text refuses an empty value, which often is a variable that was not set.
func (v value) text() string {
	text, ok := v.anyText()
	if ok && text == "" {
		v.fail("the value is empty; give one, or remove the field")
	}
	return text
}

func (v value) optionalText() *string {
	text, _ := v.anyText()
	return &text
}

func (v value) boolean() bool {
	text := v.text()
	b, err := units.ParseBool(text)
	if err != nil && text != "" {
		v.fail("expected true or false")
	}
	return b
}

// elements returns those of a list. Any other value is a list of one.
func (v value) elements() (all []value) {
	if v.node.Kind != yaml.SequenceNode {
		return []value{v}
	}
	for _, n := range v.node.Content {
		all = append(all, value{v.parser, n, n.Line, v.path})
	}
	return all
}

// list returns the distinct texts of a list in sorted order.
func (v value) list() *[]string {
	var texts []string
	for _, e := range v.elements() {
		texts = append(texts, e.text())
	}
	if v.node.Kind == yaml.ScalarNode && strings.Contains(v.node.Value, ",") {
		v.fail("write a list in brackets, such as [a, b]")
	}
	slices.Sort(texts)
	return new(slices.Compact(texts))
}

func (v value) duration() time.Duration {
	text := v.text()
	d, err := units.ParseDuration(text)
	if text != "" && (err != nil || d <= 0) {
		v.fail("expected a duration above zero, such as 30m or 12h")
	}
	return d
}

func (v value) expiry() *Expiry {
	text := v.text()
	if text == "" || strings.EqualFold(text, "never") {
		return &Expiry{}
	}
	if d, ok := parsePeriod(text); ok {
		return &Expiry{After: d}
	}
	if at, err := units.ParseDateOrTime(text); err == nil && at.Year() >= 2000 && at.Year() <= 2200 {
		return &Expiry{At: at.Truncate(time.Second)}
	}
	v.fail("expected a duration (30d, 1y), a date (2030-01-31) or a time with its zone (2030-01-31T12:00:00Z) in the years 2000 to 2200, or never")
	return nil
}

// Messages repeat the name of a variable or a file only if it is unlikely to be a secret.
var (
	variableName = regexp.MustCompile(`^[A-Z][A-Z0-9]*(_[A-Z0-9]*)+$|^[A-Z]{1,12}$`)
	fileName     = regexp.MustCompile(`^(\.{0,2}/[a-z][a-z.-]*/[\w./-]+|[\w./-]+\.[a-z]{2,6})$`)
)

func describe(what string, printable *regexp.Regexp, name string) string {
	if printable.MatchString(name) {
		return what + " " + name
	}
	return "the " + what
}

// file returns the text of the file that v names.
func (v value) file() string {
	path := v.text()
	if path == "" || v.left.bytes < 0 {
		return ""
	}
	what := describe("file", fileName, path)
	text, err := v.src.File(path)
	if err != nil {
		v.fail("cannot read %s: %v", what, err)
		return ""
	}
	return v.attached(what, text)
}

// env returns the value of the environment variable that v names.
func (v value) env() string {
	name := v.text()
	if name == "" || v.left.bytes < 0 {
		return ""
	}
	what := describe("environment variable", variableName, name)
	text := v.src.Env(name)
	if text == "" {
		v.fail("%s is not set or empty; the field takes the name of a variable, without $", what)
		return ""
	}
	return v.attached(what, text)
}

func (v value) attached(what, text string) string {
	switch v.left.bytes -= len(text); {
	case len(text) > MaxFileSize:
		v.fail("%s is larger than %d KiB", what, MaxFileSize>>10)
	case v.left.bytes < 0:
		v.fail("the document and the files that it refers to have more than %d KiB", MaxTotalSize>>10)
	case strings.TrimSpace(text) == "":
		v.fail("%s is empty", what)
	default:
		return text
	}
	return ""
}

// document returns compact JSON. v is {file: PATH}, JSON in a string, or the document itself.
func (v value) document() []byte {
	var text string
	switch n := v.node; {
	case n.Kind == yaml.MappingNode && slices.ContainsFunc(slices.Collect(slices.Chunk(n.Content, 2)), isFileField):
		v.read(fields{"file": func(v value) { text = v.file() }})
	case n.Kind == yaml.MappingNode:
		return v.appendJSON(nil)
	case n.Kind == yaml.ScalarNode && strings.HasPrefix(strings.TrimSpace(n.Value), "{"):
		text = n.Value
	default:
		v.fail("expected {file: PATH}, or the document itself in YAML or JSON")
	}
	var compact bytes.Buffer
	if text != "" && json.Compact(&compact, []byte(text)) != nil {
		v.fail("invalid JSON: %s", strictjson.Syntax([]byte(text)))
	}
	return compact.Bytes()
}

func isFileField(pair []*yaml.Node) bool { return strings.EqualFold(pair[0].Value, "file") }

// appendJSON writes every scalar as a string, which policies accept for numbers and booleans too.
func (v value) appendJSON(b []byte) []byte {
	switch v.node.Kind {
	case yaml.MappingNode:
		b = append(b, '{')
		v.members(func(name string, member value) {
			b = append(member.appendJSON(append(appendString(b, name), ':')), ',')
		})
		return append(bytes.TrimSuffix(b, []byte{','}), '}')
	case yaml.SequenceNode:
		b = append(b, '[')
		for _, e := range v.elements() {
			b = append(e.appendJSON(b), ',')
		}
		return append(bytes.TrimSuffix(b, []byte{','}), ']')
	}
	text, _ := v.anyText()
	if v.node.Tag == "!!bool" {
		text = strings.ToLower(text)
	}
	return appendString(b, text)
}

func appendString(b []byte, s string) []byte {
	out := bytes.NewBuffer(b)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	encoder.Encode(s)
	return bytes.TrimSuffix(out.Bytes(), []byte{'\n'})
}
