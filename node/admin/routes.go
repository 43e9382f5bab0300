package admin

import (
	"fmt"
	"net/http"
	"reflect"

	"github.com/partstore/partstore/node/auth/policy"
)

// route is the part of an Endpoint that does not depend on its types.
type route struct {
	pattern    string
	needs      Right
	console    policy.AdminActions
	early      bool // served while the node is starting
	token      bool // needs a token even where other routes do not
	audit      auditRule
	request    reflect.Type
	parameters []parameter
	hint       string
}

// routes lists every route. Only the declarations of package variables add to it, so it is
// constant while the program runs, and no route can be missing from it.
var routes []*route

func declare(pattern string, needs Right) *route {
	routes = append(routes, &route{pattern: pattern, needs: needs})
	return routes[len(routes)-1]
}

// Libraries serve these routes, and read their parameters.
var (
	metricsRoute        = declare("GET /metrics", RightMetrics)
	profilesRoute       = declare("GET /debug/pprof/", RightAdmin) // and every profile that takes no time
	cpuProfileRoute     = declare("GET /debug/pprof/profile", RightAdmin)
	executionTraceRoute = declare("GET /debug/pprof/trace", RightAdmin)
)

// ConsoleRoutes returns the patterns of the routes that the web console may serve. A user needs
// one of a route's actions.
func ConsoleRoutes() map[string]policy.AdminActions {
	offered := map[string]policy.AdminActions{}
	for _, r := range routes {
		if r.console != 0 {
			offered[r.pattern] = r.console
		}
	}
	return offered
}

func (ro *route) takesJSON() bool {
	return len(ro.parameters) == 0 && ro.request != reflect.TypeFor[None]()
}

// decode reads a request into the value that q points to, and refuses whatever it would not apply.
func (ro *route) decode(r *http.Request, q any) error {
	switch {
	case ro.takesJSON() && r.URL.RawQuery != "":
		return fmt.Errorf("%s takes a JSON body and no query parameters", ro.pattern)
	case ro.takesJSON():
		return decodeBody(http.MaxBytesReader(nil, r.Body, maxBody), q)
	case hasBody(r):
		return fmt.Errorf("%s takes no body, and %s%s", ro.pattern, ro.parameterList(), ro.hint)
	}
	return ro.decodeQuery(r.URL.RawQuery, reflect.ValueOf(q).Elem())
}
