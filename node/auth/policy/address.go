package policy

import "slices"

// DoubtsAddress reports whether a statement for this caller and action tests the source address of
// a request whose address is unknown; see Subject.Forwarded.
func (r *Ruling) DoubtsAddress() bool { return r.testsAddress }

// testsAddress reports whether the condition of a statement tests the source address.
func (s *Statement) testsAddress() bool {
	switch c := s.Condition.(type) {
	case condition:
		return slices.ContainsFunc(c, func(t test) bool { return t.key == keySourceIP })
	case Origin:
		return c.Networks != nil || c.NotNetworks != nil
	}
	return false
}
