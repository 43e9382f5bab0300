package miniocompat

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/transfer/target"
)

const (
	webhookPrefix = "MINIO_NOTIFY_WEBHOOK_"
	// webhooksNote lists the targets that were created from variables. Only those are updated or removed.
	webhooksNote = datadir.WebhooksNote
)

var webhookVariable = regexp.MustCompile(`^` + webhookPrefix + `(?:ENABLE|ENDPOINT|AUTH_TOKEN)(_.+)?$`)

// applyWebhooks reads one target for each suffix. The target without a suffix has the name "_".
func (s *Server) applyWebhooks() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.env)) {
		if m := webhookVariable.FindStringSubmatch(name); m != nil && s.env[name] != "" { // or its target has been read
			errs = append(errs, s.applyWebhook(m[1]))
		}
	}
	for _, name := range s.createdWebhooks() {
		if i := slices.IndexFunc(s.Webhooks, func(w target.Webhook) bool { return w.Name == name }); i >= 0 {
			s.Webhooks[i].Created = true
		} else {
			s.RemovedWebhooks = append(s.RemovedWebhooks, name)
		}
	}
	return errors.Join(errs...)
}

func (s *Server) applyWebhook(suffix string) error {
	enable, endpoint := webhookPrefix+"ENABLE"+suffix, webhookPrefix+"ENDPOINT"+suffix
	w := target.Webhook{
		Name:  cmp.Or(strings.TrimPrefix(suffix, "_"), "_"),
		URL:   strings.TrimSpace(s.env.take(endpoint)),
		Token: strings.TrimSpace(s.env.take(webhookPrefix + "AUTH_TOKEN" + suffix)),
	}
	stated := s.env[enable] != ""
	switch on, err := s.takeSwitch(enable); {
	case err != nil:
		return err
	case !stated:
		s.warn("the webhook %q is ignored because %s is not set to on", w.Name, enable)
	case !on:
	case w.URL == "":
		s.warn("the webhook %q is ignored because %s is not set", w.Name, endpoint)
	default:
		if err := w.Validate(); err != nil {
			return fmt.Errorf("%s: %w", endpoint, err)
		}
		s.Webhooks = append(s.Webhooks, w)
	}
	return nil
}

func (s *Server) createdWebhooks() []string { return strings.Fields(readNote(s.dir(), webhooksNote)) }

// WebhookCreated records that the node has created the target of one of Webhooks.
func (s *Server) WebhookCreated(name string) error {
	names := append(s.createdWebhooks(), name)
	slices.Sort(names)
	return s.note(webhooksNote, strings.Join(slices.Compact(names), "\n"))
}
