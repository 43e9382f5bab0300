package configured

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/provision"
)

const (
	provisionInterval = 3 * time.Second // between comparisons with a registry that is changing
	namedProblems     = 3               // in a finding; the log has all
)

// provision applies Config.Provision and then lets clients in, also if some of it cannot be
// applied: otherwise a rolling upgrade would hang. It tries again whenever the registry changes.
func (ap *Applier) provision(ctx context.Context, serveClients func()) error {
	plan, err := provision.Compile(ap.cfg.Provision, ap.cfg.IAM)
	if err != nil {
		return err
	}
	for _, warning := range plan.Warnings {
		ap.cfg.Logger.Warn("the provisioning document may have a mistake", "warning", warning)
	}
	for ap.converge(ctx, plan) != nil {
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return nil
		}
	}
	serveClients()
	var compared uint64 // the registry's changes before the last comparison
	return tick.Every(ctx, provisionInterval, func() error {
		if changes := ap.cfg.Registry.Changes(); changes != compared && ap.converge(ctx, plan) == nil {
			compared = changes
		}
		return nil
	})
}

// converge applies what is due, and reports the rest as a finding. It returns an error if the
// registry is not available yet.
func (ap *Applier) converge(ctx context.Context, plan *provision.Plan) error {
	topology, _ := ap.cfg.Registry.LocalTopology()
	written, problems, err := ap.cfg.Provisioner.Converge(ctx, plan)
	for _, it := range written {
		ap.cfg.Logger.Info("provisioned", "item", fmt.Sprintf("%s %q", it.Kind, it.Name), "result", it.Result, "fields", it.Fields, "revision", plan.Revision)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case ap.registryIsStarting(err, topology):
		return err
	case err != nil:
		problems = append([]string{err.Error()}, problems...)
	}
	finding := summarizeProblems(plan.Revision, problems)
	if old := ap.finding.Swap(&finding); finding != "" && (old == nil || *old != finding) {
		ap.cfg.Logger.Warn("the provisioning document differs from the registry", "revision", plan.Revision, "problems", strings.Join(problems, "; "))
	}
	return nil
}

// registryIsStarting reports whether a write that failed with err can succeed soon. before is the
// topology from before the write.
func (ap *Applier) registryIsStarting(err error, before metadata.Topology) bool {
	return errors.Is(err, metadata.ErrUnavailable) && ap.cfg.Registry.Status().Room != "none" ||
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

// Problems says how this node's document differs from the registry, or returns "".
func (ap *Applier) Problems() string {
	if finding := ap.finding.Load(); finding != nil {
		return *finding
	}
	return ""
}
