package txn

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The functions in this file encode and decode the registry's commands and stored values (rows). Each function
// does both: it decodes from c into its argument if c.Decoding is set, and encodes its argument if not.

// CodePointer encodes or decodes a pointer that may be nil.
func CodePointer[T any](c *codec.Coder, v **T, code func(*T, *codec.Coder)) {
	present := *v != nil
	if c.Bool(&present); !present {
		return
	}
	if c.Decoding {
		*v = new(T)
	}
	code(*v, c)
}

// CodeEnd encodes or decodes an optional value at the end of a row or command. The zero value is encoded as no
// bytes, so rows and commands that were written before the value was added remain valid.
func CodeEnd[T comparable](c *codec.Coder, v *T, code func(*T, *codec.Coder)) {
	var zero T
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && *v == zero {
		return
	}
	if code(v, c); *v == zero {
		c.Fail("an optional value is present and empty")
	}
}

// CodeFlag8 encodes or decodes a flag that needs cluster version 8.
func CodeFlag8(flag *bool, c *codec.Coder) {
	Needs(c, Version8)
	c.Bool(flag)
}

// CodeFlag12 encodes or decodes a flag that needs cluster version 12.
func CodeFlag12(flag *bool, c *codec.Coder) {
	Needs(c, Version12)
	c.Bool(flag)
}

func CodeScheme(c *codec.Coder, s *layout.Scheme) {
	c.Byte(&s.Data)
	c.Byte(&s.Parity)
	if *s == layout.SingleCopy {
		Needs(c, Version7)
	}
}

// CodeTexts encodes or decodes a map of strings, in ascending order of its keys. The map may have up to maxEntries
// entries, whose keys and values total at most maxBytes. An empty map and nil have the same encoding.
func CodeTexts(c *codec.Coder, v *map[string]string, maxEntries, maxBytes int) {
	n := c.Count(len(*v), maxEntries)
	pair := func(name, value *string) {
		c.String(name, maxBytes)
		c.String(value, max(0, maxBytes-len(*name)))
		maxBytes -= len(*name) + len(*value)
	}
	if !c.Decoding {
		names := make([]string, 0, 8) // on the stack
		for name := range *v {
			names = append(names, name)
		}
		slices.Sort(names)
		for _, name := range names {
			value := (*v)[name]
			pair(&name, &value)
		}
		return
	}
	last := ""
	for i := 0; i < n && c.Err == nil; i++ {
		var name, value string
		pair(&name, &value)
		if i > 0 && name <= last {
			c.Fail("name %q out of order", name)
		}
		if *v == nil {
			*v = map[string]string{}
		}
		(*v)[name], last = value, name
	}
}
