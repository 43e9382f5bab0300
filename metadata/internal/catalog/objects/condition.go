package objects

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Condition is what must hold of the object under a key for a command to put another in
// its place. The state machine judges it, in the instant in which the command has its
// effect: of several that want nothing to be there one wins, whatever nodes they came by.
// A command that is repeated gets its first answer. Before Version2 such a command is
// refused with ErrNotYet, never carried out without its condition.
type Condition struct {
	Kind ConditionKind
	ETag string // of IfETag and IfOtherETag
}

// ConditionKind says how a Condition is meant. The zero value asks for nothing.
type ConditionKind uint8

// Kinds are part of the log format and must not change.
const (
	IfAbsent    ConditionKind = iota + 1 // there is no object
	IfPresent                            // there is one
	IfETag                               // there is one with the ETag
	IfOtherETag                          // there is none with the ETag
)

// Judge returns nil if the condition holds, else ErrPrecondition, or ErrObjectNotFound where
// an object is missing. o is what is there, nil for nothing.
func (i Condition) Judge(o *Object) error {
	switch {
	case i.Kind == 0:
	case o == nil && (i.Kind == IfPresent || i.Kind == IfETag):
		return txn.ErrObjectNotFound
	case o == nil:
	case i.Kind == IfAbsent, i.Kind == IfETag && o.ETag != i.ETag, i.Kind == IfOtherETag && o.ETag == i.ETag:
		return txn.ErrPrecondition
	}
	return nil
}

func (i *Condition) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version2)
	c.Byte((*uint8)(&i.Kind))
	switch i.Kind {
	case IfAbsent, IfPresent:
	case IfETag, IfOtherETag:
		c.String(&i.ETag, txn.MaxNameSize)
	default:
		c.Fail("condition of kind %d", i.Kind)
	}
}

// codeEnd codes a condition at the end of a command, and optional fields before it. Where
// there is neither there is no byte.
func (i *Condition) codeEnd(c *codec.Coder, o *Optional) {
	has := i.Kind != 0
	if o.codeEnd(c, &has); has {
		i.Code(c)
	}
}

// judge decides a condition on what is under a key. The result is a refusal if it does
// not hold.
func (m *Machine) judge(i Condition, bucket, key string) (txn.Result, error) {
	if i.Kind == 0 {
		return txn.Result{}, nil
	}
	o := &Object{}
	if found, err := m.Get(ObjectKey(bucket, key), o.Code); err != nil {
		return txn.Result{}, err
	} else if !found {
		o = nil
	}
	if refusal := i.Judge(o); refusal != nil {
		return txn.Refuse(refusal), nil
	}
	return txn.Result{}, nil
}
