package s3

import (
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
)

type notificationConfiguration struct {
	XMLName     xml.Name               `xml:"NotificationConfiguration"`
	Namespace   string                 `xml:"xmlns,attr"`
	Topics      []topicNotification    `xml:"TopicConfiguration"`
	Queues      []queueNotification    `xml:"QueueConfiguration"`
	Functions   []functionNotification `xml:"CloudFunctionConfiguration"`
	EventBridge *struct{}              `xml:"EventBridgeConfiguration"`
}

type topicNotification struct {
	notificationRule
	Topic string
}

type queueNotification struct {
	notificationRule
	Queue string
}

type functionNotification struct {
	notificationRule
	CloudFunction string
}

type notificationRule struct {
	ID     string   `xml:"Id"`
	Events []string `xml:"Event"`
	Filter *notificationFilter
}

type notificationFilter struct {
	Rules []notify.Filter `xml:"S3Key>FilterRule"`
}

func (n notificationRule) read(kind notify.Kind, arn string) notify.Rule {
	r := notify.Rule{ID: n.ID, Kind: kind, Destination: arn, Events: n.Events}
	if n.Filter != nil {
		r.Filters = n.Filter.Rules
	}
	return r
}

var errNoNotifications = object.Refuse(signature.NotImplemented, "This server does not send event notifications")

func (c *call) putNotification(ctx context.Context) error {
	var d notificationConfiguration
	if err := c.readXML(&d); err != nil {
		return err
	}
	var rules []notify.Rule
	for _, n := range d.Topics {
		rules = append(rules, n.read(notify.Topic, n.Topic))
	}
	for _, n := range d.Queues {
		rules = append(rules, n.read(notify.Queue, n.Queue))
	}
	for _, n := range d.Functions {
		rules = append(rules, n.read(notify.Function, n.CloudFunction))
	}
	switch {
	case d.EventBridge != nil:
		return object.Refuse(signature.NotImplemented, "EventBridge is not supported. Use a QueueConfiguration that names a target.")
	case len(rules) == 0:
		return api.Empty(c.w, http.StatusOK, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingNotification}))
	case c.Notifications == nil:
		return errNoNotifications
	}
	return api.Empty(c.w, http.StatusOK, c.Notifications.ConfigureAs(ctx, c.subject(), c.bucket.Bucket, rules))
}

func (c *call) getNotification(ctx context.Context) error {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingNotification)
	if err != nil {
		return err
	}
	rules, err := notify.Decode(document)
	if err != nil {
		return err
	}
	d := notificationConfiguration{Namespace: namespace}
	for _, r := range rules {
		n := notificationRule{ID: r.ID, Events: r.Events}
		if len(r.Filters) > 0 {
			n.Filter = &notificationFilter{r.Filters}
		}
		switch r.Kind {
		case notify.Topic:
			d.Topics = append(d.Topics, topicNotification{n, r.Destination})
		case notify.Queue:
			d.Queues = append(d.Queues, queueNotification{n, r.Destination})
		case notify.Function:
			d.Functions = append(d.Functions, functionNotification{n, r.Destination})
		default: // an empty response would make "mc event add" replace these rules
			return object.Refuse(signature.NotImplemented, "The notification rules of this bucket were set with the QingStor API. Read them with that API.")
		}
	}
	return c.xml(d)
}
