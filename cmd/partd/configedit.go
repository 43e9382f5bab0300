package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
)

// edit sets one setting in a settings file, or removes it.
type edit struct {
	name     string   // the key to write
	replaces []string // all keys that stand for the setting
	values   []string // nil removes the setting
	list     bool
}

// settingsText is a settings file as lines. It is edited as text, because encoding the YAML
// again would lose blank lines and move comments.
type settingsText struct {
	lines   []string // with their line ends
	entries []entry
	end     int // the line at which the first YAML document ends
	indent  string
	newline string
}

// entry is a key with its value, in lines[from:to].
type entry struct {
	key, value *yaml.Node
	from, to   int
}

// apply returns the file with the edit made, and the old entries that it replaced, such as
// "zone: a". It keeps all other lines and the line ends, and returns UTF-8.
func (e edit) apply(file []byte) (edited []byte, old []entry, err error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, nil, err
	}
	before, err := splitSettings(text)
	if err != nil {
		return nil, nil, err
	}
	lines := slices.Clone(before.lines)
	for _, en := range before.entries {
		if slices.Contains(e.replaces, en.key.Value) {
			old = append(old, en)
		}
	}
	if len(old) == 0 && e.values == nil || len(old) == 1 && e.isIn(old[0]) {
		return file, old, nil
	}
	for i, en := range slices.Backward(old) {
		kept := before.comments(en)
		if i == 0 && e.values != nil {
			kept = slices.Insert(before.rewrite(en, e), 1, kept...)
		}
		lines = slices.Replace(lines, en.from, en.to, kept...)
	}
	if len(old) == 0 {
		lines = slices.Insert(lines, before.placeFor(e), before.indent+e.line()+before.newline)
	}
	text = strings.Join(lines, "")
	if after, err := splitSettings(text); err != nil || !e.turns(before, after) {
		return nil, nil, fmt.Errorf("cannot change %s without changing other settings; edit the file by hand", e.name)
	}
	return []byte(text), old, nil
}

var (
	textLine    = regexp.MustCompile(`[^\r\n\x{85}\x{2028}\x{2029}]*(\r\n|[\r\n\x{85}\x{2028}\x{2029}])`) // as YAML counts them
	documentEnd = regexp.MustCompile(`^(---|\.\.\.)\s`)
)

func splitSettings(text string) (settingsText, error) {
	t := settingsText{newline: "\n"}
	if end := regexp.MustCompile(`\r\n|\r|\n`).FindString(text); end != "" {
		t.newline = end
	}
	if text != "" && !strings.HasSuffix(text, "\n") && !strings.HasSuffix(text, "\r") {
		text += t.newline
	}
	t.lines = textLine.FindAllString(text, -1)
	t.end = len(t.lines)
	var file yaml.Node
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		return t, textfile.ExplainYAML(text, err)
	}
	if len(file.Content) == 0 || file.Content[0].Tag == "!!null" {
		return t, nil
	}
	top := file.Content[0]
	if top.Kind != yaml.MappingNode {
		return t, textfile.ExplainYAML(text, fmt.Errorf(`line %d: expected one "name: value" setting per line`, top.Line))
	}
	if top.Style&yaml.FlowStyle != 0 {
		return t, errors.New(`this command needs one "name: value" setting per line, without braces around them; edit the file by hand`)
	}
	t.indent = strings.Repeat(" ", top.Content[0].Column-1)
	if i := slices.IndexFunc(t.lines[top.Content[0].Line:], documentEnd.MatchString); i >= 0 {
		t.end = top.Content[0].Line + i
	}
	for i := 0; i < len(top.Content); i += 2 {
		en := entry{key: top.Content[i], value: top.Content[i+1], from: top.Content[i].Line - 1, to: t.end}
		if i+2 < len(top.Content) {
			en.to = top.Content[i+2].Line - 1
		}
		for en.to > en.from+1 && (strings.TrimSpace(t.lines[en.to-1]) == "" || t.isComment(en, t.lines[en.to-1])) {
			en.to--
		}
		t.entries = append(t.entries, en)
	}
	return t, nil
}

