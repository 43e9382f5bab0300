// Package mix describes workloads: operations, weights, sizes, keys and rate. A parsed Mix is
// complete and within its limits.
package mix

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/yamlkeys"
)

// Mix is a workload file.
type Mix struct {
	Name   string `yaml:"-"`
	Weight int    `yaml:"-"` // relative to the other mixes of the run

	// Defaults for the flags with the same names.
	Clients Count
	Rate    Rate
	Nodes   string

	Keys  Keys
	Steps []Step `yaml:"mix"`
}

// Keys describes the keys that a mix uses.
type Keys struct {
	Count   Count   // default 1000
	Hot     float64 // exponent of Zipf's law; 0: all are equally likely
	Preload Count   // keys written before the measurement; default 4, or all if Size is given
	Size    Sizes   // the size of preloaded objects; default: that of the first step that writes
}

// MaxKeys limits the number of keys in a run, and therefore its memory use.
const MaxKeys = 200_000

// Pick chooses one of the first n keys at random. The first key is the hottest.
func (k Keys) Pick(rng *rand.Rand, n int) int {
	u, end, e := rng.Float64(), float64(n+1), 1-k.Hot
	rank := math.Pow(end, u)
	if e != 0 {
		rank = math.Pow(1+u*(math.Pow(end, e)-1), 1/e)
	}
	return max(0, min(int(rank), n)-1)
}

// Step is one user action in a mix.
type Step struct {
	Do       string
	Weight   int      `yaml:"-"`               // Share as a whole number; 0: the step never runs
	Share    *float64 `yaml:"weight" json:"-"` // the weight as written in the file; default 1
	Size     Sizes    // for put, upload, abort and range
	Part     Sizes    // the part size for upload and abort; default 8MiB
	Parallel Count    // parts at a time; default 1
	Page     Count    // keys in a page of list; default 40
}

// Stores reports whether the step creates an object.
func (s Step) Stores() bool { return s.Do == "put" || s.Do == "upload" }

//go:embed named/*.yaml
var named embed.FS

// Named returns the file of a built-in mix.
func Named(name string) ([]byte, error) { return named.ReadFile("named/" + name + ".yaml") }

