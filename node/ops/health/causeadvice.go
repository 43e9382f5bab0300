package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// shareAdvice makes causes and findings agree, after advise has run for every finding. A cause gets the last resorts
// of its findings, and a finding gets the steps of its causes in place of its general advice.
func shareAdvice(s *admin.Status, lost bool) {
	for i := range s.Causes {
		c := &s.Causes[i]
		c.LastResort = nil
		if lost {
			assumeLost(c)
		}
		withheld := slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return causeExplains(c, r) && r.Withheld })
		if len(c.IfLost) > 0 || withheld && len(c.Steps) > 0 && !c.Node.ID.IsZero() {
			c.Steps = append(c.Steps, admin.Remedy{Text: ifLostHint, IfLostHint: true})
		}
	}
	for i := range s.Reasons {
		r := &s.Reasons[i]
		if own := slices.IndexFunc(s.Causes, func(c admin.Cause) bool { return c.Code == r.Code }); own >= 0 {
			s.Causes[own] = asCause(*r)
			if r.Code == admin.ReasonSettingsDiffer {
				s.Causes[own].Steps = settingDifferencesSteps(s.SettingsDiffer)
			}
			if r.Code == admin.ReasonDrivesFilling {
				explainFilling(s, &s.Causes[own], r)
			}
		} else if len(s.Causes) > 0 {
			takeSteps(s, r, handOverLastResort(s, *r))
		}
	}
}

func causeExplains(c *admin.Cause, r admin.Reason) bool { return slices.Contains(c.Findings, r.Code) }

// assumeLost adds the steps for a permanent loss. They replace a step that asks for the same empty drive.
func assumeLost(c *admin.Cause) {
	c.Steps = slices.DeleteFunc(c.Steps, func(step admin.Remedy) bool {
		repeated := slices.ContainsFunc(c.IfLost, func(later admin.Remedy) bool { return later.EmptyDrive == step.EmptyDrive })
		return step.IfLostHint || step.EmptyDrive != "" && repeated
	})
	c.Steps = append(c.Steps, c.IfLost...)
	c.IfLost = nil
}

// handOverLastResort gives each destructive command of r to the cause that it names, or else to the first cause of r
// that needs an operator. It returns the commands that have found a cause.
func handOverLastResort(s *admin.Status, r admin.Reason) (kept [][]string) {
	if r.LastResort == nil {
		return nil
	}
	for _, command := range r.LastResort.Commands {
		at := slices.IndexFunc(s.Causes, func(c admin.Cause) bool { return namedBy(&c, command) })
		if at < 0 {
			at = slices.IndexFunc(s.Causes, func(c admin.Cause) bool { return causeExplains(&c, r) && len(c.Steps) > 0 })
		}
		if at < 0 {
			continue
		}
		c := &s.Causes[at]
		c.LastResort = lastResortOf(s, append(cmp.Or(c.LastResort, &admin.LastResort{}).Commands, command))
		kept = append(kept, command)
	}
	return kept
}

func namedBy(c *admin.Cause, command []string) bool {
	return slices.Contains(command, c.Node.Name) ||
		slices.ContainsFunc(c.Drives, func(id layout.DriveID) bool { return slices.Contains(command, id.String()) })
}

// maxCausesInAdvice is how many causes the advice of one finding covers.
const maxCausesInAdvice = 4

// takeSteps replaces the advice of r. Programs run the commands of a finding, so they are only those of partctl that
// need no preparation. The others are part of the text.
func takeSteps(s *admin.Status, r *admin.Reason, lastResort [][]string) {
	causes := slices.DeleteFunc(slices.Clone(s.Causes), func(c admin.Cause) bool { return !causeExplains(&c, *r) })
	var texts []string
	var harmless, risky [][]string
	for _, c := range causes[:min(len(causes), maxCausesInAdvice)] {
		texts = append(texts, strings.TrimSuffix(c.Summary, "."))
		for _, step := range c.Steps {
			text := strings.ToUpper(step.Text[:1]) + step.Text[1:]
			for _, command := range step.Commands {
				switch {
				case command[0] != "partctl" || step.EmptyDrive != "" || slices.Contains(command, daysPlaceholder):
					text += " (" + terminal.Command(command) + ")"
				case effectOf(command) == "":
					harmless = append(harmless, command)
				default:
					risky = append(risky, command)
				}
			}
			texts = append(texts, text)
		}
	}
	r.Do = strings.Join(texts, ". ")
	r.Commands = distinct(harmless)
	r.LastResort = lastResortOf(s, slices.Concat(risky, lastResort))
}
