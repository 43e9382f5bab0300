package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestHealthNamesTheLargestUseOfSpace(t *testing.T) {
	for _, tc := range []struct {
		usage                 admin.SpaceUsage
		largest, first, never string
	}{
		{admin.SpaceUsage{Stored: admin.Stored{Bytes: 10, UploadBytes: 80}, FreeingBytes: 1}, "incomplete uploads", "abort --idle-for 1h", "lifecycle"},
		{admin.SpaceUsage{Stored: admin.Stored{NoncurrentBytes: 60, UploadBytes: 30}}, "old versions", "lifecycle set dumps", "skip-grace"},
		{admin.SpaceUsage{Stored: admin.Stored{Bytes: 20}, FreeingBytes: 70}, "being freed", "skip-grace", "abort"},
		{admin.SpaceUsage{Stored: admin.Stored{Bytes: 89, UploadBytes: 1}}, "current objects", "delete objects", "abort"},
		{admin.SpaceUsage{Stored: admin.Stored{Bytes: 90, NoncurrentBytes: 900}, SharedBytes: 900}, "current objects", "delete objects", "lifecycle"},
		{admin.SpaceUsage{Stored: admin.Stored{Bytes: 5}}, "other files", "delete objects", "abort"},
	} {
		for _, full := range []bool{true, false} {
			s, u := newScene(), tc.usage
			u.DriveBytes = u.Total() - u.SharedBytes + u.FreeingBytes
			u.MostNoncurrent = admin.BucketBytes{Bucket: "dumps", Bytes: u.NoncurrentBytes}
			s.Usage, s.Freeing.Bytes = &u, u.FreeingBytes
			s.drive.Full, s.drive.CapacityBytes, s.drive.FreeBytes = full, 100, 5
			s.assess()
			for range 2 {
				c, r := s.Causes[0], s.Reasons[0]
				if !strings.Contains(c.Detail, tc.largest) || !strings.Contains(fmt.Sprint(c.Steps[0]), tc.first) ||
					strings.Contains(fmt.Sprint(c.Steps), tc.never) {
					t.Errorf("%+v, full %t: %+v", tc, full, c)
				}
				advice := strings.ToLower(fmt.Sprint(r.Do, r.Commands, r.LastResort))
				if !strings.Contains(advice, tc.first) || strings.Contains(fmt.Sprint(r.Commands), "lifecycle") {
					t.Errorf("%+v, full %t: %+v", tc, full, r)
				}
				AssumeLost(&s.Status)
			}
		}
	}
}
