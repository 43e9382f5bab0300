package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// judge compares a value with the setting's range. It ignores one that cannot be parsed, which build reports.
func (s setting) judge(text string) error {
	var c serveConfig
	if s.Measure == nil || s.Set(&c, text) != nil {
		return nil
	}
	return s.Judge(&c, s.within)
}

// noteRange warns of a value that is not a usual one, and lets health report one that is out of range. The node uses both.
func (c *serveConfig) noteRange(v value) {
	err := v.judge(v.text)
	if err == nil || v.origin == "default" {
		return
	}
	c.suspicions = append(c.suspicions, suspicion{v.key + ": " + err.Error(), refuseNever})
	if errors.Is(err, settingtype.ErrOutOfRange) {
		c.node.SettingsOutOfRange[v.key] = admin.OutOfRange{Value: v.text, Source: v.origin, Problem: err.Error()}
	}
}

// judgeProxies returns an error that wraps settingtype.ErrExtreme if the edit makes every address a trusted proxy.
func (e edit) judgeProxies() error {
	for _, text := range e.values {
		if network, err := front.ParseNetwork(text); e.name == "trusted_proxies" && err == nil && network.Bits() == 0 {
			return fmt.Errorf("%s %w, because any client that reaches the node directly can then forge its address; list only your proxies",
				text, settingtype.ErrExtreme)
		}
	}
	return nil
}

// checkRanges refuses a new value that is out of range. On a terminal, it asks before an extreme one, unless force is set.
func checkRanges(cmd *cobra.Command, edits []edit, force bool) error {
	var extremes []string
	for _, e := range edits {
		s, known := settingNamed(e.name)
		if !known || len(e.values) == 0 {
			continue
		}
		switch err := cmp.Or(s.judge(e.values[0]), e.judgeProxies()); {
		case errors.Is(err, settingtype.ErrOutOfRange):
			return fmt.Errorf("nothing was changed: %s: %w", s.key, err)
		case err != nil:
			extremes = append(extremes, fmt.Sprintf("%s: %v.\n", s.key, err))
		}
	}
	in := attendedInput(cmd)
	if len(extremes) == 0 || force || in == nil {
		return nil
	}
	if !terminal.Confirm(cmd.Context(), in, cmd.OutOrStdout(), strings.Join(extremes, "")+"Continue?") {
		return errors.New("nothing was changed")
	}
	return nil
}
