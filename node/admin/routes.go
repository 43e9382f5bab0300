package admin

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Route is the part of an Endpoint that does not depend on its types.
type Route struct {
	Pattern    string
	Needs      Right
	console    policy.AdminActions
	Early      bool // served while the node is starting
	Token      bool // needs a token even where other routes do not
	Audit      AuditRule
	request    reflect.Type
	parameters []parameter
	hint       string

	tables        metadata.Tables // that a request loads whole
	memory        int64           // bytes that it needs besides
	memoryPerByte int64           // of its body
}

// Memory estimates the bytes that a request needs. It is 0 for most routes, which therefore never wait for memory.
func (ro *Route) Memory(r *http.Request, ofTables func(metadata.Tables) int64) int64 {
	tables, body := ro.tables, r.ContentLength
	if ActorOf(r.Context()).User.OwnKeysOnly {
		tables &^= metadata.AllUsers | metadata.AllKeys
	}
	if body < 0 || body > maxBody {
		body = maxBody
	}
	return ofTables(tables) + ro.memory + ro.memoryPerByte*body
}

// routes lists every route. Only the declarations of package variables add to it, so it is
// constant while the program runs, and no route can be missing from it.
var routes []*Route

// Routes returns every route that needs a token.
func Routes() []*Route { return slices.Clone(routes) }

func declare(pattern string, needs Right) *Route {
	routes = append(routes, &Route{Pattern: pattern, Needs: needs})
	return routes[len(routes)-1]
}

// Libraries serve these routes, and read their parameters.
var (
	MetricsRoute        = declare("GET /metrics", RightMetrics)
	ProfilesRoute       = declare("GET /debug/pprof/", RightAdmin) // and every profile that takes no time
	CPUProfileRoute     = declare("GET /debug/pprof/profile", RightAdmin)
	ExecutionTraceRoute = declare("GET /debug/pprof/trace", RightAdmin)
)

// ConsoleRoutes returns the patterns of the routes that the web console may serve. A user needs
// one of a route's actions.
func ConsoleRoutes() map[string]policy.AdminActions {
	offered := map[string]policy.AdminActions{}
	for _, r := range routes {
		if r.console != 0 {
			offered[r.Pattern] = r.console
		}
	}
	return offered
}

func (ro *Route) takesJSON() bool {
	return len(ro.parameters) == 0 && ro.request != reflect.TypeFor[None]()
}

// decode reads a request into the value that q points to, and refuses whatever it would not apply.
func (ro *Route) decode(r *http.Request, q any) error {
	switch {
	case ro.takesJSON() && r.URL.RawQuery != "":
		return fmt.Errorf("%s takes a JSON body and no query parameters", ro.Pattern)
	case ro.takesJSON():
		return decodeBody(http.MaxBytesReader(nil, r.Body, maxBody), q)
	case hasBody(r):
		return fmt.Errorf("%s takes no body, and %s%s", ro.Pattern, ro.parameterList(), ro.hint)
	}
	return ro.decodeQuery(r.URL.RawQuery, reflect.ValueOf(q).Elem())
}
