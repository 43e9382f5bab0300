package s3

import (
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Every element about versions is either applied or refused.
func TestLifecycleActionsOnVersions(t *testing.T) {
	type rule = object.LifecycleRule
	noncurrent := func(inner string) string {
		return "<Filter/><NoncurrentVersionExpiration>" + inner + "</NoncurrentVersionExpiration>"
	}
	const (
		newer   = "<NewerNoncurrentVersions>100</NewerNoncurrentVersions>"
		markers = "<ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker>"
		all     = "<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>"
		deleted = "<DelMarkerExpiration><Days>4</Days></DelMarkerExpiration>"
		tagged  = "<Filter><Tag><Key>k</Key><Value/></Tag></Filter>"
	)
	for _, tc := range []struct {
		text    string
		want    rule
		refusal error
	}{
		{text: noncurrent("<NoncurrentDays>3</NoncurrentDays>"), want: rule{NoncurrentDays: 3}},
		{text: noncurrent("<NoncurrentDays>3</NoncurrentDays>" + newer), want: rule{NoncurrentDays: 3, KeepNoncurrent: 100}},
		{text: noncurrent(newer), want: rule{KeepNoncurrent: 100}},
		{text: "<Filter/><Expiration>" + markers + "</Expiration>", want: rule{ExpireMarkers: true}},
		{text: "<Filter/><Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>"},
		{text: "<Filter/><Expiration><Days>2</Days>" + all + "</Expiration>", want: rule{ExpireDays: 2, AllVersions: true}},
		{text: "<Filter/>" + deleted, want: rule{MarkerDays: 4}},

		{text: noncurrent("<NoncurrentDays>0</NoncurrentDays>" + newer), refusal: signature.InvalidArgument},
		{text: noncurrent("<NoncurrentDays>-1</NoncurrentDays>"), refusal: signature.InvalidArgument},
		{text: noncurrent("<NewerNoncurrentVersions>101</NewerNoncurrentVersions>"), refusal: signature.InvalidArgument},
		{text: "<Filter/><Expiration><Date>2030-01-01</Date>" + markers + "</Expiration>", refusal: errMalformedXML},
		{text: tagged + "<Expiration>" + markers + "</Expiration>", refusal: signature.InvalidRequest},
		{text: "<Filter/><Expiration>" + markers + all + "</Expiration>", refusal: signature.InvalidArgument},
		{text: tagged + deleted, refusal: signature.InvalidRequest},
		{text: "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>" + deleted, refusal: signature.InvalidRequest},
		{text: "<Filter/><AllVersionsExpiration><Days>1</Days></AllVersionsExpiration>", refusal: errMalformedXML},
	} {
		var d lifecycle
		err := parseStrictXML([]byte("<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status>"+tc.text+"</Rule></LifecycleConfiguration>"), maxSettingElements, &d)
		if err == nil {
			err = d.check()
		}
		tc.want.ID, tc.want.Midnights, tc.want.Given, tc.want.Since = "r", true, time.Unix(0, 0), metadata.Version7
		if !errors.Is(err, tc.refusal) || err == nil && d.read()[0] != tc.want {
			t.Errorf("%s: %+v, %v; want %+v, %v", tc.text, d.read(), err, tc.want, tc.refusal)
		}
	}
}
