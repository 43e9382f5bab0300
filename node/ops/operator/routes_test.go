package operator

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

// Every method that returns an admin.Binding must be listed in endpoints. Otherwise the node does not serve its
// route.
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
