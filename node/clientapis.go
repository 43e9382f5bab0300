package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/console"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/api/qingstor"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/oidc"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/minio/minioadmin"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// serveClients creates the S3, QingStor, website and console handlers, and installs them on the client ports.
// Until then, those ports respond with status 503. All handlers use the same object service, so they see the same
// buckets and objects.
//
// A change of the settings installs new handlers, and running requests finish with the old ones.
func (c *core) serveClients() {
	c.bucketLog.Attach(c.registry, c.objects)
	fetcher := fetch.New(fetch.Config{Hosts: c.cfg.FetchHosts, Public: c.cfg.FetchPublic, Lifetime: c.servers.Lifetime()})
	sessions, stsAPI := c.newSTS()
	kept := &keptHandlers{verifier: oidc.NewVerifier(c.registry, c.iam.Now, c.log)}
	c.settings.Follow(func(v *clustersettings.Values) {
		if err := errors.Join(c.cfg.conflicts(v)...); err != nil {
			c.log.Warn("a setting does not suit this node; see partctl config list", "err", err)
		}
		fetcher.SetQueueTimeout(v.QueueTimeout)
		c.servers.ServeClients(c.newClientAPIs(v, kept, fetcher, sessions, s3.WithCORS(v.CORSOrigins, stsAPI)))
	})
}

// keptHandlers holds the latest handlers whose limits and caches must outlast a change of the settings.
type keptHandlers struct {
	qingStor, minioAdmin, console http.Handler
	verifier                      *oidc.Verifier // of the console
}

func (c *core) newClientAPIs(
	v *clustersettings.Values, kept *keptHandlers, fetcher *fetch.Fetcher, sessions *sts.Service, stsAPI http.Handler,
) servers.ClientAPIs {
	objects := c.objects
	replication := &replicate.Settings{Registry: c.registry, Targets: c.targets}
	kept.qingStor = qingstor.Successor(kept.qingStor, qingstor.Config{
		Notifications: c.notifications, Fetcher: fetcher, TrustedProxies: c.proxies,
		Registry: c.forClients(), Objects: objects, Memory: c.memory, Keys: c.iam,
		Replication:   replication,
		CustomDomains: v.CustomDomains, OwnNames: c.ownNames,
		BaseDomains: v.BaseDomains, Zone: v.QingStorZone, Region: v.S3Region, Now: c.cfg.Now,
		ClockUsable: c.clock.Verify, Logger: c.log, Observer: c.observe,
	})
	s3Config := s3.Config{
		Notifications:  c.notifications,
		TrustedProxies: c.proxies, Registry: c.forClients(), Objects: objects, Memory: c.memory, Keys: c.iam, Sessions: sessions,
		Replication: replication, ReplicationProgress: c.replicationProgress(),
		BaseDomains: v.BaseDomains, CORSOrigins: v.CORSOrigins, RefuseSignatureV2: v.S3SignatureV2 == "off", Now: c.cfg.Now,
		ACLHeaders: s3.ACLHeaders(v.S3ACLHeaders), MaxPutSize: int64(v.S3MaxPutSize),
		Fetcher:     fetcher,
		Region:      v.S3Region,
		ClockUsable: c.clock.Verify, Logger: c.log, Observer: c.observe,
	}
	s3API := s3.NewHandler(s3Config)
	apis := servers.ClientAPIs{
		QingStor: kept.qingStor,
		S3:       source.RefuseLoops(c.dir.Cluster().String(), c.withMinIOAdmin(v, kept, sessions, sts.Route(stsAPI, s3API))),
		Website:  s3.NewWebsiteHandler(s3Config, c.cfg.WithClusterValues(v).websiteHosts()),
		Console:  c.newConsole(v, kept, sessions, s3API),
	}
	if c.iam.ImplicitRootKey {
		for _, api := range []*http.Handler{&apis.QingStor, &apis.S3, &apis.Website, &apis.Console} {
			*api = front.MarkRemote(*api)
		}
	}
	return apis
}

// newSTS returns the Security Token Service, which issues and verifies temporary credentials, and its HTTP
// handler.
func (c *core) newSTS() (*sts.Service, http.Handler) {
	service := &sts.Service{Principals: c.iam, Registry: c.registry, Ring: c.ring, Cluster: c.dir.Cluster()}
	service.ConsoleRing = c.consoleRing
	service.WebIdentity = oidc.NewVerifier(c.registry, c.iam.Now, c.log)
	return service, sts.NewHandler(sts.Config{
		Service: service, TrustedProxies: c.proxies, Memory: c.memory, Now: c.cfg.Now, Observer: c.observe, Logger: c.log,
	})
}

