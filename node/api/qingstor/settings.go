package qingstor

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// maxSettingBody is larger than the limit of a stored setting, because a setting is stored in a more compact form
// than clients may send.
const maxSettingBody = 2 * metadata.MaxSettingSize

// maxKeptRules bounds any list in a setting.
const maxKeptRules = 1000

// setting is a configuration document of a bucket, with the functions that validate it and show it to clients.
type setting struct {
	check func(c *call, text []byte) (document any, err error)
	show  func(ctx context.Context, c *call, document []byte) (any, error)
}

// settings is every setting that is kept as one document, by its sub-resource.
var settings = map[string]setting{
	"acl":          {checkACL, showACL},
	"cors":         {checkCORS, showCORS},
	"policy":       {checkPolicy, showOr(`{"statement":[]}`)},
	"lifecycle":    {checkLifecycle, showLifecycle},
	"notification": {checkNotification, showNotification},
	"mirror":       {checkMirror, showOr(`{"source_site":""}`)},
	"logging":      {checkLogging, showOr(`{"target_bucket":"","target_prefix":""}`)},
	"replication":  {checkReplication, showReplication},
}

// showOr shows the stored setting, or the given default. A setting that was never set is not an error.
func showOr(unset string) func(context.Context, *call, []byte) (any, error) {
	return func(_ context.Context, _ *call, document []byte) (any, error) {
		switch {
		case len(document) == 0:
			return json.RawMessage(unset), nil
		case ofS3(document):
			return nil, errOfS3
		case document[0] == metadata.SubscriptionForm:
			document = document[1:]
		}
		return json.RawMessage(document), nil
	}
}

// ofS3 reports whether a document is one that S3 has set.
func ofS3(document []byte) bool {
	return len(document) > 0 && (document[0] == metadata.LaterForm || document[0] == metadata.PolicyForm)
}

var errOfS3 = object.Refuse(errNotImplemented, "This setting uses S3 features that the QingStor API cannot show. Read it with the S3 API.")

func (c *call) setting() setting { return settings[c.route.params] }

func (c *call) getSetting(ctx context.Context) error {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.Setting(c.route.params))
	if err != nil {
		return err
	}
	answer, err := c.setting().show(ctx, c, document)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, answer)
}

// checkedSetting reads and validates the document in the request's body.
func (c *call) checkedSetting() (any, error) {
	text, err := c.document(maxSettingBody)
	if err != nil {
		return nil, err
	}
	return c.setting().check(c, text)
}

func (c *call) putSetting(ctx context.Context) error {
	document, err := c.checkedSetting()
	if err != nil {
		return err
	}
	kept, err := json.Marshal(document)
	if err != nil {
		return err
	}
	if len(kept) > metadata.MaxSettingSize {
		return object.Refuse(errInvalidRequest, "The document is larger than %d bytes", metadata.MaxSettingSize)
	}
	return api.Empty(c.w, http.StatusOK, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.Setting(c.route.params), Document: kept}))
}

func (c *call) deleteSetting(ctx context.Context) error {
	return api.Empty(c.w, http.StatusNoContent, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.Setting(c.route.params)}))
}

// readBody reads a JSON object from a client. Unknown members are ignored, and a null member counts as absent.
func readBody[T any](text []byte) (v T, err error) {
	if longestList(text) > maxKeptRules {
		return v, object.Refuse(errInvalidRequest, "A list in the body has more than %d items", maxKeptRules)
	}
	if err := parseJSON(text, &v); err != nil {
		return v, err
	}
	if !bytes.HasPrefix(bytes.TrimLeft(text, " \t\r\n"), []byte("{")) {
		return v, object.Refuse(errInvalidRequest, "The body is not a JSON object")
	}
	return v, nil
}

// readStored reads what putSetting kept.
func readStored[T any](document []byte) (v T, err error) {
	if err := json.Unmarshal(document, &v); err != nil {
		return v, fmt.Errorf("stored setting: %w", err)
	}
	return v, nil
}
