package bucketsettings

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
)

// digest identifies a document or its stored form. It ignores the layout, and the order of tags and
// of a policy's lists, which MinIO changes from one response to the next. Migrations store digests.
func digest(document []byte) string {
	start := max(bytes.IndexAny(document, "{<"), 0)
	format, body := string(document[:start]), document[start:]
	var value any
	if json.Unmarshal(body, &value) == nil {
		return hash(format, digestJSON(value))
	}
	var root element
	if xml.Unmarshal(body, &root) == nil {
		return hash(format, root.digest())
	}
	return hash(string(document))
}

func hash(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:16])
}

func digestJSON(value any) string {
	var parts []string
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			parts = append(parts, digestJSON(item))
		}
	case map[string]any:
		if v["Principal"] == "*" {
			v["Principal"] = map[string]any{"AWS": "*"}
		}
		for name, item := range v {
			if name != "Sid" {
				parts = append(parts, hash(name, digestJSON(item)))
			}
		}
	default:
		return hash(fmt.Sprint(v))
	}
	if len(parts) == 1 { // a list of one means the same as its item
		return parts[0]
	}
	slices.Sort(parts)
	return hash(parts...)
}

type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

func (e element) digest() string {
	if len(e.Children) == 0 {
		return hash(e.XMLName.Local, e.Text)
	}
	var parts []string
	for _, child := range e.Children {
		parts = append(parts, child.digest())
	}
	if e.XMLName.Local != "CORSConfiguration" { // its first matching rule applies
		slices.Sort(parts)
	}
	return hash(e.XMLName.Local, "", strings.Join(parts, ""))
}
