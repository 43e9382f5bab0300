package target

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestEnsureWebhookChangesOnlyWhatItCreated(t *testing.T) {
	const first, second = "http://app/first", "http://app/second"
	d, registry := newDirectory(t)
	add(t, d, "manual", metadata.TargetWebhook, Settings{URL: new(first), Secret: new(secret)})
	for _, tc := range []struct {
		webhook Webhook
		created bool
		err     error
		url     string
	}{
		{Webhook{Name: "manual", URL: second, Token: secret}, false, ErrHandMade, first},
		{Webhook{Name: "manual", URL: first}, false, ErrHandMade, first},
		{Webhook{Name: "manual", URL: second, Created: true}, false, ErrHandMade, first},
		{Webhook{Name: "manual", URL: first, Token: secret}, false, nil, first},
		{Webhook{Name: "new", URL: first}, true, nil, first},
		{Webhook{Name: "new", URL: second}, false, ErrHandMade, first},
		{Webhook{Name: "new", URL: second, Created: true}, false, nil, second},
	} {
		created, err := d.EnsureWebhook(t.Context(), tc.webhook)
		stored, errStored := registry.Target(t.Context(), tc.webhook.Name)
		check(t, errStored)
		if created != tc.created || !errors.Is(err, tc.err) || stored.URL != tc.url {
			t.Errorf("%+v: created %t, %v, URL %s", tc.webhook, created, err, stored.URL)
		}
	}
}
