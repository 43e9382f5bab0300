package admin

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// validQuery has a value for each parameter of a route.
func validQuery(r *Route) url.Values {
	samples := map[reflect.Type]string{
		reflect.TypeFor[bool]():             "true",
		reflect.TypeFor[time.Duration]():    "1h0m0s",
		reflect.TypeFor[time.Time]():        "2030-01-31T12:00:00.5+01:00",
		reflect.TypeFor[layout.Scheme]():    "4+2",
		reflect.TypeFor[layout.NodeID]():    layout.NewNodeID().String(),
		reflect.TypeFor[layout.DriveID]():   layout.NewDriveID().String(),
		reflect.TypeFor[[]layout.DriveID](): layout.NewDriveID().String(),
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
				t.Errorf("%s: %v became %v, %v", r.Pattern, query, r.encodeQuery(request), err)
			}
			query.Add(p.name, query.Get(p.name))
			if err := r.decodeQuery(query.Encode(), request); (err == nil) != (p.name == "besides") {
				t.Errorf("%s with %s twice: %v", r.Pattern, p.name, err)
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
				t.Errorf("%s accepts an unknown parameter after %q", r.Pattern, query)
			}
		}
	})
}
