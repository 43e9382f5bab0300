package operator

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

// An endpoint that is missing from the list would respond that the node has no such route.
func TestEveryEndpointIsListed(t *testing.T) {
	o, declared := new(Operator), 0
	for _, method := range reflect.ValueOf(o).Methods() {
		if _, binds := method.Interface().(func() admin.Binding); binds {
			declared++
		}
	}
	if listed := len(o.endpoints()); listed != declared {
		t.Errorf("%d methods return a binding, but endpoints lists %d", declared, listed)
	}
}
