package provision

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/transfer/target"
)

func targetID(name string) metadata.ProvisionID {
	return metadata.ProvisionID{Kind: metadata.ProvisionTarget, Name: name}
}

// target never contacts the server, which may start later than the node.
func (c *compiler) target(t manifest.Target) (item, error) {
	it := item{Item: t.Item, id: targetID(t.Name)}
	settings := target.Settings{
		URL: (*string)(t.URL), Username: (*string)(t.Username), Secret: (*string)(t.Secret),
		AccessKeyID: (*string)(t.AccessKeyID), SessionToken: (*string)(t.SessionToken),
		OnFull: t.OnFull, CA: t.CA, Subject: t.Subject, JetStream: t.JetStream, Topic: t.Topic, SASL: t.SASL,
		Bucket: t.Bucket, Region: t.Region, Bandwidth: t.Bandwidth, VirtualHost: t.VirtualHost,
	}
	if t.Users != nil {
		settings.Users = new([]string)
		for _, user := range *t.Users {
			it.needs = append(it.needs, userID(user))
			*settings.Users = append(*settings.Users, userID(user).Name)
		}
	}
	directory, kind := &target.Directory{Ring: c.keys.Ring}, metadata.TargetType(t.Type)
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		was, _ := current(e, e.id, metadata.Target{Name: t.Name, Type: kind})
		if was.Type != kind {
			return nil, fmt.Errorf("the target has the type %s, which cannot change; choose another name", was.Type)
		}
		row, err := directory.DraftFor(was, settings, e.review.require(metadata.Version12) == nil)
		if err != nil {
			return nil, err
		}
		if kind == metadata.TargetS3 && row.Bucket == "" {
			return nil, errors.New("an s3 target needs a bucket")
		}
		compareTargets(e, was, row)
		return &row, row.Validate()
	}
	return it, nil
}

func compareTargets(e *edit, a, b metadata.Target) {
	e.differs("url", a.URL != b.URL)
	e.differs("credentials", !bytes.Equal(a.Sealed, b.Sealed) || a.AccessKeyID != b.AccessKeyID)
	e.differs("users", !slices.Equal(a.Users, b.Users))
	e.differs("ca_file", a.CA != b.CA)
	e.differs("on_full", a.OnFull != b.OnFull)
	e.differs("subject", a.Topic != b.Topic && a.Type == metadata.TargetNATS)
	e.differs("jetstream", a.JetStream != b.JetStream)
	e.differs("topic", a.Topic != b.Topic && a.Type == metadata.TargetKafka)
	e.differs("sasl", a.SASL != b.SASL)
	e.differs("region", a.Region != b.Region)
	e.differs("bandwidth", a.Bandwidth != b.Bandwidth)
	e.differs("virtual_host", a.VirtualHost != b.VirtualHost)
}

// grantedTarget returns a target that the buckets of owner may use. For one that is not known, it
// returns a stand-in of the given type: Compile has no registry, and checkReferences reports it later.
func grantedTarget(e *edit, name, owner string, kind metadata.TargetType) (metadata.Target, error) {
	t, exists := current(e, targetID(name), metadata.Target{Name: name, Type: kind})
	if exists && !t.Grants(owner) {
		return t, fmt.Errorf("the bucket's owner %q may not use target %q; add it to the users of the target", owner, name)
	}
	return t, nil
}
