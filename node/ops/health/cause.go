package health

import "github.com/partstore/partstore/node/admin"

func asCause(r admin.Reason) admin.Cause {
	c := admin.Cause{Summary: r.Message, Severity: r.Severity, Since: r.Since, Code: r.Code, Risk: r.Risk, LastResort: r.LastResort}
	if r.Do != "" {
		c.Steps = []admin.Remedy{{Text: r.Do, Commands: r.Commands}}
	}
	return c
}
