package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestBucketWebsite(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{})}
	var root, anonymous admin.NewKey
	root.ID, root.Secret = "test-key", "test-secret"
	n.must("bucket create blog")
	n.wantS3(200, root, "PUT /blog/index.html", "hello")
	n.want(2, "cannot be combined", "bucket website blog --off --spa")
	n.want(1, "without a slash", "bucket website blog --index a/b")
	n.want(1, "leading slash", "bucket website blog --error /404.html")
	n.wantS3(200, root, "PUT /blog?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>")
	n.want(1, "Block Public Access", "bucket website blog")
	n.wantS3(204, root, "DELETE /blog?publicAccessBlock", "")
	n.want(0, "not published", "bucket website blog --show")
	n.wantS3(403, anonymous, "GET /blog/index.html", "")

	n.want(0, "Anyone can download all objects", "bucket website blog")
	n.wantS3(200, anonymous, "GET /blog/index.html", "")
	n.wantS3(403, anonymous, "GET /blog", "")
	n.want(0, "listener of this node is off", "bucket website blog --show")
	n.wantS3(200, root, "PUT /blog?website", `<WebsiteConfiguration><IndexDocument><Suffix>a.html</Suffix></IndexDocument>
		<RoutingRules><RoutingRule><Redirect><HostName>example.com</HostName></Redirect></RoutingRule></RoutingRules></WebsiteConfiguration>`)
	n.want(0, "a.html error document 404.html single-page application yes routing rules 1", "bucket website blog --spa --error 404.html")
	n.want(0, "b.html error document 404.html single-page application yes routing rules 1", "bucket website blog --index b.html")
	n.want(0, "b.html error document none single-page application no routing rules 1", "bucket website blog --spa=false --error=")

	n.want(0, "not published", "bucket website blog --off")
	n.wantS3(403, anonymous, "GET /blog/index.html", "")
	n.must("bucket create files --download")
	n.must("bucket website files")
	n.want(0, "still gives anonymous clients access", "bucket website files --off")
}

func TestBucketWebsiteBehindAProxy(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) {
		c.WebsiteListen, c.WebsiteURL = "127.0.0.1:0", "https://Sites.test:443/"
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "must be one of website_domains") {
			t.Errorf("website_url without its domain: %v", err)
		}
		c.WebsiteDomains = []string{"other.test", "sites.test"}
	})}
	n.must("bucket create blog")
	n.want(0, "https://blog.sites.test/", "bucket website blog")
}
