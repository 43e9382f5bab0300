package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// None is the request of an endpoint without parameters, or a response without a body (204).
type None struct{}

// Endpoint declares a route with request Q and response R, for both the client and the server.
// Q is sent in the query string if it has parameters (see parametersOf), and otherwise as JSON.
type Endpoint[Q, R any] struct {
	// Each package that uses an endpoint compiles all its methods again, also promoted ones. So route is not
	// embedded, and has the code that does not depend on Q and R.
	route    *Route
	defaults Q
}

// shows declares an endpoint that changes nothing.
func shows[Q, R any](pattern string) Endpoint[Q, R] {
	r := declare(pattern, RightRead)
	r.request = reflect.TypeFor[Q]()
	r.parameters = parametersOf(r.request)
	return Endpoint[Q, R]{route: r}
}

// reveals declares an endpoint that changes nothing, but is too sensitive or expensive for the role read.
func reveals[Q, R any](pattern string) Endpoint[Q, R] {
	e := shows[Q, R](pattern)
	e.route.Needs = RightAdmin
	return e
}

// changes declares an endpoint that leaves an audit record with the given text and query parameters.
func changes[Q, R any](pattern, event, what string, recorded ...string) Endpoint[Q, R] {
	e := reveals[Q, R](pattern)
	e.route.Audit = AuditRule{event, what, recorded}
	return e
}

// parameter makes Q itself the only query parameter. The argument has the syntax of a query tag.
func (e Endpoint[Q, R]) parameter(tag string) Endpoint[Q, R] {
	e.route.parameters = []parameter{parseTag(tag, nil)}
	return e
}

// withLimit gives an integer parameter its default and its range.
func (e Endpoint[Q, R]) withLimit(name string, initial, least, most int64) Endpoint[Q, R] {
	e.route.setLimit(&e.defaults, name, initial, least, most)
	return e
}

func (ro *Route) setLimit(defaults any, name string, initial, least, most int64) {
	p := &ro.parameters[slices.IndexFunc(ro.parameters, func(p parameter) bool { return p.name == name })]
	p.in(reflect.ValueOf(defaults).Elem()).SetInt(initial)
	p.least, p.most = least, most
}

// withHint adds advice to the error for an unknown parameter.
func (e Endpoint[Q, R]) withHint(hint string) Endpoint[Q, R] {
	e.route.hint = "; " + hint
	return e
}

// inConsole offers the endpoint to console users who have any of the actions.
func (e Endpoint[Q, R]) inConsole(actions policy.AdminActions) Endpoint[Q, R] {
	e.route.console = actions
	return e
}

// loads makes a request wait for the memory to hold whole tables. Routes that show a node's health must never wait.
func (e Endpoint[Q, R]) loads(tables metadata.Tables) Endpoint[Q, R] {
	e.route.tables = tables
	return e
}

// pageMemory is for a page of 1,000 objects or uploads with the largest metadata.
const pageMemory = 10 << 20

// holds makes a request wait for a fixed amount of memory, and for more with each byte of its body.
func (e Endpoint[Q, R]) holds(fixed, perByte int64) Endpoint[Q, R] {
	e.route.memory, e.route.memoryPerByte = fixed, perByte
	return e
}

// beforeStart lets a node serve the endpoint while it is starting.
func (e Endpoint[Q, R]) beforeStart() Endpoint[Q, R] {
	e.route.Early = true
	return e
}

// withToken makes the endpoint need a token, even on a node that lets local users make changes without one.
func (e Endpoint[Q, R]) withToken() Endpoint[Q, R] {
	e.route.Token = true
	return e
}

// Call sends a request and returns the response.
func (e Endpoint[Q, R]) Call(ctx context.Context, c *Client, q Q) (response R, err error) {
	err = e.route.call(ctx, c, q, &response)
	return response, err
}

// do is Call without the response.
func (e Endpoint[Q, R]) do(ctx context.Context, c *Client, q Q) error {
	return e.route.call(ctx, c, q, new(R))
}

func (ro *Route) call(ctx context.Context, c *Client, q, response any) error {
	resp, err := ro.send(ctx, c, q)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return ro.receive(ctx, resp.Body, response)
}

// receive decodes body into the value that response points to.
func (ro *Route) receive(ctx context.Context, body io.Reader, response any) error {
	if _, empty := response.(*None); empty {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(body, maxAnswer)).Decode(response); err != nil {
		return fmt.Errorf("response from %s: %w", ro.Pattern, unreachable(ctx, err))
	}
	return nil
}

func (ro *Route) send(ctx context.Context, c *Client, q any) (*http.Response, error) {
	if !ro.takesJSON() {
		return c.send(ctx, ro.Pattern, ro.encodeQuery(reflect.ValueOf(q)), nil)
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if len(body) > maxBody {
		return nil, fmt.Errorf("%w: the request is larger than %d MiB", ErrInvalid, maxBody>>20)
	}
	return c.send(ctx, ro.Pattern, nil, body)
}

// AnswerFunc returns the value to send as the JSON response: nil for none, a Download, or Written.
type AnswerFunc func(http.ResponseWriter, *http.Request) (any, error)

// Written is the value of an AnswerFunc that has written its whole response, including any error.
type Written struct{}

// Binding is an endpoint with the function that serves it.
type Binding struct {
	Route  *Route
	Answer AnswerFunc
	Upload bool // the request has a binary body
}

// Handle binds the endpoint to a function. The function is not called if the request has anything
// that Q cannot hold, such as an unknown or repeated parameter.
func (e Endpoint[Q, R]) Handle(f func(context.Context, Q) (R, error)) Binding {
	return e.route.bind(&e.defaults, func(ctx context.Context, q any) (any, error) {
		response, err := f(ctx, *q.(*Q))
		return &response, err
	})
}

// HandleRead is Handle for a function that needs no request.
func (e Endpoint[Q, R]) HandleRead(f func(context.Context) (R, error)) Binding {
	return e.Handle(func(ctx context.Context, _ Q) (R, error) { return f(ctx) })
}

// HandleChange is Handle for a function that returns no response.
func (e Endpoint[Q, R]) HandleChange(f func(context.Context, Q) error) Binding {
	return e.Handle(func(ctx context.Context, q Q) (empty R, _ error) { return empty, f(ctx, q) })
}

// bind is Handle without types. The defaults, and the request and response of f, are pointers.
func (ro *Route) bind(defaults any, f func(context.Context, any) (any, error)) Binding {
	initial := reflect.ValueOf(defaults).Elem()
	return Binding{Route: ro, Answer: func(_ http.ResponseWriter, r *http.Request) (any, error) {
		q := reflect.New(initial.Type())
		q.Elem().Set(initial)
		if err := ro.decode(r, q.Interface()); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		response, err := f(r.Context(), q.Interface())
		if _, empty := response.(*None); empty || err != nil {
			return nil, err
		}
		value := reflect.ValueOf(response).Elem()
		fillLists(value)
		return value.Interface(), nil
	}}
}

// fillLists makes a nil list, or those among a struct's own fields, [] in JSON instead of null.
// A field with the tag nullable keeps the null of earlier releases.
func fillLists(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Slice && v.IsNil() && v.Type().Elem().Kind() != reflect.Uint8:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if value.CanSet() && value.Kind() == reflect.Slice && !strings.Contains(field.Tag.Get("json"), ",omit") && field.Tag.Get("nullable") == "" {
				fillLists(value)
			}
		}
	}
}
