package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

const kiB, miB = 1 << 10, 1 << 20

// verb is the kind of S3 request that a workload sends.
type verb string

const (
	putPart      verb = "part"
	putObject    verb = "PUT"
	getObject    verb = "GET"
	getRange     verb = "range"
	headObject   verb = "HEAD"
	listObjects  verb = "LIST"
	deleteObject verb = "DELETE"
)

// workload is one row of the default run.
type workload struct {
	verb    verb
	size    int64 // of each object or part
	clients int
	// limit is the most requests in one turn. It is 0 for cached reads, which end only when the time is up.
	limit int

	summary bool // the benchmarks page shows it
	cold    bool // each read comes from the drive
	slow    bool // every sync is delayed
	signed  bool // payloads are signed
	tls     bool // between nodes
	trouble trouble
}

const (
	rangeSize  = 64 * kiB
	listedKeys = 1000
)

// comparedWorkloads run on Partstore and on the other store.
func comparedWorkloads() []workload {
	return []workload{
		{verb: putPart, size: 64 * miB, clients: 4, limit: 20, summary: true},
		{verb: putPart, size: 5 * miB, clients: 8, limit: 128},
		{verb: putObject, size: 10 * miB, clients: 8, limit: 64},
		{verb: putObject, size: miB, clients: 8, limit: 384},
		{verb: putObject, size: 100 * kiB, clients: 16, limit: 2000},
		{verb: putObject, size: 4 * kiB, clients: 1, limit: 4000},
		{verb: putObject, size: 4 * kiB, clients: 16, limit: 20_000, summary: true},
		{verb: putObject, size: 4 * kiB, clients: 1, limit: 500, slow: true, summary: true},
		{verb: getObject, size: 256 * miB, clients: 1},
		{verb: getObject, size: 256 * miB, clients: 4, summary: true},
		{verb: getObject, size: 10 * miB, clients: 8},
		{verb: getObject, size: 100 * kiB, clients: 16},
		{verb: getObject, size: 4 * kiB, clients: 1},
		{verb: getObject, size: 4 * kiB, clients: 16, summary: true},
		{verb: getRange, size: 256 * miB, clients: 8},
		{verb: headObject, size: 4 * kiB, clients: 32},
		{verb: listObjects, size: 4 * kiB, clients: 8},
		{verb: deleteObject, size: kiB, clients: 32, limit: 2000},
	}
}

// httpsWorkloads are the README's large transfers, where encryption costs most. They need a store that this program starts.
func httpsWorkloads(o options) []workload {
	if o.other.command == "" || !o.tls {
		return nil
	}
	return largeTransfers()
}

// largeTransfers are the workloads of the README's table.
func largeTransfers() []workload {
	return slices.DeleteFunc(comparedWorkloads(), func(w workload) bool { return !w.summary || !w.large() })
}

// spinningWorkloads run on the model drive. The limits of the large ones are what that drive can
// transfer in a turn.
func spinningWorkloads(turn time.Duration) []workload {
	limit := func(size float64, clients int) int {
		return clients * int(math.Ceil(modelBytesPerSecond*turn.Seconds()/size/float64(clients)))
	}
	return []workload{
		{verb: putPart, size: cliPartSize, clients: cliClients, limit: limit(cliPartSize, cliClients)},
		{verb: putObject, size: 3 * miB, clients: 8, limit: limit(3*miB, 8)},
		{verb: putObject, size: 20 * kiB, clients: 16, limit: 4000},
		{verb: putObject, size: 20 * kiB, clients: 1, limit: 1000},
		{verb: getObject, size: 128 * miB, clients: 1, limit: limit(128*miB, 1), cold: true},
		{verb: getObject, size: 3 * miB, clients: 8, limit: limit(3*miB, 8), cold: true},
	}
}

// ownWorkloads run only on Partstore, each on a new cluster.
func ownWorkloads() []workload {
	return []workload{
		{verb: putPart, size: 5 * miB, clients: 8, limit: 128, signed: true},
		{verb: putPart, size: 5 * miB, clients: 8, limit: 128, tls: true},
		{verb: getObject, size: 256 * miB, clients: 4, tls: true},
		{verb: getObject, size: 256 * miB, clients: 4, trouble: trouble{kind: stopped, nodes: 2}},
		{verb: putObject, size: 100 * kiB, clients: 16, limit: 2000, trouble: trouble{kind: killed, nodes: 1}},
		{verb: putObject, size: 100 * kiB, clients: 16, limit: 2000, trouble: trouble{kind: frozen, nodes: 1}},
	}
}

func (w workload) String() string {
	what := fmt.Sprintf("%s %s", w.verb, sizeText(w.size))
	switch w.verb {
	case getRange:
		what = fmt.Sprintf("%s %s", w.verb, sizeText(rangeSize))
	case listObjects:
		what = fmt.Sprintf("%s %d keys", w.verb, listedKeys)
	case headObject, deleteObject:
		what = string(w.verb)
	}
	name := fmt.Sprintf("%s × %d", what, w.clients)
	switch {
	case w.cold && w.size > cliPartSize:
		name += ", cold, multipart"
	case w.cold:
		name += ", cold"
	case w.slow:
		name += ", slow drive"
	case w.signed:
		name += ", signed payload"
	case w.tls:
		name += ", TLS between nodes"
	case w.trouble.nodes == 1:
		name += ", 1 node " + w.trouble.kind
	case w.trouble.nodes > 1:
		name += fmt.Sprintf(", %d nodes %s", w.trouble.nodes, w.trouble.kind)
	}
	return name
}