// Load reads the mixes of a list NAME[:WEIGHT],... Each name is a built-in mix or the path of a file.
func Load(names string) (mixes []Mix, err error) {
	for item := range strings.SplitSeq(names, ",") {
		name, weight, err := cutWeight(item)
		if err != nil {
			return nil, err
		}
		file, err := Named(name)
		if err != nil {
			if file, err = textfile.ReadBytes(name, textfile.MaxMiB); err != nil {
				return nil, fmt.Errorf("%q is neither a built-in mix nor a readable file: %w", name, err)
			}
		}
		m, err := Parse(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		m.Name, m.Weight = filepath.Base(name), weight
		mixes = append(mixes, m)
	}
	return mixes, nil
}

// Parse reads a workload file.
func Parse(file []byte) (Mix, error) {
	m := Mix{Weight: 1, Keys: Keys{Count: 1000}}
	var doc yaml.Node
	if err := yaml.Unmarshal(file, &doc); err != nil {
		return m, textfile.ExplainYAML(string(file), err)
	}
	if err := yamlkeys.Check(&doc); err != nil {
		return m, err
	}
	d := yaml.NewDecoder(bytes.NewReader(file))
	d.KnownFields(true)
	if err := d.Decode(&m); err != nil && err != io.EOF {
		return m, err
	}
	if err := checkMisreads(file); err != nil {
		return m, err
	}
	if len(m.Steps) == 0 {
		return m, errors.New("mix: expected at least one step, such as {do: put, size: 1MiB}")
	}
	errs := []error{m.weigh(), m.Keys.complete(slices.ContainsFunc(m.Steps, Step.Stores))}
	for i := range m.Steps {
		if err := m.Steps[i].complete(); err != nil {
			errs = append(errs, fmt.Errorf("step %d: %w", i+1, err))
		}
	}
	return m, errors.Join(errs...)
}

// Preloading returns the step that writes the first keys.
func (m Mix) Preloading() Step {
	if m.Keys.Size != nil {
		return Step{Do: "put", Size: m.Keys.Size}
	}
	return m.Steps[slices.IndexFunc(m.Steps, Step.Stores)]
}

func (k *Keys) complete(written bool) error {
	if k.Size != nil {
		k.Preload = cmp.Or(k.Preload, k.Count)
	}
	k.Preload = cmp.Or(k.Preload, min(4, k.Count))
	switch {
	case k.Count < 1 || k.Count > MaxKeys:
		return fmt.Errorf("keys: count %d: expected 1 to %d", k.Count, MaxKeys)
	case !(k.Hot >= 0 && k.Hot <= 10):
		return fmt.Errorf("keys: hot %g: expected 0 to 10", k.Hot)
	case k.Preload < 1 || k.Preload > k.Count:
		return fmt.Errorf("keys: preload %d: expected 1 to %d", k.Preload, k.Count)
	case (k.Size != nil || !written) && !k.Size.Within(0, MaxPart):
		return errors.New("keys: expected a size of at most 5GiB, or none and a step that puts or uploads")
	}
	return nil
}

func (s *Step) complete() error {
	inParts := s.Do == "upload" || s.Do == "abort"
	sized := inParts || s.Do == "put" || s.Do == "range"
	switch {
	case !sized && !slices.Contains([]string{"get", "head", "list", "delete"}, s.Do):
		return fmt.Errorf("do %q: expected put, upload, abort, get, range, head, list or delete", s.Do)
	case !sized && s.Size != nil, !inParts && (s.Part != nil || s.Parallel != 0), s.Do != "list" && s.Page != 0:
		return fmt.Errorf("%s: size is for put, upload, abort and range, part and parallel for upload and abort, page for list", s.Do)
	case sized && s.Size == nil:
		return fmt.Errorf("%s needs a size", s.Do)
	case s.Do == "put" && !s.Size.Within(0, MaxPart), s.Do == "range" && !s.Size.Within(1, MaxPart):
		return fmt.Errorf("%s: expected sizes up to 5GiB, and no empty range", s.Do)
	case s.Parallel < 0 || s.Parallel > 64 || s.Page < 0 || s.Page > 1000:
		return errors.New("expected parallel from 1 to 64, and a page from 1 to 1000")
	}
	s.Parallel, s.Page = cmp.Or(s.Parallel, 1), cmp.Or(s.Page, 40)
	if inParts && s.Part == nil {
		s.Part = Sizes{{8 << 20, 8 << 20, 1}}
	}
	return nil
}

func atLine(n *yaml.Node, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d: %w", n.Line, err)
}

// Text returns the keys and steps as a workload file, with all defaults. Mixes that do the same have the same text.
func (m Mix) Text() string {
	field := func(name string, value any) string {
		if text := fmt.Sprint(value); text == "" || text == "0" {
			return ""
		}
		if sizes, ok := value.(Sizes); ok {
			return fmt.Sprintf(", %s: %q", name, sizes)
		}
		return fmt.Sprintf(", %s: %v", name, value)
	}
	var b strings.Builder
	k := m.Keys
	fmt.Fprintf(&b, "keys: {count: %d%s, preload: %d%s}\nmix:\n", k.Count, field("hot", k.Hot), k.Preload, field("size", k.Size))
	for _, s := range m.Steps {
		fmt.Fprintf(&b, "  - {do: %s, weight: %d%s%s", s.Do, s.Weight, field("size", s.Size), field("part", s.Part))
		if s.Part != nil {
			b.WriteString(field("parallel", s.Parallel))
		} else if s.Do == "list" {
			b.WriteString(field("page", s.Page))
		}
		b.WriteString("}\n")
	}
	return b.String()
}
