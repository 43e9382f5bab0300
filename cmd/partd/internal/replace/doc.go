// Package replace implements "partd replace-drive", in two stages: it brings the node up, and then retires the old
// drive through the node's admin API.
//
// Each stage collects facts, derives a plan from them without any I/O (planStart, planRetirement), prints the plan and
// executes it. A repeated run plans only what is still missing. See DESIGN.md.
package replace
