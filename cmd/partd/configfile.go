package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/yamlkeys"
)

// unreadableFile is a configuration file that gives no settings at all. It is reported alone,
// because every other complaint would follow from it.
type unreadableFile struct{ error }

func (e unreadableFile) Unwrap() error { return e.error }

// wholeFile is the key of the suspicions that concern no single setting.
const wholeFile = ""

func fromFile(path string) (source, error) {
	src := source{name: "file", values: map[string]string{}}
	if path == "" {
		return src, nil
	}
	b, err := textfile.ReadBytes(path, textfile.MaxMiB)
	if err != nil {
		return src, unreadableFile{err}
	}
	return fileSource(b, path)
}

// fileSource reads the content of the settings file at path.
func fileSource(b []byte, path string) (src source, err error) {
	src = source{name: "file", path: path, suspicions: suspectYAML(b, path)}
	src.values, err = parseFile(b)
	if err != nil {
		return src, fmt.Errorf("%s: %w", path, err)
	}
	return src, nil
}

// parseFile reads a YAML mapping of settings to scalars or lists of scalars.
func parseFile(b []byte) (map[string]string, error) {
	doc, err := parseMapping(b)
	if err != nil {
		return map[string]string{}, unreadableFile{err}
	}
	var known []string
	for _, s := range settings {
		known = append(known, s.names()...)
	}
	values := map[string]string{}
	var errs []error
	for key, n := range doc {
		text, err := scalars(&n)
		meant := meantKey(key)
		switch {
		case key != meant && slices.Contains(known, meant):
			err = fmt.Errorf("line %d: unknown setting %q; write %s", n.Line, key, meant)
		case !slices.Contains(known, key):
			err = fmt.Errorf("line %d: unknown setting %q", n.Line, key)
		case err != nil:
			err = fmt.Errorf("line %d: %s %w", n.Line, key, err)
		default:
			values[key] = text
		}
		errs = append(errs, err)
	}
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return values, errors.Join(errs...)
}

// parseMapping quotes nothing of a file that is no mapping: it may be that of a secret.
func parseMapping(b []byte) (doc map[string]yaml.Node, err error) {
	text, err := textfile.Decode(b)
	if err != nil {
		return nil, err
	}
	var file yaml.Node
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		return nil, textfile.ExplainYAML(text, err)
	}
	if len(file.Content) == 0 {
		return nil, nil
	}
	if top := file.Content[0]; top.Kind != yaml.MappingNode && top.Tag != "!!null" {
		return nil, textfile.ExplainYAML(text, fmt.Errorf(`line %d: expected one "name: value" setting per line`, top.Line))
	}
	if err := yamlkeys.Check(&file); err != nil {
		return nil, fmt.Errorf(`%w; to keep one value, run "partd config set KEY VALUE" for that key`, err)
	}
	err = file.Decode(&doc)
	if list := new(yaml.TypeError); errors.As(err, &list) {
		err = errors.New(list.Errors[0])
	}
	return doc, err
}

// scalars returns the text of a scalar, or of a list joined by commas.
func scalars(n *yaml.Node) (string, error) {
	var texts []string
	for _, item := range elements(n) {
		if item.Kind != yaml.ScalarNode || item.Tag == "!!null" {
			return "", errors.New("needs a value or a list of values")
		}
		texts = append(texts, item.Value)
	}
	return strings.Join(texts, ","), nil
}

func elements(n *yaml.Node) []*yaml.Node {
	if n.Kind == yaml.SequenceNode {
		return n.Content
	}
	return []*yaml.Node{n}
}

// suspectYAML finds the YAML that parseFile accepts but does not apply, by setting.
func suspectYAML(b []byte, path string) map[string][]suspicion {
	found := map[string][]suspicion{}
	add := func(key, format string, args ...any) {
		found[key] = append(found[key], suspicion{path + ": " + fmt.Sprintf(format, args...), refuseNewNode})
	}
	doc, _ := parseMapping(b) // parseFile reports the error
	tagged := func(n *yaml.Node) bool { return !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary" }
	for _, s := range settings {
		for _, name := range s.names() {
			n, given := doc[name]
			switch {
			case !given || n.Kind == yaml.AliasNode:
			case slices.ContainsFunc(elements(&n), tagged):
				add(s.key, "line %d: %s begins with a YAML tag (!), which is ignored; quote the value or remove the tag", n.Line, name)
			case len(elements(&n)) > 1 && !strings.HasPrefix(s.kind, "list") && name != "sealing_keys":
				add(s.key, "line %d: %s takes one value, not a list", n.Line, name)
			}
		}
	}
	decoder := yaml.NewDecoder(bytes.NewReader(b))
	for first := true; ; first = false {
		var content yaml.Node
		err := decoder.Decode(&content)
		if errors.Is(err, io.EOF) || err != nil && first {
			return found
		}
		if !first && (err != nil || content.Content[0].Tag != "!!null") {
			add(wholeFile, "only the first YAML document is read; remove the --- or ... line between the settings")
			return found
		}
	}
}