func sizeText(size int64) string {
	if size >= miB {
		return fmt.Sprintf("%d MiB", size/miB)
	}
	return fmt.Sprintf("%d KiB", size/kiB)
}

// large reports whether the workload's rate is shown in MiB/s.
func (w workload) large() bool { return w.size >= miB && w.verb != getRange }

func (w workload) writes() bool { return w.limit > 0 && !w.cold }

// objectsToRead is how many objects of a size the reads choose from.
func objectsToRead(size int64) int {
	if size <= 4*kiB {
		return listedKeys
	}
	return int(max(1, min(200, 80*miB/size)))
}

// section is one table of the default run.
type section struct {
	title     string
	nodes     int
	other     otherStore // without endpoints or a command if there is none
	own       bool       // each workload gets a new cluster
	spinning  bool       // the stores are on model drives
	https     bool       // both stores have a certificate for clients
	workloads []workload
}

// expansion is the bytes that reach the drive for each byte of payload: one node has no parity,
// three use 2+1, and six use 4+2.
func (s section) expansion() float64 {
	if s.nodes == 1 {
		return 1
	}
	return 1.5
}

// plan returns the sections that -only and -summary select, with limits that keep the run within -max-gb.
func plan(o options) ([]section, error) {
	var sections []section
	for _, s := range []section{
		{title: "One node", nodes: 1, other: o.single, workloads: comparedWorkloads()},
		{title: "Three nodes (2+1)", nodes: 3, other: o.three, workloads: comparedWorkloads()},
		{title: "Six nodes (4+2)", nodes: nodes, other: o.other, workloads: comparedWorkloads()},
		{title: "One node, TLS in both stores", nodes: 1, other: o.single, https: true, workloads: httpsWorkloads(o)},
		{title: "Three nodes (2+1), TLS in both stores", nodes: 3, other: o.three, https: true, workloads: httpsWorkloads(o)},
		{title: "Six nodes (4+2), TLS in both stores", nodes: nodes, other: o.other, https: true, workloads: httpsWorkloads(o)},
		{title: "One node on a spinning drive (a model)", nodes: 1, other: o.spinning, spinning: true, workloads: spinningWorkloads(o.duration)},
		{title: "Signatures, TLS and failures on six nodes", nodes: nodes, own: true, workloads: ownWorkloads()},
	} {
		s.workloads = slices.DeleteFunc(s.workloads, func(w workload) bool {
			return o.summary && !w.summary || o.tls && w.tls || !strings.Contains(s.title+": "+w.String(), o.only)
		})
		s.extendLimits(o.duration)
		if len(s.workloads) > 0 {
			sections = append(sections, s)
		}
	}
	if len(sections) == 0 {
		return nil, fmt.Errorf("-only %q matches no row; try %q, or add -partload to select a partload workload", o.only, comparedWorkloads()[0])
	}
	var need float64
	for percent := 400; percent > 0; percent-- {
		scaled := scaleLimits(sections, percent)
		if need = bytesWritten(scaled, o.repeats) / 1e9; need <= o.maxGB {
			return scaled, nil
		}
	}
	return nil, fmt.Errorf("this run writes at least %.1f GB; raise -max-gb, or lower -repeats", need)
}

// extendLimits raises the limits for turns that are longer than the default, so that they do not end early.
func (s section) extendLimits(turn time.Duration) {
	factor := int((turn + defaultTurn - 1) / defaultTurn)
	for i, w := range s.workloads {
		if !s.spinning || !w.large() { // the others already depend on the turn
			s.workloads[i].limit *= factor
		}
	}
}

// scaleLimits scales the limits to a whole number of requests for each client, so that no client
// is idle at the end of a turn. Small objects cost little space and much time to delete, so their
// limits never grow. The model drive keeps its limits.
func scaleLimits(sections []section, percent int) []section {
	sections = slices.Clone(sections)
	for i := range sections {
		workloads := slices.Clone(sections[i].workloads)
		for j, w := range workloads {
			if !sections[i].spinning && w.writes() && (w.large() || percent < 100) {
				workloads[j].limit = max(1, w.limit*percent/100/w.clients) * w.clients
			}
		}
		sections[i].workloads = workloads
	}
	return sections
}

// bytesWritten is the most payload and parity that a run writes, including fio's.
func bytesWritten(sections []section, repeats int) float64 {
	total := float64(repeats) * fioSize
	for _, s := range sections {
		var payload int64
		filled := map[int64]bool{}
		for _, w := range s.workloads {
			if w.writes() {
				payload += int64(repeats*w.limit) * w.size
			} else if w.cold {
				payload += int64(w.limit) * w.size
			} else if s.own || !filled[w.size] {
				payload += int64(objectsToRead(w.size)) * w.size
				filled[w.size] = true
			}
		}
		if s.other.compared() {
			payload *= 2
		}
		total += float64(payload) * s.expansion()
	}
	return total
}
