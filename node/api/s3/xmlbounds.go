package s3

import (
	"bytes"

	"github.com/partstore/partstore/node/object"
)

// Limits of every XML request body. encoding/xml has none, and turns five bytes of
// attribute into more than a hundred bytes of memory.
const (
	maxXMLDepth      = 32
	maxXMLAttributes = 16      // of one element
	maxXMLTag        = 2 << 10 // bytes from < to >
)

// The memory that parsing needs for each tag, and the most tags that any body may have.
const (
	xmlTagCost = 64
	maxXMLTags = 128 << 10
)

// xmlCost estimates the memory that parsing a body needs in addition to its text.
func xmlCost(text []byte) int64 {
	return xmlTagCost * int64(min(bytes.Count(text, []byte("<")), maxXMLTags))
}

// checkXMLBounds refuses a document that would be expensive to parse. It allocates nothing,
// and leaves most syntax errors to the parser.
func checkXMLBounds(text []byte, elements int) error {
	if bytes.Count(text, []byte("<")) > 2*elements+2 {
		return object.Refuse(errMalformedXML, "The document has too many elements")
	}
	depth, attributes := 0, 0
	for {
		_, rest, found := bytes.Cut(text, []byte("<"))
		switch {
		case !found:
			return nil
		case bytes.HasPrefix(rest, []byte("!--")):
			_, text, _ = bytes.Cut(rest[len("!--"):], []byte("-->"))
		case bytes.HasPrefix(rest, []byte("![CDATA[")):
			_, text, _ = bytes.Cut(rest, []byte("]]>"))
		case bytes.HasPrefix(rest, []byte("?")):
			_, text, _ = bytes.Cut(rest, []byte("?>"))
		case bytes.HasPrefix(rest, []byte("!")):
			return object.Refuse(errMalformedXML, "Document type declarations are not allowed")
		default:
			end, n := scanTag(rest[:min(len(rest), maxXMLTag)])
			if attributes += n; n > maxXMLAttributes || attributes > elements {
				return object.Refuse(errMalformedXML, "The document has too many attributes")
			}
			switch {
			case end < 1:
				return object.Refuse(errMalformedXML, "A tag is empty, incomplete or longer than %d bytes", maxXMLTag)
			case rest[0] == '/':
				depth--
			case rest[end-1] != '/':
				depth++
			}
			if depth > maxXMLDepth {
				return object.Refuse(errMalformedXML, "Elements are nested more than %d deep", maxXMLDepth)
			}
			text = rest[end:]
		}
	}
}

// scanTag returns the index of the > that ends a tag, or -1, and the number of its attributes.
func scanTag(tag []byte) (end, attributes int) {
	var quote byte
	for i, b := range tag {
		switch {
		case quote != 0:
			if b == quote {
				quote = 0
			}
		case b == '"' || b == '\'':
			quote = b
		case b == '=':
			attributes++
		case b == '>':
			return i, attributes
		}
	}
	return -1, attributes
}
