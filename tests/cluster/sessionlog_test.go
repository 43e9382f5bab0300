package cluster

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/ops/support"
)

// Operators see where a session came from, and never its token or secret.
func TestSessionsAreLoggedWithoutTheirSecrets(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	ctx, logPath := t.Context(), filepath.Join(t.TempDir(), "access.log")
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.AccessLog, cfg.AccessLogPath, cfg.RecentLog = "all", logPath, new(support.Log)
		cfg.Logger = slog.New(slog.NewJSONHandler(cfg.RecentLog, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	storeReport(c)
	root, operator := c.Client(1), c.Admin(1)
	byParent := url.Values{"user": {root.AccessKeyID}}
	_, err := operator.Trace(ctx, "sessions", byParent, false)
	c.Must(err)

	session := assumeRole(c, 1, aws.Credentials{AccessKeyID: root.AccessKeyID, SecretAccessKey: root.SecretAccessKey}, "")
	wrongSecret, wrongKey := session, session
	wrongSecret.SecretAccessKey, wrongKey.AccessKeyID = "wrong", root.AccessKeyID
	shown := map[string]any{}
	for key, want := range map[aws.Credentials]int{session: http.StatusOK, wrongSecret: http.StatusForbidden, wrongKey: http.StatusBadRequest} {
		for _, req := range []*http.Request{signedGet(c, 1, key), presignedGet(c, 1, key)} {
			status, body, err := sendOnce(c, req)
			if err != nil || status != want {
				t.Fatalf("status %d, %v; want %d", status, err, want)
			}
			shown["the response "+http.StatusText(status)+" to "+req.URL.Query().Get("X-Amz-Algorithm")] = body
		}
	}

	var traced []traffic.Request
	c.Eventually("the trace has AssumeRole and both reads", func() bool {
		trace, err := operator.Trace(ctx, "sessions", byParent, false)
		c.Must(err)
		for _, r := range trace.Requests {
			if r.AccessKey == session.AccessKeyID && r.Session == "test" {
				traced = append(traced, r)
			}
		}
		return len(traced) == 3
	})
	share, err := operator.Support(ctx, layout.NodeID{})
	c.Must(err)
	if !strings.Contains(share.Metrics, `op="AssumeRole"`) || len(share.Log) == 0 {
		t.Error("the support bundle lacks the metrics of AssumeRole, or the log")
	}
	c.Must(c.Stop(1)) // flushes the access log
	lines, err := os.ReadFile(logPath)
	c.Must(err)
	if n := strings.Count(string(lines), `"parent_key":"`+root.AccessKeyID+`"`); n != 3 {
		t.Errorf("%d lines name the parent key, want 3:\n%s", n, lines)
	}

	shown["the trace"], shown["the support bundle"], shown["the access log"] = traced, share, string(lines)
	for where, content := range shown {
		text, err := json.Marshal(content)
		c.Must(err)
		if strings.Contains(string(text), session.SessionToken[40:80]) || strings.Contains(string(text), session.SecretAccessKey) {
			t.Errorf("%s has the token or the secret", where)
		}
	}
}
