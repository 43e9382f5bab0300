package changes

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/support"
)

// subscribeHook makes the bucket notify the target "hook".
func (s site) subscribeHook(bucket string) {
	s.ok(http.MethodPut, "/"+bucket, "")
	s.ok(http.MethodPut, "/"+bucket+"?notification", `<NotificationConfiguration><QueueConfiguration>
		<Queue>arn:minio:sqs::hook:webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`)
}

func TestTargetInUseKeepsItsBacklogAndItsSecrets(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	ctx, log := t.Context(), &support.Log{}
	s := startSite(t, 1, func(c *node.Config) { c.RecentLog, c.Logger = log, slog.New(log.Handler()) })
	operator, old, fresh := s.Admin(1), startReceiver(t), startReceiver(t)
	old.down()
	url := strings.Replace(old.URL, "//", "//hidden-user:hidden-password@", 1) + "?token=hidden-query"
	_, err := operator.AddTarget(ctx, admin.TargetRequest{Name: "hook", Type: "webhook", URL: &url})
	s.Must(err)
	s.subscribeHook("photos")
	s.ok(http.MethodPut, "/photos/cat", "meow")
	s.Eventually("a failed delivery", func() bool { return old.attempts() > 0 })

	_, failed := operator.TestTarget(ctx, "hook")
	_, invalid := operator.UpdateTarget(ctx, admin.TargetRequest{Name: "hook", URL: new(url + "#")})
	_, inUse := operator.RemoveTarget(ctx, "hook", false)
	if failed == nil || !errors.Is(invalid, admin.ErrInvalid) || !errors.Is(inUse, admin.ErrRefused) || !strings.Contains(inUse.Error(), "photos") {
		t.Fatalf("test: %v; update: %v; remove: %v", failed, invalid, inUse)
	}
	targets, err := operator.Targets(ctx)
	s.Must(err)
	bundle, err := operator.Support(ctx, layout.NodeID{})
	s.Must(err)
	shown, err := json.Marshal([]any{targets, bundle, fmt.Sprint(failed, invalid, inUse)})
	s.Must(err)
	if text := string(shown); strings.Contains(text, "hidden-") || !strings.Contains(text, "add target") {
		t.Errorf("the output has a secret, or no audit line:\n%s", text)
	}

	removed, err := operator.RemoveTarget(ctx, "hook", true)
	if err != nil || !slices.Equal(removed.UsedBy, []string{"photos"}) {
		t.Fatalf("removed %+v, %v", removed, err)
	}
	_, err = operator.AddTarget(ctx, admin.TargetRequest{Name: "hook", Type: "webhook", URL: &fresh.URL})
	s.Must(err)
	s.Eventually("the backlog", func() bool { return strings.Contains(fmt.Sprint(fresh.messages()), "photos/cat") })

	s.ok(http.MethodPut, "/photos?notification", "<NotificationConfiguration/>")
	_, err = operator.RemoveTarget(ctx, "hook", false)
	s.Must(err)
}

func TestTargetSecretsFollowKeyRotation(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	ctx := t.Context()
	old, fresh := datadir.NewSecrets().SealingKeys, datadir.NewSecrets().SealingKeys
	var keys atomic.Value
	keys.Store(old)
	s := startSite(t, 1, func(c *node.Config) { c.SealingKeys = keys.Load().(string) })
	restart := func(with string) *admin.Client {
		keys.Store(with)
		s.Must(s.Stop(1))
		s.Must(s.Start(1))
		s.WaitReady()
		return s.Admin(1)
	}
	_, err := s.Admin(1).AddTarget(ctx, admin.TargetRequest{Name: "hook", Type: "webhook", URL: &startReceiver(t).URL, Secret: new("token")})
	s.Must(err)

	operator := restart(fresh)
	s.Eventually("the missing key to be reported", func() bool {
		status, err := operator.Status(ctx)
		return err == nil && len(status.Upkeep.KeysMissing) == 1
	})
	if _, err := operator.ResealKeys(ctx); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("resealing without the old key: %v", err)
	}
	if done, err := restart(fresh + "," + old).ResealKeys(ctx); err != nil || done.Targets != 1 {
		t.Fatalf("resealed %+v, %v", done, err)
	}
	_, err = restart(fresh).TestTarget(ctx, "hook")
	s.Must(err)
}
