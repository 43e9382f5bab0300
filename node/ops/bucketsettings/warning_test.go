package bucketsettings

import (
	"slices"
	"testing"
	"time"
)

func TestLostAccessIsStoredApartFromTheWarnings(t *testing.T) {
	const named = `{"Effect":"Allow","Principal":{"AWS":"alice"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}`
	const lost = `{"Effect":"Allow","Principal":"*","NotAction":"s3:PutObject","Resource":"arn:aws:s3:::b/*"}`
	for _, c := range []struct {
		statements []string
		want, in07 bool
	}{
		{[]string{allow, named}, false, false},
		{[]string{allow, lost}, true, true},
		{append(slices.Repeat([]string{named}, maxWarnings), lost), true, false}, // its warning is cut off
	} {
		p, err := withPolicy("minio", c.statements...).read(t, time.Now(), nil)
		if err != nil || LostAccess(p.Digests, nil) != c.want || LostAccess(nil, p.Warnings) != c.in07 {
			t.Errorf("%+v: %+v, %v", c, p, err)
		}
	}
}
