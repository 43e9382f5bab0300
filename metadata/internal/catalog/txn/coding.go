package txn

import (
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CodePointer codes a value that may be absent.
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

// CodeEnd codes a value at the end of a row or command. The zero value takes no byte.
func CodeEnd[T comparable](c *codec.Coder, v *T, code func(*T, *codec.Coder)) {
	var zero T
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && *v == zero {
		return
	}
	if code(v, c); *v == zero {
		c.Fail("an optional value is present and empty")
	}
}

// CodeFlag8 codes a flag that came with Version8.
func CodeFlag8(flag *bool, c *codec.Coder) {
	Needs(c, Version8)
	c.Bool(flag)
}

func CodeScheme(c *codec.Coder, s *layout.Scheme) {
	c.Byte(&s.Data)
	c.Byte(&s.Parity)
	if *s == layout.SingleCopy {
		Needs(c, Version7)
	}
}

// CodeTexts codes a map of at most so many entries, and room for their bytes, in
// ascending order of names. Empty and nil are the same.
func CodeTexts(c *codec.Coder, v *map[string]string, most, room int) {
	n := c.Count(len(*v), most)
	pair := func(name, value *string) {
		c.String(name, room)
		c.String(value, max(0, room-len(*name)))
		room -= len(*name) + len(*value)
	}
	if !c.Decoding {
		for _, name := range slices.Sorted(maps.Keys(*v)) {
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
