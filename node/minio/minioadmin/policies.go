package minioadmin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/minio/miniopolicy"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// ownPrefix tells Partstore's built-in policies from MinIO's policies of the same names.
const ownPrefix = "partstore:"

// storedPolicy returns the name in the registry of a policy that a client names.
func storedPolicy(name string) (string, error) {
	if own, ok := strings.CutPrefix(name, ownPrefix); ok && iam.IsBuiltIn(own) {
		return own, nil
	}
	if name == "" || name == disabledGroupPolicy || !iam.IsBuiltIn(name) && shownPolicy(name) != name {
		return "", refuse(invalidArgument, "The policy name %q is empty or reserved. Choose another name.", name)
	}
	return minioiam.PolicyName(name), nil
}

// shownPolicy is the inverse of storedPolicy.
func shownPolicy(stored string) string {
	if iam.IsBuiltIn(stored) {
		return ownPrefix + stored
	}
	if name := strings.TrimPrefix(stored, "minio-"); iam.IsBuiltIn(name) {
		return name
	}
	return stored
}

func shownPolicies(stored []string) []string {
	return slices.DeleteFunc(mapped(stored, shownPolicy), func(name string) bool { return name == disabledGroupPolicy })
}

// translate returns the document to store for a policy in MinIO's dialect.
func (c *call) translate(ctx context.Context, dialect minioiam.Dialect, text []byte) ([]byte, error) {
	stored, notes, err := dialect.Translate(text)
	if err != nil {
		return nil, refuse(malformedPolicy, "The policy was rejected: %v.", err)
	}
	if len(notes) > 0 {
		c.Logger.WarnContext(ctx, "a policy from the MinIO admin API differs from its original", "request_id", c.id, "notes", fmt.Sprintf("%.2000s", strings.Join(notes, "; ")))
	}
	return stored, iam.CheckVersion(stored, c.IAM.Registry.Require)
}

func digest(document []byte) string { return fmt.Sprintf("sha256:%.8x", sha256.Sum256(document)) }

// storePolicy creates or replaces a policy. iam.Service.PutPolicy would add permissions to list buckets.
func (c *call) storePolicy(ctx context.Context, name string, document []byte) error {
	if _, err := iam.CheckPolicy(name, document); err != nil {
		return err
	}
	was, err := c.IAM.Registry.Policy(ctx, name)
	switch {
	case errors.Is(err, metadata.ErrPolicyNotFound):
		return c.IAM.Registry.CreatePolicy(ctx, metadata.NamedPolicy{Name: name, Document: document, Created: time.Now()})
	case err != nil || bytes.Equal(was.Document, document):
		return err
	}
	return c.IAM.Registry.ChangePolicy(ctx, was, metadata.NamedPolicy{Name: name, Document: document, Created: was.Created})
}

func (c *call) addPolicy(ctx context.Context) (any, error) {
	name, err := storedPolicy(c.query.Get("name"))
	if err != nil {
		return nil, err
	}
	document, err := c.translate(ctx, minioiam.Dialect{}, c.body)
	if err != nil {
		return nil, err
	}
	c.note("name", name)
	c.note("document", digest(document))
	return nil, c.storePolicy(ctx, name, document)
}

// policyText returns a policy in MinIO's dialect.
func (c *call) policyText(ctx context.Context, name string) (json.RawMessage, error) {
	stored, err := storedPolicy(name)
	if err != nil {
		return nil, err
	}
	p, err := c.IAM.Policy(ctx, stored)
	if text := miniopolicy.BuiltIn()[name]; text != nil && errors.Is(err, metadata.ErrPolicyNotFound) {
		return text, nil
	}
	return minioiam.Dialect{}.Original(p.Document), err
}

func (c *call) policyInfo(ctx context.Context) (any, error) {
	name := c.query.Get("name")
	text, err := c.policyText(ctx, name)
	switch c.query.Get("v") {
	case "":
		return text, err
	case "2": // built by hand, because json.Marshal would reformat the text
		quoted, _ := json.Marshal(name)
		return json.RawMessage(fmt.Sprintf(`{"PolicyName":%s,"Policy":%s}`, quoted, text)), err
	}
	return nil, refuse(invalidArgument, "The parameter v must be 2 or absent.")
}

func (c *call) listPolicies(ctx context.Context) (any, error) {
	stored, err := c.IAM.Registry.Policies(ctx)
	all := miniopolicy.BuiltIn()
	for _, p := range stored {
		if p.Name != disabledGroupPolicy {
			all[shownPolicy(p.Name)] = minioiam.Dialect{}.Original(p.Document)
		}
	}
	return all, err
}

// removePolicy succeeds if the policy does not exist, as in MinIO.
func (c *call) removePolicy(ctx context.Context) (any, error) {
	name := c.query.Get("name")
	if miniopolicy.BuiltIn()[name] != nil {
		return nil, refuse(invalidArgument, "The policy %s is built in and cannot be removed.", name)
	}
	stored, err := storedPolicy(name)
	if err != nil {
		return nil, err
	}
	c.note("name", stored)
	if err := c.IAM.DeletePolicy(ctx, stored); !errors.Is(err, metadata.ErrPolicyNotFound) {
		return nil, err
	}
	return nil, nil
}

// requirePolicy checks that a policy exists. It stores one of MinIO's built-in policies at its first use.
func (c *call) requirePolicy(ctx context.Context, stored string) error {
	if iam.IsBuiltIn(stored) {
		return nil
	}
	_, err := c.IAM.Registry.Policy(ctx, stored)
	text := miniopolicy.BuiltIn()[shownPolicy(stored)]
	if text == nil || !errors.Is(err, metadata.ErrPolicyNotFound) {
		return err
	}
	document, err := c.translate(ctx, minioiam.Dialect{}, text)
	if err != nil {
		return err
	}
	err = c.IAM.Registry.CreatePolicy(ctx, metadata.NamedPolicy{Name: stored, Document: document, Created: time.Now()})
	if errors.Is(err, metadata.ErrPolicyExists) {
		return nil
	}
	return err
}
