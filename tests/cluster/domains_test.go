package cluster

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// Nobody binds the name of any node, the operator sees what is bound, and a name
// that he takes away leads to the bucket on no node any more.
func TestDomainsOfUsersAndNodes(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, layout.Scheme{Data: 1, Parity: 2}, func(cfg *node.Config) {
		cfg.AdminToken = "sesame"
		cfg.CustomDomains = []string{"example.com"}
		cfg.Name += ".example.com"
	})
	ctx := t.Context()
	operator := c.Admin(2)
	c.Must(c.Client(1).CreateBucket(ctx, "pictures"), "create bucket")
	bind := func(through int, name string) int {
		body := `{"domain":"` + name + `"}`
		resp, err := c.Client(through).Do(ctx, qsclient.Request{
			Method: http.MethodPut, Bucket: "pictures", Query: url.Values{"cname": {""}}, Body: strings.NewReader(body), Size: int64(len(body)),
		})
		c.Must(err, "bind "+name)
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	for i := 1; i <= c.Nodes; i++ {
		for other := 1; other <= c.Nodes; other++ {
			if name := fmt.Sprintf("node%d.example.com", other); bind(i, name) != http.StatusBadRequest {
				t.Errorf("node %d binds %s", i, name)
			}
		}
	}
	if got := bind(1, "img.example.com"); got != http.StatusOK {
		t.Fatalf("bind a free name: %d", got)
	}
	l, err := operator.Domains(ctx)
	c.Must(err, "domain list")
	if len(l.Domains) != 1 || l.Domains[0].Name != "img.example.com" || l.Domains[0].Bucket != "pictures" {
		t.Errorf("domains %+v", l)
	}
	if err := operator.UnbindDomain(ctx, "other.example.com"); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("unbind a free name: %v", err)
	}
	c.Must(operator.UnbindDomain(ctx, "IMG.example.com."), "domain unbind")
	if l, err = operator.Domains(ctx); err != nil || len(l.Domains) != 0 {
		t.Errorf("domains %+v, %v after the last was unbound", l, err)
	}
}
