package objects

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Condition is a precondition on the object that a write would replace, as in the HTTP headers If-Match and
// If-None-Match.
//
// The state machine evaluates it atomically with the write. If several writes require that a key is absent, only
// one succeeds, whichever nodes received them. A duplicate of a command gets the original result. Below cluster
// version 2, a conditional command is refused with ErrNotYet; it is never applied without its condition.
type Condition struct {
	Kind ConditionKind
	ETag string // used by IfETag and IfOtherETag
}

// ConditionKind selects what a Condition requires. The zero value requires nothing.
type ConditionKind uint8

// The values are part of the log format and must not change.
const (
	IfAbsent    ConditionKind = iota + 1 // no object exists
	IfPresent                            // an object exists
	IfETag                               // an object exists and has the ETag
	IfOtherETag                          // no object exists, or it has another ETag
)

// Judge evaluates the condition against o, which is nil if the key has no object. It returns nil if the condition
// holds. Otherwise it returns ErrObjectNotFound if a required object is missing, and ErrPrecondition in all other
// cases.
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

// codeEnd encodes or decodes the last fields of a command: the object's optional attributes o, such as its tags,
// followed by the condition. If there are no attributes and no condition, the encoding is empty.
func (i *Condition) codeEnd(c *codec.Coder, o *Optional) {
	has := i.Kind != 0
	if o.codeEnd(c, &has); has {
		i.Code(c)
	}
}

// checkCondition evaluates a condition against the current object of a key. It returns a refusal if the condition
// does not hold.
func (m *Machine) checkCondition(i Condition, bucket, key string) (txn.Result, error) {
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
