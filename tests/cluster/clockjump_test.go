package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// Uploads stand for all that expires, because a change of max_upload_age starts a scan at once.
func TestAJumpOfAllClocksExpiresNothingUntilItIsConfirmed(t *testing.T) {
	testtier.Gate(t)
	const day = 24 * time.Hour
	c := startOldVersions(t, 3, twoPlusOne)
	boot := func(ahead time.Duration) {
		c.Must(errors.Join(c.Stop(1), c.Stop(2), c.Stop(3)))
		c.ahead.Store(int64(ahead))
		c.Must(errors.Join(c.Start(1), c.Start(2), c.Start(3)))
		c.WaitReady()
	}
	expireUploads := func(maxAge, gone string) string {
		c.Await("the limit is set", func() error {
			change := admin.SettingsChange{Set: map[string]string{"max_upload_age": maxAge}, Confirm: true}
			_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), change)
			return err
		})
		var listing []byte
		c.Await("an upload is aborted", func() error {
			if _, listing = c.do(http.StatusOK, "GET", "?uploads", nil, nil); strings.Contains(string(listing), gone) {
				return fmt.Errorf("the uploads are %s", listing)
			}
			return nil
		})
		return string(listing)
	}
	checkFinding := func(want bool) {
		c.Await(fmt.Sprint("health reports the jump: ", want), func() error {
			s, err := c.Admin(2).Status(t.Context())
			if err == nil && slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonClock }) != want {
				return fmt.Errorf("the findings are %+v", s.Reasons)
			}
			return err
		})
	}

	c.do(http.StatusOK, "POST", "/z-before-the-holiday?uploads", nil, nil)
	boot(21 * day)
	checkFinding(false)
	c.do(http.StatusOK, "POST", "/a-recent?uploads", nil, nil)
	until := c.now().Add(day).UTC().Format(time.RFC3339)
	locked := c.put("locked", http.Header{"X-Amz-Object-Lock-Mode": {"GOVERNANCE"}, "X-Amz-Object-Lock-Retain-Until-Date": {until}})

	boot(3653 * day)
	checkFinding(true)
	if left := expireUploads("240h", "z-before-the-holiday"); !strings.Contains(left, "a-recent") {
		t.Errorf("a recent upload was aborted: %s", left)
	}
	if _, err := admin.ConfirmDate.Call(t.Context(), c.Admin(3), time.Now().Format(time.DateOnly)); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("confirming a day that the clocks do not show: %v", err)
	}
	c.do(http.StatusForbidden, "DELETE", locked.target(), nil, nil)

	_, err := admin.ConfirmDate.Call(t.Context(), c.Admin(3), c.now().Format(time.DateOnly))
	c.Must(err)
	checkFinding(false)
	c.do(http.StatusNoContent, "DELETE", locked.target(), nil, nil)
	expireUploads("239h", "a-recent")
}
