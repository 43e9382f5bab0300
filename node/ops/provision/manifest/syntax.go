package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
)

// pastedIndent matches indentation that was copied from a web page. YAML reads it as part of the name.
var pastedIndent = regexp.MustCompile(`(?m)^ *\x{a0}`)

// parseYAML returns the only document of a text, with its aliases resolved.
func parseYAML(text string, left *budget) (*yaml.Node, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("the document is larger than %d KiB", MaxSize>>10)
	}
	text, err := textfile.Decode([]byte(text))
	if err != nil {
		return nil, err
	}
	if at := pastedIndent.FindStringIndex(text); at != nil {
		return nil, fmt.Errorf("line %d is indented with a non-breaking space; use plain spaces", strings.Count(text[:at[0]], "\n")+1)
	}
	if json.Valid([]byte(text)) {
		text = jsonOnly.ReplaceAllStringFunc(text, jsonToYAML)
	}
	if countSeparators(text) > maxValues {
		return nil, fmt.Errorf("the document has more than %d values", maxValues)
	}
	var root *yaml.Node
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errors.New("the document is empty")
		case errors.Is(err, io.EOF):
			return root, left.resolve(root, 0)
		case err != nil:
			return nil, textfile.ExplainYAML(text, err)
		case len(doc.Content) == 0 || isNull(doc.Content[0]):
		case root != nil:
			return nil, fmt.Errorf("line %d: a second YAML document starts here; remove the --- line and merge the two", doc.Line)
		default:
			root = doc.Content[0]
		}
	}
}

// countSeparators estimates the values of a text, because the YAML library builds all of them before they can be counted. A
// separator begins at most two values. It counts also in a string or a comment.
func countSeparators(text string) (n int) {
	for i := range len(text) {
		ends := i+1 == len(text) || text[i+1] <= ' ' || text[i+1] >= 0x80 // YAML has line breaks beyond ASCII
		switch text[i] {
		case ',', '[', '{', '?':
			n++
		case ':':
			if ends || i > 0 && strings.IndexByte(`"']} `, text[i-1]) >= 0 {
				n++
			}
		case '-':
			if ends {
				n++
			}
		}
	}
	return n
}

// jsonOnly matches tabs, surrogate pairs and other escapes, some of which the YAML library refuses.
var jsonOnly = regexp.MustCompile(`\t|(?i:\\ud[89ab]..\\ud[c-f]..)|\\.`)

func jsonToYAML(token string) string {
	var decoded string
	switch {
	case token == "\t":
		return " "
	case token == `\/`:
		return "/"
	case len(token) > 2 && json.Unmarshal([]byte(`"`+token+`"`), &decoded) == nil:
		return decoded
	}
	return token
}

// budget is what is left of the limits. An alias counts each time it is used.
type budget struct{ values, bytes int }

var plainTags = []string{"!!map", "!!seq", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", mergeTag}

// resolve replaces the aliases and merge keys below n, and refuses the YAML features that would be ignored.
func (left *budget) resolve(n *yaml.Node, depth int) error {
	left.values--
	left.bytes -= len(n.Value)
	switch {
	case left.values < 0 || left.bytes < 0:
		return fmt.Errorf("line %d: with its aliases expanded, the document has more than %d values or %d KiB", n.Line, maxValues, MaxTotalSize>>10)
	case depth > maxDepth:
		return fmt.Errorf("line %d: values or aliases are nested more than %d levels deep", n.Line, maxDepth)
	case !slices.Contains(plainTags, n.Tag):
		return fmt.Errorf("line %d: YAML tags are not supported; quote a value that begins with an exclamation mark", n.Line)
	}
	for i, child := range n.Content {
		if child.Kind == yaml.AliasNode {
			n.Content[i] = child.Alias
		}
		if err := left.resolve(n.Content[i], depth+1); err != nil {
			return err
		}
	}
	return expandMerge(n)
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }
