package admin

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// untouchable returns an API with every service. Calling any of them panics.
func untouchable() http.Handler {
	review := func(context.Context, ReviewRequest) (ReviewPage, error) { panic("called") }
	return NewHandler(Config{
		Service: struct{ Service }{}, Holds: struct{ HoldService }{}, Index: struct{ IndexService }{}, Buckets: struct{ BucketEditor }{},
		Versioning: struct{ VersioningService }{}, Replicas: struct{ ReplicaService }{}, Restores: struct{ BucketRestorer }{},
		Migrations: struct{ MigrationService }{}, Provisioner: struct{ Provisioner }{}, Identities: struct{ IdentityService }{},
		WebIdentities: struct{ WebIdentityService }{}, Targets: struct{ TargetService }{}, Feeds: struct{ FeedService }{},
		Quotas: struct{ QuotaService }{}, Replication: Replication{PreviewResume: review, Prune: review, CopyBack: review},
	})
}

func TestRequestsThatWouldBePartlyIgnoredAreRefused(t *testing.T) {
	api := untouchable()
	for _, tc := range []struct{ request, body, problem string }{
		{"DELETE /v1/bucket?id=b&dry_run=true", "", `does not take \"dry_run\"`},
		{"DELETE /v1/bucket?id=b&dry_run", "", `does not take \"dry_run\"`},
		{"DELETE /v1/bucket?id=b&ID=c", "", `does not take \"ID\"`},
		{"DELETE /v1/bucket?id=b&id=b", "", "id is given more than once"},
		{"DELETE /v1/bucket?id=b&dry_run=%zz", "", "malformed"},
		{"DELETE /v1/bucket?id=b&a=1;dry_run=true", "", "malformed"},
		{"DELETE /v1/bucket?id=b", "dry_run=true", "takes no body"},
		{"DELETE /v1/bucket?id=", "", "id is required"},
		{"POST /v1/keys?user=usr-root&read_only=true", "", "/v1/keys/create"},
		{"POST /v1/keys?user=usr-root", `{"read_only": true}`, "takes no body"},
		{"POST /v1/feed/acknowledge?bukcet=b", "", "its query parameters are: bucket"},
		{"POST /v1/feed/prune", `{"bucket":"b","target":"t","dry_run":true,"dry_run":false}`, "more than once"},
		{"POST /v1/gc/run?dry_run=true", "", "it has no query parameters"},
		{"POST /v1/leader?node=", "", "node is invalid"},
		{"POST /v1/repair?verb=pause&chunks=1", "", "take neither"},
		{"POST /v1/repair?verb=throttle", "", "take bytes_per_second"},
		{"POST /v1/repair?verb=throttle&bytes_per_second=1&chunks=1", "", "at-once takes chunks"},
		{"POST /v1/quota?bucket=b&bytes=", "", "bytes must be a whole number"},
		{"POST /v1/scheme?to=0%2B0&dry_run=false&force=true", "", "invalid"},
		{"GET /v1/trace?watch=w&bucket=a&bucket=b", "", "more than once"},
		{"GET /v1/nodes?all=maybe", "", "true or false"},
		{"GET /v1/nodes?_=1&all=%zz", "", "malformed"},
	} {
		method, target, _ := strings.Cut(tc.request, " ")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(tc.body)))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), tc.problem) {
			t.Errorf("%s %s: status %d, %s; want 400 and %q", tc.request, tc.body, w.Code, w.Body, tc.problem)
		}
	}
}

// validQuery has a value for each parameter of a route.
func validQuery(r *route) url.Values {
	samples := map[reflect.Type]string{
		reflect.TypeFor[bool]():             "true",
		reflect.TypeFor[time.Duration]():    "1h0m0s",
		reflect.TypeFor[time.Time]():        "2030-01-31T12:00:00.5+01:00",
		reflect.TypeFor[layout.Scheme]():    "4+2",
		reflect.TypeFor[layout.NodeID]():    layout.NewNodeID().String(),
		reflect.TypeFor[layout.StoreID]():   layout.NewStoreID().String(),
		reflect.TypeFor[[]layout.StoreID](): layout.NewStoreID().String(),
		reflect.TypeFor[layout.UploadID]():  layout.NewUploadID().String(),
	}
	query := url.Values{}
	for _, p := range r.parameters {
		query.Set(p.name, cmp.Or(samples[p.in(reflect.Zero(r.request)).Type()], "7"))
	}
	return query
}

func TestEveryParameterArrivesAndCannotBeRepeated(t *testing.T) {
	for _, r := range routes {
		for _, p := range r.parameters {
			query, request := validQuery(r), reflect.New(r.request).Elem()
			if err := r.decodeQuery(query.Encode(), request); err != nil || !reflect.DeepEqual(r.encodeQuery(request), query) {
				t.Errorf("%s: %v became %v, %v", r.pattern, query, r.encodeQuery(request), err)
			}
			query.Add(p.name, query.Get(p.name))
			if err := r.decodeQuery(query.Encode(), request); (err == nil) != (p.name == "besides") {
				t.Errorf("%s with %s twice: %v", r.pattern, p.name, err)
			}
		}
	}
}

func FuzzDecodeRequest(f *testing.F) {
	f.Add("bucket=b&limit=5", "")
	f.Add("", `{"name":"a","trust":[null,{}],"jwks":{"a":1,"a":2}}`)
	f.Fuzz(func(t *testing.T, query, body string) {
		for _, r := range routes {
			if r.request == nil {
				continue
			}
			decode := func(query string) error {
				request := &http.Request{URL: &url.URL{RawQuery: query}, Body: io.NopCloser(strings.NewReader(body))}
				return r.decode(request, reflect.New(r.request).Interface())
			}
			if decode(query) == nil && decode(query+"&unknown=1") == nil {
				t.Errorf("%s accepts an unknown parameter after %q", r.pattern, query)
			}
		}
	})
}
