package apitest

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

func TestRegionReachesTheConsoleEventsAndPolicies(t *testing.T) {
	testtier.Gate(t)
	const region = "eu-west-1"
	f := start(t, 1, func(c *node.Config) { c.S3Region = region })
	root := f.root()
	signed := func(method, path, body string) *http.Request {
		r := f.request(method, f.s3+path, body)
		root.Presign(r, time.Hour, time.Now())
		return r
	}
	f.want(200, f.send(signed("PUT", "/media", "")))
	events, err := f.http.Do(signed("GET", "/media?events=s3:ObjectCreated:*", ""))
	f.Must(err)
	defer events.Body.Close()
	f.want(200, f.send(signed("PUT", "/media/a", "text")))
	var event string
	for lines := bufio.NewScanner(events.Body); !strings.Contains(event, "awsRegion") && lines.Scan(); {
		event = lines.Text()
	}
	for name, text := range map[string]string{
		"event":   event,
		"session": f.get("/api/session", "Authorization", "Bearer "+root.token).body,
		"link":    f.post(root, "share", fields{"bucket": "media", "key": "a", "seconds": 60}).body,
	} {
		if !strings.Contains(text, region) {
			t.Errorf("the %s lacks the region: %s", name, text)
		}
	}

	f.want(204, f.send(signed("PUT", "/media?policy", `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
		"Action": "s3:GetObject", "Resource": "arn:aws:s3:::media/*", "Condition": {"StringEquals": {"aws:RequestedRegion": "eu-west-1"}}}]}`)))
	f.want(200, f.get(f.s3+"/media/a"))
	f.want(200, f.get("http://"+f.Addrs(1).Client+"/media/a"))
}
