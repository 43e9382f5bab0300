package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
)

// DetectDialect asks each endpoint anonymously to list a prefix, and returns the API that they serve.
// It returns "" if no response shows it before ctx ends, and an error if the endpoints differ.
func DetectDialect(ctx context.Context, endpoints []string, bucket, prefix string) (string, error) {
	list := "/" + bucket + "?prefix=" + url.QueryEscape(prefix)
	dialects := make([]string, len(endpoints))
	var wg sync.WaitGroup
	for i, endpoint := range endpoints {
		wg.Go(func() { dialects[i] = dialectOf(ctx, strings.TrimRight(endpoint, "/")+list) })
	}
	wg.Wait()
	var found, foundAt string
	for i, dialect := range dialects {
		switch {
		case found == "":
			found, foundAt = dialect, endpoints[i]
		case dialect != "" && dialect != found:
			return "", fmt.Errorf("%s serves the %s API, but %s serves the %s API; use endpoints of one API", foundAt, found, endpoints[i], dialect)
		}
	}
	return found, nil
}

func dialectOf(ctx context.Context, target string) string {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return ""
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "" // the run reports an endpoint that it cannot reach
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10)) // the headers may be enough
	switch {
	case resp.Header.Get("X-Qs-Request-Id") != "":
		return "qingstor"
	case resp.Header.Get("X-Amz-Request-Id") != "", bytes.Contains(body, []byte("<Error>")), bytes.Contains(body, []byte("<ListBucketResult")):
		return "s3"
	}
	return ""
}
