package configured

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/peer/calls"
)

// The provisioning document (Config.Provision) is a file in which an operator declares buckets, users and similar
// items. An existing item is written when the operator has edited it, or has raised the document's revision number.
// The code in this file writes the items to the registry, and reports where the registry differs from the document.

const (
	provisionInterval = 3 * time.Second // how often provision checks whether the registry has changed
	maxListedProblems = 3               // maximum number of problems in the result of Problems; the log lists all of them
)

// provision applies the provisioning document and then calls serveClients. It calls serveClients even if some
// items cannot be applied, because an item may need a newer cluster version, and waiting for that version would
// block a rolling upgrade. provision then applies the document again whenever the registry has changed or a KMS key
// is still to be created, until ctx is done.
func (ap *Applier) provision(ctx context.Context, serveClients func()) error {
	plan, err := provision.Compile(ap.cfg.Provision, ap.cfg.IAM)
	if err != nil {
		return err
	}
	for _, warning := range plan.Warnings {
		ap.cfg.Logger.Warn("the provisioning document may have a mistake", "warning", warning)
	}
	if ap.cfg.Provisioner.Record, err = ap.loadRecord(plan); err != nil {
		return err
	}
	for {
		if err := ap.converge(ctx, plan); err == nil || errors.Is(err, provision.ErrKeyService) {
			break
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return nil
		}
	}
	serveClients()
	var compared uint64 // the registry's change counter just before the last successful call of converge
	return tick.Every(ctx, provisionInterval, func() error {
		if changes := ap.cfg.Registry.Changes(); changes != compared && ap.converge(ctx, plan) == nil {
			compared = changes
		}
		return nil
	})
}

// converge applies plan, the compiled document. It writes the items that provision.Service.Converge
// selects, and notes in the data directory which edits are done. It saves a summary of the remaining differences, which
// Problems returns. It returns an error only if ctx is done or the caller should retry (see registryIsStarting
// and provision.ErrKeyService).
func (ap *Applier) converge(ctx context.Context, plan *provision.Plan) error {
	topology, _ := ap.cfg.Registry.LocalTopology()
	written, problems, err := ap.cfg.Provisioner.Converge(ctx, plan)
	ap.saveRecord()
	for _, it := range written {
		ap.cfg.Logger.Info("provisioned", "item", fmt.Sprintf("%s %q", it.Kind, it.Name), "result", it.Result, "fields", it.Fields, "revision", plan.Revision)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case ap.registryIsStarting(err, topology):
		return err
	case err != nil && !errors.Is(err, provision.ErrKeyService):
		problems, err = append([]string{err.Error()}, problems...), nil
	}
	finding := summarizeProblems(plan.Revision, problems)
	if old := ap.finding.Swap(&finding); finding != "" && (old == nil || *old != finding) {
		ap.cfg.Logger.Warn("the provisioning document differs from the registry", "revision", plan.Revision, "problems", words.First(problems, maxListedProblems, "; "))
	}
	return err
}

// registryIsStarting reports whether a write that failed with err may succeed soon. The second argument is the
// topology as it was before the write. The write may succeed soon in two cases:
//
//   - The registry is unavailable, but its file system is not full (Status().Room is not "none").
//   - The write needs a newer cluster version, and the cluster is so new that it has no placement groups yet.
func (ap *Applier) registryIsStarting(err error, before metadata.Topology) bool {
	return errors.Is(err, metadata.ErrUnavailable) && ap.cfg.Registry.Status().Room != "none" ||
		errors.Is(err, metadata.ErrNotYet) && len(before.Groups) == 0 // a new cluster raises its version just before it creates its placement groups
}

// summarizeProblems returns one line that lists the first problems, or "" if there are none.
func summarizeProblems(revision uint64, problems []string) string {
	if len(problems) == 0 {
		return ""
	}
	return fmt.Sprintf("revision %d: %s", revision, strings.Join(problems, "; "))
}

// Problems describes how the registry differs from this node's provisioning document, for the health report. It
// returns "" if no differences are known.
func (ap *Applier) Problems() string {
	if finding := ap.finding.Load(); finding != nil {
		return *finding
	}
	return ""
}
