package s3

import (
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/node/object"
)

type publicAccess struct {
	XMLName          xml.Name `xml:"PublicAccessBlockConfiguration"`
	Space            string   `xml:"xmlns,attr,omitempty"`
	BlockACLs        bool     `xml:"BlockPublicAcls"`
	IgnoreACLs       bool     `xml:"IgnorePublicAcls"`
	BlockPolicies    bool     `xml:"BlockPublicPolicy"`
	RestrictPolicies bool     `xml:"RestrictPublicBuckets"`
}

func (c *call) getPublicAccess(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	p := object.ReadPublicAccess(document)
	return c.xml(publicAccess{
		Space: namespace, BlockACLs: p.BlockACLs, IgnoreACLs: p.IgnoreACLs, BlockPolicies: p.BlockPolicies, RestrictPolicies: p.RestrictPolicies,
	})
}

func (c *call) putPublicAccess(ctx context.Context) error {
	var d publicAccess
	if err := c.readXML(&d); err != nil {
		return err
	}
	p := object.PublicAccess{BlockACLs: d.BlockACLs, IgnoreACLs: d.IgnoreACLs, BlockPolicies: d.BlockPolicies, RestrictPolicies: d.RestrictPolicies}
	return c.keep(ctx, p.Document(), http.StatusOK)
}
