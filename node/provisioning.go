package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/provision"
	"github.com/partstore/partstore/node/provision/manifest"
	"github.com/partstore/partstore/node/sealing"
)

const (
	provisionInterval = 3 * time.Second // between comparisons with a registry that is changing
	namedProblems     = 3               // in a finding; the log has all
)

// checkProvision validates Config.Provision. c must have its secrets.
func (c Config) checkProvision() error {
	ring, err := sealing.ParseRing(c.SealingKeys)
	if c.Provision == nil || err != nil { // Validate reports that error
		return nil
	}
	if _, err := provision.Compile(c.Provision, &iam.Service{Ring: ring, RootKeyID: c.AccessKeyID, AllowShortSecrets: c.AllowShortSecrets}); err != nil {
		return fmt.Errorf("provision: %w", err)
	}
	return nil
}

func (n *Node) provisioner() provision.Service {
	return provision.Service{Registry: namingRegistry{n.registry, n}, Now: n.cfg.Now}
}

// provision applies Config.Provision and then lets clients in, also if some of it cannot be
// applied: otherwise a rolling upgrade would hang. It tries again whenever the registry changes.
func (n *Node) provision(ctx context.Context) error {
	plan, err := provision.Compile(n.cfg.Provision, n.iam)
	if err != nil {
		return err
	}
	for _, warning := range plan.Warnings {
		n.log.Warn("the provisioning document may have a mistake", "warning", warning)
	}
	for n.converge(ctx, plan) != nil {
		if tick.Sleep(ctx, startRetry) != nil {
			return nil
		}
	}
	n.serveClients()
	var compared uint64 // the registry's changes before the last comparison
	return every(ctx, provisionInterval, func() error {
		if changes := n.registry.Changes(); changes != compared && n.converge(ctx, plan) == nil {
			compared = changes
		}
		return nil
	})
}

// converge applies what is due, and reports the rest as a finding. It returns an error if the
// registry is not available yet.
func (n *Node) converge(ctx context.Context, plan *provision.Plan) error {
	topology, _ := n.registry.LocalTopology()
	written, problems, err := n.provisioner().Converge(ctx, plan)
	for _, it := range written {
		n.log.Info("provisioned", "item", fmt.Sprintf("%s %q", it.Kind, it.Name), "result", it.Result, "fields", it.Fields, "revision", plan.Revision)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case n.registryIsStarting(err, topology):
		return err
	case err != nil:
		problems = append([]string{err.Error()}, problems...)
	}
	finding := summarizeProblems(plan.Revision, problems)
	if old := n.provisionFinding.Swap(&finding); finding != "" && (old == nil || *old != finding) {
		n.log.Warn("the provisioning document differs from the registry", "revision", plan.Revision, "problems", strings.Join(problems, "; "))
	}
	return nil
}

// registryIsStarting reports whether a write that failed with err can succeed soon. before is the
// topology from before the write.
func (n *Node) registryIsStarting(err error, before metadata.Topology) bool {
	return errors.Is(err, metadata.ErrUnavailable) && n.registry.Status().Room != "none" ||
		errors.Is(err, metadata.ErrNotYet) && len(before.Groups) == 0 // a new cluster gets its version just before its groups
}

func summarizeProblems(revision uint64, problems []string) string {
	if more := len(problems) - namedProblems; more > 0 {
		problems = append(problems[:namedProblems:namedProblems], fmt.Sprintf("and %d more", more))
	}
	if len(problems) == 0 {
		return ""
	}
	return fmt.Sprintf("revision %d: %s", revision, strings.Join(problems, "; "))
}

// provisionProblems says how this node's document differs from the registry, or returns "".
func (n *Node) provisionProblems() string {
	if finding := n.provisionFinding.Load(); finding != nil {
		return *finding
	}
	return ""
}

// Provision implements admin.Provisioner. It reads no file and no variable of the node.
func (o operator) Provision(ctx context.Context, p admin.Provisioning) (admin.Provisioned, error) {
	var plan *provision.Plan
	document, err := manifest.Parse(p.Document, manifest.Attachments{Files: p.Files, Variables: p.Env})
	if err == nil {
		plan, err = provision.Compile(document, o.iam)
	}
	switch {
	case err != nil:
		return admin.Provisioned{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	case p.DryRun:
		return o.provisioner().Preview(ctx, plan)
	}
	return o.provisioner().Apply(ctx, plan)
}
