package s3

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// maxSettingElements bounds the document of a bucket.
const maxSettingElements = 10_000

// maxRulesElements is enough for 1,000 rules with ten tags each.
const maxRulesElements = 60_000

// fixed lists the settings that cannot be changed. Each value is the text of the only element that has any.
var fixed = map[string]struct{ root, element, text string }{
	"accelerate":     {"AccelerateConfiguration", "", ""},
	"requestPayment": {"RequestPaymentConfiguration", "Payer", "BucketOwner"},
}

// element is an XML element with any name.
type element struct {
	XMLName xml.Name
	Text    string
	Inner   []element
}

// MarshalXML keeps an element in its parent's namespace, which encoding/xml would reset.
func (e element) MarshalXML(to *xml.Encoder, _ xml.StartElement) error {
	return to.EncodeElement(struct {
		Text  string `xml:",chardata"`
		Inner []element
	}{e.Text, e.Inner}, xml.StartElement{Name: e.XMLName})
}

func (c *call) getFixed(context.Context) error {
	setting := fixed[c.route.params]
	answer := element{XMLName: xml.Name{Space: namespace, Local: setting.root}}
	inner := &answer
	for name := range strings.SplitSeq(setting.element, ">") {
		if name != "" {
			inner.Inner = []element{{XMLName: xml.Name{Local: name}}}
			inner = &inner.Inner[0]
		}
	}
	inner.Text = setting.text
	return c.xml(answer)
}

// putFixed accepts a fixed setting only with the value that it already has.
func (c *call) putFixed(context.Context) error {
	text, err := c.text(maxSettingBody)
	if err != nil {
		return err
	}
	said, err := words(text)
	if err != nil {
		return err
	}
	if said != fixed[c.route.params].text {
		return object.Refuse(signature.NotImplemented, "The setting %s cannot be changed", c.route.params)
	}
	if err := checkFixed(text, c.route.params); err != nil {
		return err
	}
	return c.empty(http.StatusOK)
}

// checkFixed refuses elements that a fixed setting does not have, even empty ones.
func checkFixed(document []byte, name string) error {
	setting, schema := fixed[name], &xmlSchema{}
	if setting.element != "" {
		schema.child(setting.element).hasText = true
	}
	var root struct{ XMLName xml.Name }
	if err := parseXML(document, maxSettingElements, &root); err != nil || root.XMLName.Local != setting.root {
		return object.Refuse(errMalformedXML, "The root element must be %s", setting.root)
	}
	return schema.checkDocument(document)
}

// words is all text of a document, without the elements around it.
func words(document []byte) (string, error) {
	var all struct {
		Inner []byte `xml:",innerxml"`
	}
	if err := parseXML(document, maxSettingElements, &all); err != nil {
		return "", err
	}
	var b strings.Builder
	for text := range bytes.SplitSeq(all.Inner, []byte("<")) {
		_, said, _ := bytes.Cut(text, []byte(">"))
		b.Write(bytes.TrimSpace(said))
	}
	return b.String(), nil
}

// documents lists the settings that can be changed or deleted.
var documents = map[string]metadata.Setting{
	"cors": metadata.SettingCORS, "encryption": metadata.SettingEncryption, "lifecycle": metadata.SettingLifecycle, "policy": metadata.SettingPolicy, "policyStatus": metadata.SettingPolicy,
	"publicAccessBlock": metadata.SettingPublicAccess, "tagging": metadata.SettingTags, "ownershipControls": metadata.SettingOwnership,
	"replication": metadata.SettingReplication, "website": metadata.SettingWebsite,
}

// unset holds the S3 error code for each missing setting.
var unset = map[string]signature.Code{
	"cors":              "NoSuchCORSConfiguration",
	"encryption":        "ServerSideEncryptionConfigurationNotFoundError",
	"lifecycle":         "NoSuchLifecycleConfiguration",
	"object-lock":       "ObjectLockConfigurationNotFoundError",
	"ownershipControls": "OwnershipControlsNotFoundError",
	"policy":            "NoSuchBucketPolicy",
	"policyStatus":      "NoSuchBucketPolicy",
	"publicAccessBlock": "NoSuchPublicAccessBlockConfiguration",
	"replication":       "ReplicationConfigurationNotFoundError",
	"tagging":           "NoSuchTagSet", // of a bucket
	"website":           "NoSuchWebsiteConfiguration",
}

// deleteSetting deletes a setting, whichever API stored it.
func (c *call) deleteSetting(ctx context.Context) error {
	return api.Empty(c.w, http.StatusNoContent, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: documents[c.route.params]}))
}

// FormatHeader warns a client that putting back the setting that it reads can change its meaning.
// The value is "qingstor" for a setting of that API, or "legacy" for a policy from before cluster version 7.
const FormatHeader = "X-Partstore-Setting-Format"

// kept returns the stored document of a setting.
func (c *call) kept(ctx context.Context) ([]byte, error) {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, documents[c.route.params])
	if err == nil && len(document) == 0 {
		err = unset[c.route.params]
	}
	switch {
	case err != nil:
	case !Wrote(document):
		c.w.Header().Set(FormatHeader, "qingstor")
	case c.route.params == "policy" && document[0] == metadata.LaterForm:
		c.w.Header().Set(FormatHeader, "legacy")
	}
	return document, err
}

// keep replaces a setting, whichever API stored it. The document starts with a marker that distinguishes it from
// QingStor documents.
func (c *call) keep(ctx context.Context, document []byte, status int) error {
	if limit := documents[c.route.params].MaxSize(); len(document) > limit {
		return object.Refuse(errMalformedXML, "The document is larger than %d bytes when stored", limit)
	}
	return api.Empty(c.w, status, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: documents[c.route.params], Document: document}))
}

func (c *call) keepXML(ctx context.Context, v any, status int) error {
	document, err := xml.Marshal(v)
	if err != nil {
		return err
	}
	return c.keep(ctx, marked(document), status)
}

func marked(document []byte) []byte { return append([]byte{metadata.LaterForm}, document...) }

// readXML reads the document in the body of a request.
func (c *call) readXML(v any) error {
	text, err := c.text(maxSettingBody)
	if err != nil {
		return err
	}
	return parseStrictXML(text, maxElementsOf(v), v)
}

// maxElementsOf returns the most elements of the document that v points to.
func maxElementsOf(v any) int {
	switch v.(type) {
	case *lifecycle, *replicationDocument:
		return maxRulesElements
	}
	return maxSettingElements
}

// Settings reads the documents that this dialect has written.
type Settings struct{}

// Wrote reports whether a document is one of them.
func Wrote(document []byte) bool {
	return len(document) > 0 && (document[0] == metadata.LaterForm || document[0] == metadata.PolicyForm)
}

func readKept(document []byte, v any) error {
	if err := xml.Unmarshal(document[1:], v); err != nil {
		return fmt.Errorf("stored setting: %w", err)
	}
	return nil
}

// Policy implements object.Settings.
func (Settings) Policy(document []byte) (policy.Policy, error) { return policy.Decode(document) }

// CORS implements object.Settings.
func (Settings) CORS(document []byte) (object.CORS, error) {
	var d corsDocument
	err := readKept(document, &d)
	return d.read(), err
}

// Lifecycle implements object.Settings.
func (Settings) Lifecycle(document []byte) ([]object.LifecycleRule, error) {
	var d lifecycle
	err := readKept(document, &d)
	return d.read(), err
}
