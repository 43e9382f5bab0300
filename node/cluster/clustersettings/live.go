package clustersettings

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
)

// The sources of a value. All but the first two override the cluster's value. A source can also be the name of one of
// MinIO's variables, such as MINIO_DOMAIN.
const (
	SourceDefault     = "default"
	SourceCluster     = "cluster"
	SourceFlag        = "flag"
	SourceEnvironment = "environment"
	SourceFile        = "file"
	SourceProgram     = "program" // a field of node.Config
)

// Own is what a node is started with.
type Own struct {
	Values  Values            // explicit values, and defaults for the rest
	Sources map[string]string // of the explicit values, by key

	// Conflicts, if not nil, returns what is wrong with values on this machine, given its other settings.
	Conflicts func(*Values) []error
}

// Live holds the values that are in effect on one node. It is safe for concurrent use.
type Live struct {
	own     Own
	current atomic.Pointer[Values]

	mu        sync.Mutex
	cluster   map[string]string
	changed   chan struct{}
	followers []func(*Values)
}

// New returns the settings of a node that knows no cluster values yet.
func New(own Own) *Live {
	l := &Live{own: own, changed: make(chan struct{})}
	l.current.Store(&own.Values)
	return l
}

// Get returns the values in effect. The caller must not modify them.
func (l *Live) Get() *Values { return l.current.Load() }

// Changed returns a channel that is closed when a value in effect next changes. Call it before Get, to miss no change.
func (l *Live) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// Follow calls apply with the values in effect, now and after each change, before SetCluster returns. apply must not
// block, and may call no method of l but Get.
func (l *Live) Follow(apply func(*Values)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.followers = append(l.followers, apply)
	apply(l.Get())
}

// SetCluster replaces all of the cluster's values. It skips those that this release does not understand, applies the
// rest, and returns an error that names the skipped ones.
func (l *Live) SetCluster(cluster map[string]string) error {
	next, err := l.With(cluster)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cluster = maps.Clone(cluster)
	if reflect.DeepEqual(next, l.Get()) {
		return err
	}
	l.current.Store(next)
	for _, apply := range l.followers {
		apply(next)
	}
	close(l.changed)
	l.changed = make(chan struct{})
	return err
}

// With returns the values that would be in effect after SetCluster(cluster), and its error. It changes nothing.
func (l *Live) With(cluster map[string]string) (*Values, error) {
	values := l.own.Values
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(cluster)) {
		s, err := Lookup(key)
		if err == nil && l.own.Sources[key] == "" {
			err = s.load(&values, cluster[key])
		}
		errs = append(errs, err)
	}
	return &values, errors.Join(errs...)
}

// Check returns why this node should not run with cluster as the whole set of cluster values. It reports only new
// problems, so that an existing one blocks no other change. The result depends on the machine, for example on its
// key-encryption keys, so ask every node before a set or an unset.
func (l *Live) Check(cluster map[string]string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	existing := l.problems(l.cluster)
	isOld := func(err error) bool {
		return slices.ContainsFunc(existing, func(old error) bool { return old.Error() == err.Error() })
	}
	return errors.Join(slices.DeleteFunc(l.problems(cluster), isOld)...)
}

func (l *Live) problems(cluster map[string]string) []error {
	values, _ := l.With(cluster) // the loop reports these errors
	errs := overlaps(values)
	for _, key := range slices.Sorted(maps.Keys(cluster)) {
		s, err := Lookup(key)
		if err == nil {
			_, err = s.Normalize(cluster[key])
		}
		errs = append(errs, err)
	}
	if l.own.Conflicts != nil {
		errs = append(errs, l.own.Conflicts(values)...)
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// Entry is the value of one setting that is in effect on a node.
type Entry struct {
	Key, Value, Source string
}

// Overrides reports whether the node ignores the cluster's value.
func (e Entry) Overrides() bool { return e.Source != SourceDefault && e.Source != SourceCluster }

// List returns an entry for each setting, in the order of All.
func (l *Live) List() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := make([]Entry, len(table))
	for i, s := range table {
		entries[i] = Entry{Key: s.Key, Value: s.Show(l.Get()), Source: l.source(s)}
	}
	return entries
}

func (l *Live) source(s Setting) string {
	if source := l.own.Sources[s.Key]; source != "" {
		return source
	}
	if text, ok := l.cluster[s.Key]; ok && s.load(new(Values), text) == nil {
		return SourceCluster
	}
	return SourceDefault
}

// Explicit returns the values with which this node overrides the cluster, by key. SetCluster accepts all of them, even
// those that Normalize would refuse.
func (l *Live) Explicit() map[string]string {
	explicit := map[string]string{}
	for _, e := range l.List() {
		if e.Overrides() {
			explicit[e.Key] = e.Value
		}
	}
	return explicit
}
