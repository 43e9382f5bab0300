package s3

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"reflect"
	"strings"

	"github.com/partstore/partstore/node/object"
)

// parseStrictXML is parseXML, but refuses everything that v has no place for. encoding/xml
// drops it silently, and a rule without its filter applies to the whole bucket.
func parseStrictXML(text []byte, elements int, v any) error {
	if err := checkXMLBounds(text, elements); err != nil {
		return err
	}
	root := &xmlSchema{}
	root.describe(reflect.TypeOf(v))
	if err := root.checkDocument(text); err != nil {
		return err
	}
	return unmarshalXML(text, v)
}

// xmlSchema says what an element may contain.
type xmlSchema struct {
	children map[string]*xmlSchema // by local name
	hasText  bool
	repeats  bool
}

// child returns the schema at a path such as "TagSet>Tag", and creates it if necessary.
func (s *xmlSchema) child(path string) *xmlSchema {
	for name := range strings.SplitSeq(path, ">") {
		if s.children == nil {
			s.children = map[string]*xmlSchema{}
		}
		if s.children[name] == nil {
			s.children[name] = &xmlSchema{}
		}
		s = s.children[name]
	}
	return s
}

// describe allows what encoding/xml reads into a type, except for fields tagged
// `request:"-"`, which only the server writes.
func (s *xmlSchema) describe(t reflect.Type) {
	switch t.Kind() {
	case reflect.Slice:
		s.repeats = true
		s.describe(t.Elem())
	case reflect.Pointer:
		s.describe(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			f := t.Field(i)
			path, options, _ := strings.Cut(f.Tag.Get("xml"), ",")
			switch {
			case f.Name == "XMLName" || strings.HasPrefix(options, "attr") || f.Tag.Get("request") == "-":
			case f.Anonymous:
				s.describe(f.Type)
			default:
				s.child(cmp.Or(path, f.Name)).describe(f.Type)
			}
		}
	default:
		s.hasText = true
	}
}

// checkDocument checks that a document has one root element, whose content fits the schema.
func (s *xmlSchema) checkDocument(text []byte) error {
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff"))))
	for found := false; ; {
		token, err := d.Token()
		if err == io.EOF && found {
			return nil
		}
		if err != nil {
			return errMalformedXML
		}
		switch t := token.(type) {
		case xml.StartElement:
			if found {
				return object.Refuse(errMalformedXML, "The document has more than one root element")
			}
			found = true
			if err := s.checkElement(d, t); err != nil {
				return err
			}
		case xml.CharData:
			if len(bytes.TrimSpace(t)) > 0 {
				return object.Refuse(errMalformedXML, "The document has text outside its root element")
			}
		}
	}
}

// checkElement reads an element up to its end tag.
func (s *xmlSchema) checkElement(d *xml.Decoder, start xml.StartElement) error {
	name := start.Name.Local
	for _, a := range start.Attr {
		if a.Name.Space == "" && a.Name.Local != "xmlns" { // xmlns:xsi, xsi:type and the like carry no setting
			return object.Refuse(errMalformedXML, "Unsupported attribute %.64q in element %.64q", a.Name.Local, name)
		}
	}
	seen := map[*xmlSchema]bool{}
	for {
		token, err := d.Token()
		if err != nil {
			return errMalformedXML
		}
		switch t := token.(type) {
		case xml.EndElement:
			return nil
		case xml.CharData:
			if !s.hasText && len(bytes.TrimSpace(t)) > 0 {
				return object.Refuse(errMalformedXML, "Element %.64q must not contain text", name)
			}
		case xml.StartElement:
			child := s.children[t.Name.Local]
			switch {
			case child == nil:
				return object.Refuse(errMalformedXML, "Unsupported element %.64q in element %.64q", t.Name.Local, name)
			case seen[child] && !child.repeats:
				return object.Refuse(errMalformedXML, "Element %.64q appears more than once in element %.64q", t.Name.Local, name)
			}
			seen[child] = true
			if err := child.checkElement(d, t); err != nil {
				return err
			}
		}
	}
}
