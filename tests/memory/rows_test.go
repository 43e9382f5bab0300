package memory

import (
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/minio/minioadmin"
)

const requestsFile = "testdata/requests.txt"

// row is one request. The file explains the fields.
type row struct {
	line, section  int
	api, name      string
	status         int
	method, target string
	header         []string
	body           string
	keep           []string // the name of a variable, and the expression that finds its value
	fixed, perRow  int64    // bytes that the request may hold besides the allowance
}

func (r *row) route() string { return r.api + " " + r.name }

func (r *row) String() string { return fmt.Sprintf("%s (line %d)", r.route(), r.line) }

func (r *row) limit(size int) int64 { return allowance + r.fixed + r.perRow*int64(size) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func readFile(path string) string { return string(must(os.ReadFile(path))) }

var (
	rowSyntax    = regexp.MustCompile(`^(?:(\S.*?) +)??(\d{3}) ([A-Z]+) (\S+)$`)
	headerSyntax = regexp.MustCompile(`^([A-Z][\w-]*): (.*)$`)
)

// readRows returns the requests in order. A section of the admin API appears again, with each route that the console offers
// called through the console.
func readRows(t *testing.T) (rows []*row) {
	api, section := "", 0
	for i, line := range strings.Split(readFile(requestsFile), "\n") {
		fields := strings.Split(line, " | ")
		switch m := rowSyntax.FindStringSubmatch(fields[0]); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			api, section = strings.Trim(line, "[]"), i
		case m == nil:
			t.Fatalf("%s:%d is malformed", requestsFile, i+1)
		default:
			r := &row{line: i + 1, section: section, api: api, name: m[1], status: must(strconv.Atoi(m[2])), method: m[3], target: m[4]}
			if path, _, _ := strings.Cut(r.target, "?"); r.name == "" {
				r.name = r.method + " " + path
			}
			for _, field := range fields[1:] {
				r.set(field)
			}
			rows = append(rows, r)
		}
	}
	offered := func(r *row) bool { return r.api == "admin" && admin.ConsoleRoutes()[r.name] != 0 }
	for part := range sections(slices.Clone(rows)) {
		if !slices.ContainsFunc(part, offered) {
			continue
		}
		for _, r := range part {
			again := *r
			if again.section = -r.section; offered(r) {
				again.api, again.name, again.target = "console", strings.Replace(r.name, " ", " /api/admin", 1), "/api/admin"+r.target
			}
			rows = append(rows, &again)
		}
	}
	return rows
}

func (r *row) set(field string) {
	switch words := strings.Fields(field); {
	case headerSyntax.MatchString(field):
		r.header = append(r.header, headerSyntax.FindStringSubmatch(field)[1:]...)
	case words[0] == "keep":
		r.keep = words[1:]
	case words[0] == "holds" && words[2] == "KiB":
		r.fixed = must(strconv.ParseInt(words[1], 10, 64)) << 10
	case words[0] == "holds" && words[2] == "B/row":
		r.perRow = must(strconv.ParseInt(words[1], 10, 64))
	default:
		r.body = field
	}
}

// sections yields the runs of rows that can be repeated on their own.
func sections(rows []*row) iter.Seq[[]*row] {
	return func(yield func([]*row) bool) {
		for from, to := 0, 0; from < len(rows); from = to {
			for to < len(rows) && rows[to].section == rows[from].section {
				to++
			}
			if !yield(rows[from:to]) {
				return
			}
		}
	}
}

// allRoutes lists the routes of all APIs. The tests of each API keep its file of routes up to date.
func allRoutes(t *testing.T) []string {
	const apis = "../../node/api/"
	routes := []string{"website GET", "website HEAD", "admin GET /livez", "admin GET /readyz", "admin GET " + admin.TokenFilePath}
	for line := range strings.Lines(readFile(apis + "s3/testdata/routes.jsonl")) {
		var route struct{ Op string }
		if err := json.Unmarshal([]byte(line), &route); err != nil {
			t.Fatal(err)
		}
		routes = append(routes, "s3 "+route.Op)
	}
	for _, list := range []struct{ api, file, name string }{
		{"qingstor", "qingstor/testdata/routes.txt", `(?m)^(\w+):`},
		{"console", "console/testdata/routes.txt", `(?m)^(.+)$`},
		{"sts", "sts/request.go", ` action = "(\w+)"`},
	} {
		for _, m := range regexp.MustCompile(list.name).FindAllStringSubmatch(readFile(apis+list.file), -1) {
			routes = append(routes, list.api+" "+m[1])
		}
	}
	for _, r := range admin.Routes() {
		routes = append(routes, "admin "+r.Pattern)
	}
	for name := range minioadmin.Routes() {
		routes = append(routes, "minio "+name)
	}
	return routes
}
