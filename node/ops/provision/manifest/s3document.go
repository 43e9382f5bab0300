package manifest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/partstore/partstore/internal/strictjson"
)

// element is an XML element of the S3 API. A member is a scalar, an element, or a []any of
// either, which repeats it.
type element = map[string]any

// child returns a function that reads a field into an element. The path separates names with slashes.
func child[T any](e element, path string, read func(value) T) func(value) {
	return func(v value) {
		parent, names := e, strings.Split(path, "/")
		for _, name := range names[:len(names)-1] {
			inner, ok := parent[name].(element)
			if !ok {
				inner = element{}
				parent[name] = inner
			}
			parent = inner
		}
		parent[names[len(names)-1]] = read(v)
	}
}

func repeated[T any](list []T) (all []any) {
	for _, e := range list {
		all = append(all, e)
	}
	return all
}

// s3Rules returns the body of an S3 request, or nil for none. v has the rules, or is {file: PATH}.
func (v value) s3Rules(root, rule string, read func(value) element) (body []byte) {
	if memberIndex(v.node, "file") >= 0 {
		v.read(fields{"file": func(v value) { body = v.s3File(root) }})
	} else if list := rules(read)(v); len(list) > 0 {
		body = v.xml(root, element{rule: repeated(list)})
	}
	return body
}

// s3File reads a file with the XML of the S3 API, or with the JSON of the AWS CLI and mc.
func (v value) s3File(root string) []byte {
	text := []byte(strings.TrimSpace(v.file()))
	if len(text) == 0 || text[0] == '<' {
		return text
	}
	var e element
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	switch {
	case text[0] != '{':
		v.fail("the file must contain a %s in XML or JSON", root)
	case !json.Valid(text) || decoder.Decode(&e) != nil:
		v.fail("invalid JSON: %s", strictjson.Syntax(text))
	case strictjson.RepeatedField(text, maxDepth) != "":
		v.fail("the file repeats the field %.64q", strictjson.RepeatedField(text, maxDepth))
	default:
		return v.xml(root, e)
	}
	return nil
}

// xmlNames has every element that can be repeated, by the name of its list in JSON.
var xmlNames = map[string]string{
	"Rules": "Rule", "Tags": "Tag", "Transitions": "Transition", "NoncurrentVersionTransitions": "NoncurrentVersionTransition",
	"CORSRules": "CORSRule", "AllowedOrigins": "AllowedOrigin", "AllowedMethods": "AllowedMethod", "AllowedHeaders": "AllowedHeader", "ExposeHeaders": "ExposeHeader",
}

var xmlName = regexp.MustCompile(`^[A-Za-z]{1,64}$`)

func (v value) xml(root string, e element) []byte {
	var b bytes.Buffer
	if err := writeXML(&b, root, e); err != nil {
		v.fail("%v", err)
		return nil
	}
	return b.Bytes()
}

// writeXML writes members in sorted order, so that equal settings have equal documents.
func writeXML(b *bytes.Buffer, name string, content any) (err error) {
	switch {
	case !xmlName.MatchString(name):
		return fmt.Errorf("unknown field %.16q", name)
	case b.Len() > MaxFileSize:
		return fmt.Errorf("the rules have more than %d KiB in XML", MaxFileSize>>10)
	}
	switch content := content.(type) {
	case nil:
		return fmt.Errorf("%s has no value; give one, or remove the field", name)
	case []any:
		if !slices.Contains(slices.Collect(maps.Values(xmlNames)), name) {
			return fmt.Errorf("%s is not a field that takes a list", name)
		}
		for _, e := range content {
			if err := writeXML(b, name, e); err != nil {
				return err
			}
		}
		return nil
	case element:
		fmt.Fprintf(b, "<%s>", name)
		for _, inner := range slices.Sorted(maps.Keys(content)) {
			if err := writeXML(b, cmp.Or(xmlNames[inner], inner), content[inner]); err != nil {
				return err
			}
		}
	default:
		text := fmt.Sprint(content)
		if strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) || r == 0xfffe || r == 0xffff }) {
			return fmt.Errorf("%s contains a control character", name)
		}
		fmt.Fprintf(b, "<%s>", name)
		err = xml.EscapeText(b, []byte(text))
	}
	fmt.Fprintf(b, "</%s>", name)
	return err
}