// isComment is false for an indented line of a multi-line text, which may be part of a secret.
func (t settingsText) isComment(en entry, line string) bool {
	if en.value.Kind == yaml.ScalarNode && en.value.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && strings.HasPrefix(line, t.indent+" ") {
		return false
	}
	return strings.HasPrefix(strings.TrimSpace(line), "#")
}

// comments returns the lines inside an entry that have only a comment.
func (t settingsText) comments(en entry) []string {
	return slices.DeleteFunc(slices.Clone(t.lines[en.from:en.to]), func(line string) bool { return !t.isComment(en, line) })
}

// rewrite returns the new lines of an entry. A list with one item per line keeps that form.
func (t settingsText) rewrite(en entry, e edit) []string {
	first, comment := strings.TrimRight(t.lines[en.from], " \t\r\n"), ""
	for _, c := range []string{en.key.LineComment, en.value.LineComment} {
		if code, ok := strings.CutSuffix(first, strings.TrimSpace(c)); ok && c != "" {
			comment = first[len(strings.TrimRight(code, " \t")):]
		}
	}
	if !e.list || en.value.Kind != yaml.SequenceNode || en.value.Style&yaml.FlowStyle != 0 {
		return []string{t.indent + e.line() + comment + t.newline}
	}
	lines := []string{t.indent + e.name + ":" + comment + t.newline}
	for _, item := range e.values {
		line := strings.Repeat(" ", en.value.Column-1) + "- " + yamlScalar(item) + t.newline
		if i := slices.IndexFunc(en.value.Content, func(n *yaml.Node) bool { return n.Value == item }); i >= 0 {
			line = t.lines[en.value.Content[i].Line-1]
		}
		lines = append(lines, line)
	}
	return lines
}

// placeFor returns the line for a new setting: below its commented-out example, or at the end.
func (t settingsText) placeFor(e edit) int {
	for i, line := range t.lines[:t.end] {
		rest, commented := strings.CutPrefix(line, t.indent+"#")
		name, _, _ := strings.Cut(strings.TrimPrefix(rest, " "), ":")
		inEntry := slices.ContainsFunc(t.entries, func(en entry) bool { return en.from <= i && i < en.to })
		if commented && slices.Contains(e.replaces, name) && !inEntry && !slices.ContainsFunc(t.lines[i:t.end], documentEnd.MatchString) {
			return i + 1
		}
	}
	return t.end
}

func (e edit) line() string {
	var words []string
	for _, v := range e.values {
		words = append(words, yamlScalar(v))
	}
	if e.list {
		return e.name + ": [" + strings.Join(words, ", ") + "]"
	}
	return e.name + ": " + words[0]
}

var plainScalar = regexp.MustCompile(`^[\w/]([\w./+:@=-]*[\w./+=-])?$`)

func yamlScalar(text string) string {
	if plainScalar.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text) // YAML has all of Go's escapes
}

func (en entry) text() string {
	text, _ := scalars(en.value) // parseFile reports the error
	return text
}

func (e edit) isIn(en entry) bool {
	return e.values != nil && en.key.Value == e.name && en.text() == strings.Join(e.values, ",")
}

// turns reports whether after differs from before by this edit and nothing else.
func (e edit) turns(before, after settingsText) bool {
	ours := func(en entry) bool { return slices.Contains(e.replaces, en.key.Value) }
	others := slices.Clone(after.entries)
	if e.values != nil {
		i := slices.IndexFunc(others, e.isIn)
		if i < 0 {
			return false
		}
		others = slices.Delete(others, i, i+1)
	}
	return slices.EqualFunc(slices.DeleteFunc(slices.Clone(before.entries), ours), others, func(a, b entry) bool {
		return a.key.Value == b.key.Value && a.text() == b.text()
	})
}
