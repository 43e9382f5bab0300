package health

import "github.com/partstore/partstore/node/admin"

// Diagnosis returns s.Causes. A node of an earlier release reports none, so each of its findings stands for itself.
func Diagnosis(s *admin.Status) []admin.Cause {
	if len(s.Causes) > 0 {
		return s.Causes
	}
	var causes []admin.Cause
	for _, r := range s.Reasons {
		causes = append(causes, asCause(r))
	}
	return causes
}

func asCause(r admin.Reason) admin.Cause {
	c := admin.Cause{Summary: r.Message, Severity: r.Severity, Since: r.Since, Code: r.Code, Risk: r.Risk, LastResort: r.LastResort}
	if r.Do != "" {
		c.Steps = []admin.Remedy{{Text: r.Do, Commands: r.Commands}}
	}
	return c
}
