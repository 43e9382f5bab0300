package clusterconfig

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// transition is the value that a node uses before and after a change.
type transition struct{ from, to string }

// deletions returns what a draft would make the cluster delete.
func (s *Service) deletions(ctx context.Context, settings []clustersettings.Setting, members []Member, d *draft) ([]string, error) {
	from, to, err := d.applyTo(*s.live.Get(), settings)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, setting := range settings {
		if !setting.CanDelete {
			continue
		}
		for _, t := range transitions(setting, members, d) {
			text, err := s.preview(ctx, setting, t, from, to)
			if err != nil {
				return nil, fmt.Errorf("find what %s would delete: %w", setting.Key, err)
			}
			if text != "" && !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	return all, nil
}

// transitions returns the distinct ways in which a setting changes. They include that of a node without values of its
// own, even if no such node has responded, because one may return or join.
func transitions(setting clustersettings.Setting, members []Member, d *draft) (all []transition) {
	for _, m := range append([]Member{{}}, members...) {
		t := transition{m.uses(setting, d.base.Values).Value, m.uses(setting, d.next.Values).Value}
		if t.from != t.to && !slices.Contains(all, t) {
			all = append(all, t)
		}
	}
	return all
}

// applyTo returns v with the cluster's old and new values of the settings, so that each preview sees the whole change.
func (d *draft) applyTo(v clustersettings.Values, settings []clustersettings.Setting) (from, to clustersettings.Values, err error) {
	from, to = v, v
	var plain Profile
	for _, s := range settings {
		if s.CanDelete {
			err = errors.Join(err, s.Parse(&from, plain.uses(s, d.base.Values).Value), s.Parse(&to, plain.uses(s, d.next.Values).Value))
		}
	}
	return from, to, err
}

func (s *Service) preview(
	ctx context.Context, setting clustersettings.Setting, t transition, from, to clustersettings.Values,
) (string, error) {
	if err := errors.Join(setting.Parse(&from, t.from), setting.Parse(&to, t.to)); err != nil {
		return "", err
	}
	return s.cfg.Preview(ctx, setting.Key, &from, &to)
}
