package qingstor

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
)

// notifier is the only cloudfunc that exists here.
const notifier = "notifier"

type notifications struct {
	List []notification `json:"notifications"`
}

type notification struct {
	ID      string         `json:"id"`
	Events  []string       `json:"event_types"`
	Func    string         `json:"cloudfunc"`
	Args    map[string]any `json:"cloudfunc_args,omitempty"`
	Filters texts          `json:"object_filters,omitempty"`
	URL     string         `json:"notify_url,omitempty"`
}

// checkNotification checks what only this API has. Package notify checks the rest.
func checkNotification(_ *call, text []byte) (any, error) {
	l, err := readSetting[notifications](text)
	if err != nil {
		return nil, err
	}
	if len(l.List) == 0 {
		return nil, object.Refuse(errInvalidRequest, "At least one notification is required")
	}
	for i, n := range l.List {
		switch {
		case n.Func == "":
			return nil, object.Refuse(errInvalidRequest, `A notification needs "cloudfunc":"notifier"`)
		case n.Func != notifier:
			return nil, object.Refuse(errNotImplemented, "The cloudfunc %.64q is not supported. Use notifier.", n.Func)
		case len(n.Args) > 0:
			return nil, object.Refuse(errInvalidRequest, "The cloudfunc notifier takes no cloudfunc_args")
		case n.URL == "":
			return nil, object.Refuse(errInvalidRequest, "A notification needs a notify_url")
		}
		if l.List[i].Args = nil; len(n.Filters) == 0 {
			l.List[i].Filters = nil
		}
	}
	return l, nil
}

func (c *call) putNotification(ctx context.Context) error {
	text, err := c.document(maxSettingBody)
	if err != nil {
		return err
	}
	document, err := checkNotification(c, text)
	if err != nil {
		return err
	}
	if c.Notifications == nil {
		return object.Refuse(errNotImplemented, "This server does not send event notifications")
	}
	var rules []notify.Rule
	for _, n := range document.(notifications).List {
		rules = append(rules, notify.Rule{ID: n.ID, Kind: notify.QingStor, Destination: n.URL, Events: n.Events, Globs: n.Filters})
	}
	return api.Empty(c.w, http.StatusOK, c.Notifications.ConfigureAs(ctx, c.subject(), c.bucket.Bucket, rules))
}

// showNotification also shows the inactive document of an earlier release, as it was stored.
func showNotification(ctx context.Context, c *call, document []byte) (any, error) {
	rules, err := notify.Decode(document)
	if err != nil {
		return nil, err
	}
	if len(rules) == 0 {
		return showOr(`{"notifications":[]}`)(ctx, c, document)
	}
	var l notifications
	urls := map[string]string{} // by destination
	for _, r := range rules {
		if r.Kind != notify.QingStor {
			return nil, errOfS3
		}
		if urls[r.Destination] == "" {
			if urls[r.Destination], err = c.Notifications.URL(ctx, r, c.bucket.Owner); err != nil {
				return nil, err
			}
		}
		l.List = append(l.List, notification{ID: r.ID, Events: r.Events, Func: notifier, Filters: r.Globs, URL: urls[r.Destination]})
	}
	return l, nil
}
