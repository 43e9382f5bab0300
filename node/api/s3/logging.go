package s3

import (
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/object"
)

type loggingStatus struct {
	XMLName xml.Name        `xml:"BucketLoggingStatus"`
	Xmlns   string          `xml:"xmlns,attr"`
	Enabled *loggingEnabled `xml:"LoggingEnabled"`
}

type loggingEnabled struct {
	TargetBucket string
	TargetPrefix string
	TargetGrants *struct{} // some clients send an empty list
}

// getLogging shows the setting that is in effect, whichever API stored it.
func (c *call) getLogging(ctx context.Context) error {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingLogging)
	if err != nil {
		return err
	}
	status := loggingStatus{Xmlns: namespace}
	if bucketlog.Active(document) {
		t, err := bucketlog.Decode(document)
		if err != nil {
			return err
		}
		status.Enabled = &loggingEnabled{TargetBucket: t.Bucket, TargetPrefix: t.Prefix}
	}
	return c.xml(status)
}

// putLogging turns logging on, or off if the document is empty.
func (c *call) putLogging(ctx context.Context) error {
	text, err := c.text(maxSettingBody)
	if err != nil {
		return err
	}
	var unsupported struct {
		Grant  *struct{} `xml:"LoggingEnabled>TargetGrants>Grant"`
		Format *struct{} `xml:"LoggingEnabled>TargetObjectKeyFormat"`
	}
	if parseXML(text, maxSettingElements, &unsupported) == nil && (unsupported.Grant != nil || unsupported.Format != nil) {
		return object.Refuse(signature.NotImplemented, "TargetGrants and TargetObjectKeyFormat are not supported")
	}
	var status loggingStatus
	if err := parseStrictXML(text, maxSettingElements, &status); err != nil {
		return err
	}
	if status.Enabled == nil {
		return api.Empty(c.w, http.StatusOK, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingLogging}))
	}
	t := bucketlog.Target{Bucket: status.Enabled.TargetBucket, Prefix: status.Enabled.TargetPrefix}
	return api.Empty(c.w, http.StatusOK, bucketlog.Enable(ctx, c.Objects, c.subject(), c.bucket, t))
}
