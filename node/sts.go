package node

import (
	"net/http"

	"github.com/partstore/partstore/node/oidc"
	"github.com/partstore/partstore/node/sts"
)

// newSTS returns the service that issues and checks temporary credentials, and its API.
func (n *Node) newSTS() (*sts.Service, http.Handler) {
	service := &sts.Service{Principals: n.iam, Registry: n.registry, Ring: n.ring, Cluster: n.formation.cluster()}
	service.ConsoleRing = n.consoleRing
	service.WebIdentity = oidc.NewVerifier(n.registry, n.iam.Now, n.log)
	return service, sts.NewHandler(sts.Config{
		Service: service, TrustedProxies: n.proxies, Memory: n.memory, Now: n.cfg.Now, Observer: n.observe, Logger: n.log,
	})
}
