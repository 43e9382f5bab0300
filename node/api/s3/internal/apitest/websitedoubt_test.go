package apitest

import (
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

func TestWebsiteNeedsVersion8(t *testing.T) {
	objects := object.New(object.Config{Registry: metadatatest.New(t, metadata.Version7)})
	if err := objects.AdmitSetting(t.Context(), "site", metadata.SettingWebsite, nil); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("got %v, want ErrNotYet", err)
	}
}

func TestWebsiteReturns404OnlyIfItKnows(t *testing.T) {
	var split error
	ctx, registry := t.Context(), metadatatest.New(t, metadata.Known)
	objects := object.New(object.Config{Registry: registry, Settings: s3.Settings{}, Now: time.Now, Split: func() error { return split }})
	site, err := s3.MigratedWebsite([]byte(siteOf(siteIndex + siteError)))
	if err := errors.Join(err, objects.CreateBucket(ctx, "site", root.id),
		registry.ChangeSetting(ctx, "site", metadata.SettingWebsite, site),
		registry.ChangeSetting(ctx, "site", metadata.SettingPolicy, s3.DownloadPolicy("site"))); err != nil {
		t.Fatal(err)
	}
	h := s3.NewWebsiteHandler(s3.Config{Registry: registry, Objects: objects}, s3.WebsiteHosts{})
	for want, cause := range map[int]error{404: nil, 503: errors.New("diverged")} {
		split = cause
		for _, target := range []string{"http://site.localhost/missing", "http://missing.localhost/"} {
			w := httptest.NewRecorder()
			if h.ServeHTTP(w, httptest.NewRequest("GET", target, nil)); w.Code != want {
				t.Errorf("%s = %d %s, want %d", target, w.Code, w.Body, want)
			}
		}
	}
}
