package node

import "testing"

func TestAPodWithoutAServiceAccountKnowsItsNamespace(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
	t.Setenv("POD_NAMESPACE", "storage")
	if in := (Config{InContainer: true}).installation(); in.Namespace != "storage" {
		t.Errorf("got %+v", in)
	}
}
