package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
	"maps"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/website"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// WebsiteHosts says under which host names sites are served.
type WebsiteHosts struct {
	Domains front.Domains // BUCKET.DOMAIN is the site of a bucket
	Console string        // the console's host, which never serves a site; optional
}

// NewWebsiteHandler serves the buckets that have a website configuration. Each object that it
// reads is authorized as an anonymous GetObject or HeadObject without parameters.
func NewWebsiteHandler(cfg Config, hosts WebsiteHosts) http.Handler {
	h := newHandler(cfg)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context())
		maps.DeleteFunc(r.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "X-Amz-") })
		v := &visit{call: h.newCall(w, r), hosts: hosts}
		introduce(w.Header(), v.id)
		v.exchange().Serve(v)
	})
}

// visit is a request to a website. Its call never has a caller or a query.
type visit struct {
	*call
	hosts   WebsiteHosts
	site    website.Config
	request website.Request
}

var websiteOperations = map[string]string{
	http.MethodGet: "WebsiteGet", http.MethodHead: "WebsiteHead", http.MethodOptions: "WebsiteOptions",
}

// Op implements api.Call.
func (v *visit) Op() string { return cmp.Or(websiteOperations[v.r.Method], "unknown") }

// Run implements api.Call.
func (v *visit) Run(ctx context.Context) error {
	err := v.Objects.Doubt(api.InOrder(ctx, v.parseVisit, v.findSite))
	if errors.Is(err, metadata.ErrBucketNotFound) { // visitors do not learn which buckets exist
		return object.Refuse(unset["website"], "No website is configured for this host name.")
	}
	if err != nil {
		return err
	}
	if err := v.allowOrigin(ctx, nil); err != nil {
		return err
	}
	if v.preflight() {
		return v.answerOptions(ctx)
	}
	defer v.body.Release()
	return v.servePage(v.share(ctx))
}

func (v *visit) parseVisit(ctx context.Context) error {
	if websiteOperations[v.r.Method] == "" {
		v.w.Header().Set("Allow", "GET, HEAD, OPTIONS")
		return errMethodNotAllowed
	}
	bucket, err := v.siteBucket(ctx)
	if err != nil {
		return err
	}
	if !iam.IsBucketName(bucket) {
		return metadata.ErrBucketNotFound
	}
	path, rawQuery := front.SplitTarget(v.r.RequestURI)
	if v.addr, err = locate(bucket, path); err != nil {
		return err
	}
	origin := website.Origin{Protocol: v.TrustedProxies.Scheme(v.r), HostName: v.r.Host}
	v.request = website.Request{Origin: origin, Key: v.addr.key, Query: rawQuery}
	v.route, err = dispatch(v.r.Method, objectLevel, nil, nil)
	return err
}

// siteBucket gives each host one meaning, so that creating a bucket cannot take over a site.
func (v *visit) siteBucket(ctx context.Context) (string, error) {
	host := front.NormalHost(v.r.Host)
	if host == front.NormalHost(v.hosts.Console) && host != "" {
		return "", object.Refuse(object.ErrDenied, "This is the host name in console_url. Give the website another host name.")
	}
	if bucket, _ := v.hosts.Domains.For(host).Split(host); bucket != "" {
		return bucket, nil
	}
	bound, err := v.Objects.BoundBucket(ctx, host, nil)
	return cmp.Or(bound, host), err
}

func (v *visit) findSite(ctx context.Context) (err error) {
	if v.bucket, err = v.Objects.BucketPermissions(ctx, v.addr.bucket); err != nil {
		return err
	}
	if v.bucket.Owner != metadata.RootUser && v.Objects.Hosts().Reserved(front.NormalHost(v.r.Host)) {
		return metadata.ErrBucketNotFound
	}
	document := v.bucket.Website
	if len(document) == 0 { // the cached bucket may be too old for a 404 (rule 7)
		if document, err = v.Registry.Setting(ctx, v.bucket.Name, metadata.SettingWebsite); err != nil {
			return err
		}
	}
	if len(document) == 0 {
		return metadata.ErrBucketNotFound
	}
	v.site, err = ReadWebsite(document)
	return err
}

// Describe implements api.Call. It logs the requested key, not the one that was served.
func (v *visit) Describe(a *api.Access) {
	v.call.Describe(a)
	a.Key = v.request.Key
	a.Code = cmp.Or(a.Code, v.w.Header().Get("X-Amz-Error-Code")) // of a response with the error document
}

// Refuse implements api.Call.
func (v *visit) Refuse(err error) api.Refusal {
	row := rowOf(err)
	return api.Refusal{Status: row.status, Code: string(row.code), Answer: func() {
		message, _ := wordsOf(err, row)
		v.w.Header().Set("X-Amz-Error-Code", string(row.code))
		page := fmt.Appendf(nil, errorPage, row.status, http.StatusText(row.status), string(row.code), html.EscapeString(message), v.id)
		_ = api.Document(v.w, row.status, "text/html; charset=utf-8", page)
	}}
}

const errorPage = `<!DOCTYPE html>
<html lang="en">
<head><meta name="viewport" content="width=device-width"><title>%[1]d %[2]s</title></head>
<body>
<h1>%[1]d %[2]s</h1>
<ul>
<li>Code: %[3]s</li>
<li>Message: %[4]s</li>
<li>RequestId: %[5]s</li>
</ul>
</body>
</html>
`
