package qingstor

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replicate"
)

type replication struct {
	Rules []replicationRule `json:"rules"`
}

type replicationRule struct {
	ID      string           `json:"id"`
	Status  replicate.Switch `json:"status"`
	Filters struct {
		Prefix string `json:"prefix"`
	} `json:"filters"`
	DeleteMarker replicate.Switch `json:"delete_marker,omitempty"`
	SyncMarker   replicate.Switch `json:"sync_marker,omitempty"`
	Destination  struct {
		Bucket       string `json:"bucket"` // the name of a target
		StorageClass string `json:"storage_class,omitempty"`
		Zone         string `json:"zone,omitempty"`
	} `json:"destination"`
}

// checkReplication checks what only this API forbids. Package replicate checks the rest.
func checkReplication(_ *call, text []byte) (any, error) {
	d, err := readSetting[replication](text)
	if err != nil {
		return d, err
	}
	for i, r := range d.Rules {
		d.Rules[i].Status = cmp.Or(r.Status, "ENABLED")
		for _, earlier := range d.Rules[:i] {
			a, b := earlier.Filters.Prefix, r.Filters.Prefix
			if r.Destination.Bucket == earlier.Destination.Bucket && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a)) {
				return d, object.Refuse(errInvalidRequest, "The prefixes %.64q and %.64q overlap", a, b)
			}
		}
	}
	return d, nil
}

func (c *call) putReplication(ctx context.Context) error {
	text, err := c.document(maxSettingBody)
	if err != nil {
		return err
	}
	d, err := checkReplication(c, text)
	if err != nil {
		return err
	}
	var config replicate.Config
	for _, r := range d.(replication).Rules {
		config.Rules = append(config.Rules, replicate.Rule{
			ID: r.ID, Status: r.Status, Prefix: r.Filters.Prefix, Target: r.Destination.Bucket, StorageClass: r.Destination.StorageClass,
			Markers: r.DeleteMarker, Existing: r.SyncMarker, Shown: replicate.Shown{Form: replicate.FormQingStor, Zone: r.Destination.Zone},
		})
	}
	by := replicate.Caller{Subject: c.subject(), Judge: c.authorizer, Bucket: c.bucket}
	return api.Empty(c.w, http.StatusOK, c.Replication.Put(ctx, by, config))
}

// showReplication shows the rules of either API, or the inactive document of an earlier release.
func showReplication(_ context.Context, _ *call, document []byte) (any, error) {
	config, active, err := replicate.Decode(document)
	if err != nil || !active && len(document) > 0 {
		return json.RawMessage(document), err
	}
	d := replication{Rules: []replicationRule{}}
	for _, r := range config.Rules {
		if len(r.Tags) > 0 {
			return nil, errOfS3
		}
		d.Rules = append(d.Rules, replicationRuleOf(r))
	}
	return d, nil
}

func replicationRuleOf(r replicate.Rule) replicationRule {
	rule := replicationRule{ID: r.ID, Status: r.Status, DeleteMarker: r.Markers, SyncMarker: r.Existing}
	rule.Filters.Prefix = r.Prefix
	rule.Destination.Bucket, rule.Destination.StorageClass, rule.Destination.Zone = r.Target, r.StorageClass, r.Zone
	if r.Form != replicate.FormQingStor {
		rule.Status, rule.DeleteMarker, rule.SyncMarker = switchOf(r.Status.On()), switchOf(r.Markers.On() || r.Deletes.On()), switchOf(!r.Existing.Off())
	}
	return rule
}

func switchOf(on bool) replicate.Switch {
	if on {
		return "enabled"
	}
	return "disabled"
}
