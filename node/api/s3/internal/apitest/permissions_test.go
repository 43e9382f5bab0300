package apitest

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestEveryRouteHasAPermissionRow(t *testing.T) {
	routes := qingStorOperations(t)
	for _, r := range s3Routes(t) {
		routes = append(routes, r.Op)
	}
	for _, op := range routes {
		if !slices.ContainsFunc(permissionRows, func(row permissionRow) bool { return row.op == op }) {
			t.Errorf("route %s has no row in permissionRows", op)
		}
	}
	for _, row := range permissionRows {
		if !slices.Contains(routes, row.op) {
			t.Errorf("permissionRows has %s, which is not a route", row.op)
		}
	}
}

// A request succeeds if exactly its actions are allowed. It fails, and changes nothing, if one
// of them is denied or not allowed.
func TestEveryRouteNeedsItsActions(t *testing.T) {
	testtier.Gate(t)
	l := newPermissionLab(t)
	dirty := true
	for _, row := range permissionRows {
		l.run(t, row.op, func(*testing.T) {
			if dirty || row.needsFixture() {
				l.reset(row)
			}
			dirty = true
			if row.needs != "" && !row.outsideBucket() {
				l.checkRefusals(row)
			}
			l.checkSuccess(row)
			dirty = row.effect == writes
		})
	}
}

// needsFixture reports whether reset prepares more for the row than for any other.
func (r permissionRow) needsFixture() bool {
	path, query, _ := strings.Cut(r.request.target, "?")
	return slices.Contains([]string{"/emptybucket", "/mybucket/upload", "/mybucket/picture", "/mybucket/locked"}, path) || query == "object-lock" ||
		r.request.method == "OPTIONS" || r.publishes() || qingStorSettings[query] != "" || s3Settings[query] != ""
}

// policyBucket is the bucket whose policy decides a row.
func (l *permissionLab) policyBucket(row permissionRow) string {
	if row.request.target == "/emptybucket" {
		return l.empty
	}
	return l.bucket
}

func rules(effect, user string, actions ...string) (all []string) {
	for _, action := range actions {
		all = append(all, rule(effect, user, action, ""))
	}
	return all
}

func (l *permissionLab) checkRefusals(row permissionRow) {
	l.T.Helper()
	bucket := l.policyBucket(row)
	l.setPolicy(bucket)
	before := l.state()
	refused := func(why string, who identity, policy ...string) {
		l.T.Helper()
		l.setPolicy(bucket, policy...)
		if a := l.send(who, row.byQingStor(), row.request); !a.denied() {
			l.T.Fatalf("%s: %s %s = %d %s, want access denied", why, row.request.method, row.request.target, a.status, a.body)
		}
		if got := l.prepare(viaS3, request{target: "/" + bucket + "?policy"}).body; got != bucketPolicy(bucket, policy...) {
			l.T.Fatalf("%s: the policy changed to %s", why, got)
		}
	}
	needs := strings.Fields(row.needs)
	for i, action := range needs {
		others := slices.Delete(slices.Clone(needs), i, i+1)
		refused("no Allow of "+action, l.user, append(rules("Allow", l.user.id, others...), rule("Allow", "usr-nobody", "*", ""))...)
	}
	for _, action := range append(needs, strings.Fields(row.notDenied)...) {
		policy := append(rules("Deny", "*", action), rule("Allow", l.user.id, "*", ""))
		refused("Deny of "+action, l.user, policy...)
		if !strings.HasSuffix(action, "BucketPolicy") { // the owner can always repair the policy
			refused("Deny of "+action+" for the owner", root, policy...)
		}
	}
	l.setPolicy(bucket)
	if after := l.state(); after != before {
		l.T.Fatalf("refused requests changed\n%s\nto\n%s", before, after)
	}
}

// denyOthers denies a user every action but the given ones.
func denyOthers(user string, actions []string) string {
	if len(actions) == 0 {
		return rule("Deny", user, "*", "")
	}
	var names []string
	for _, action := range actions {
		name, _, _ := strings.Cut(action, ":")
		names = append(names, `"s3:`+name+`"`)
	}
	return strings.Replace(rule("Deny", user, "*", ""), `"Action":"s3:*"`, `"NotAction":[`+strings.Join(names, ",")+`]`, 1)
}

func (l *permissionLab) checkSuccess(row permissionRow) {
	l.T.Helper()
	needs := strings.Fields(row.needs)
	if row.outsideBucket() {
		needs = nil
	}
	others := denyOthers(l.user.id, append(strings.Fields(row.notDenied), needs...))
	l.setPolicy(l.policyBucket(row), append(rules("Allow", l.user.id, needs...), others)...)
	before := l.state()
	if a := l.send(l.user, row.byQingStor(), row.request); a.status != row.status || a.denied() {
		l.T.Fatalf("with %q: %s %s = %d %s, want %d", needs, row.request.method, row.request.target, a.status, a.body, row.status)
	}
	if changed := l.state() != before; changed != (row.effect == writes) {
		l.T.Errorf("%s %s changed the state: %v", row.request.method, row.request.target, changed)
	}
}