// withMinIOAdmin adds MinIO's admin API to the handler of the S3 port, if it is turned on. It takes precedence over
// a bucket named "minio". Otherwise, whoever created that bucket would turn admin requests into uploads that succeed.
func (c *core) withMinIOAdmin(v *clustersettings.Values, kept *keptHandlers, sessions *sts.Service, next http.Handler) http.Handler {
	if !v.MinIOAdminAPI {
		return next
	}
	paths := c.minioPaths.Load()
	api := minioadmin.Successor(kept.minioAdmin, minioadmin.Config{
		IAM: c.iam, Sessions: sessions, Registry: c.registry, SetQuota: c.manager.SetQuota, Look: c.status.Overview, Record: c.events.RecordChange,
		Region: v.S3Region, Started: c.started, TrustedProxies: c.proxies, Memory: c.memory, Now: c.cfg.Now, Observer: c.observe, Logger: c.log,
	})
	kept.minioAdmin = api
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if paths.IsAdmin(r) {
			api.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

// newConsole returns the handler of the web console. The console makes its S3 requests by calling the handler
// s3API within this process, not over the network.
func (c *core) newConsole(v *clustersettings.Values, kept *keptHandlers, sessions *sts.Service, s3API http.Handler) http.Handler {
	cfg := console.Config{
		Sessions: sessions, IAM: c.iam, OIDC: kept.verifier,
		Admin: c.adminAPI, Memory: c.memory, Objects: c.objects, Usage: c.forClients(), WebsiteURL: c.websiteURL,
		History: c.registry, Targets: c.registry.Targets, Deliveries: c.manager.Deliveries,
		TableMemory: c.registry.TableMemory,
		S3:          http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.servers.ServeAsLoad(s3API, w, r) }),
		TLS:         c.servers.Certificate() != nil, BaseDomains: v.BaseDomains, TrustedProxies: c.proxies,
		Region: v.S3Region, Node: c.cfg.Name, Version: version.String(), Logger: c.log,
	}
	cfg.URL, cfg.S3URL, _ = c.cfg.publicURLs() // Config.Validate has already checked the URLs
	cfg.S3Port = c.servers.Ports().S3
	kept.console = console.Successor(kept.console, cfg)
	return kept.console
}

// observe records a completed client request in the metrics, in the node's access log, and in the bucket's own
// access log if bucket logging is enabled. If the request changed a bucket setting, observe also records an audit
// event.
func (n *Node) observe(a *api.Access) {
	a.Node = n.cfg.Name
	n.instruments.Request(a)
	n.accessLog.Add(a)
	n.bucketLog.Add((*traffic.Request)(a))
	if a.Sets && a.Code == "" {
		n.events.AuditSetting((*traffic.Request)(a))
	}
}

// newMinIOPaths returns the handler for MinIO-compatible health checks, such as /minio/health/live. The handler is
// also called while the node is starting, when n.core is still nil. Its LacksBucket callback therefore checks
// ServesClients before it uses n.core: once ServesClients is true, n.core is set.
func (n *Node) newMinIOPaths(v *clustersettings.Values, startingUntil time.Time) *s3.MinIOPaths {
	return &s3.MinIOPaths{
		Domains: front.NewDomains(slices.Concat(v.BaseDomains, v.CustomDomains, []string{"localhost"})),
		Ready:   n.Ready,
		Cluster: n.clusterServes,
		LacksBucket: func(ctx context.Context, name string) bool {
			if !n.servers.ServesClients() {
				return false
			}
			if n.catchUpSettings(ctx) != nil || n.settings.Get().MinIOAdminAPI { // a node that has just started may have missed a change
				return false
			}
			_, err := n.core.Load().registry.BucketPermissions(ctx, name)
			return errors.Is(err, metadata.ErrBucketNotFound)
		},
		StartingUntil: startingUntil,
		AdminAPI:      v.MinIOAdminAPI,
	}
}

// websiteURL returns the URL at which a bucket is served if it is published as a website. It returns "" if the
// website listener is off.
func (n *Node) websiteURL(bucket string) string {
	if n.servers.Ports().Website == 0 {
		return ""
	}
	v := n.settings.Get()
	origin, _ := n.cfg.websiteOrigin(v.WebsiteDomains) // a URL outside these domains would lead to no site
	if origin == "" {
		scheme, defaultPort, domain := "http", ":80", "localhost"
		if n.servers.Certificate() != nil {
			scheme, defaultPort = "https", ":443"
		}
		if domains := front.NewDomains(v.WebsiteDomains); len(domains) > 0 {
			domain = domains[0]
		}
		origin = strings.TrimSuffix(fmt.Sprintf("%s://%s:%d", scheme, domain, n.servers.Ports().Website), defaultPort)
	}
	return strings.Replace(origin, "://", "://"+bucket+".", 1) + "/"
}

// ownNames returns the host names and addresses of the cluster's nodes, as far as this node knows them. The list
// includes offline nodes, and some entries have a port. The QingStor API lets users bind a custom domain to a
// bucket, and uses this list to refuse a domain that is the name of a node.
func (n *Node) ownNames() []string {
	c := n.cfg
	names := append([]string{c.Name, c.Advertise, c.ClientListen, c.PeerListen, c.GossipListen, c.AdminListen}, c.Seeds...)
	for _, address := range []string{c.ConsoleURL, c.S3URL} {
		if u, err := url.Parse(address); err == nil {
			names = append(names, u.Host)
		}
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	for _, p := range n.dir.KnownPeers() {
		names = append(names, p.Name, p.Addr)
	}
	return names
}
