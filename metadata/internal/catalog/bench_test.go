package catalog

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// cpuTime returns the CPU time that this process has used. Unlike elapsed time, it is not inflated on a busy
// machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkApply measures the state machine alone, with 64 commands in each log entry.
func BenchmarkApply(b *testing.B) {
	kinds := map[string]func(s *bench, ref objects.UploadRef, i uint64) txn.Command{
		"createUpload": func(_ *bench, ref objects.UploadRef, i uint64) txn.Command {
			ref.ID = testUpload(1000 + i)
			return &objects.CreateUpload{Upload: objects.Upload{UploadRef: ref}}
		},
		"commitPart": func(s *bench, ref objects.UploadRef, i uint64) txn.Command {
			return commitOf(ref, testPart(layout.PartNumber(i%10000), 5<<20, s.attempt(i)))
		},
		"putObject": func(s *bench, _ objects.UploadRef, i uint64) txn.Command {
			return &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: fmt.Sprint(i), ID: testUpload(1000 + i), Part: testPart(0, 1, s.attempt(i))}}
		},
	}
	kinds["putObjectWithFeed"] = kinds["putObject"]
	for name, make := range kinds {
		b.Run(name, func(b *testing.B) {
			s := newStockedBench(b)
			ref := s.open(1, "k")
			s.must(&RaiseVersion{To: txn.Version7})
			if name == "putObjectWithFeed" {
				s.must(&feeds.Subscribe{Request: testRequest(900), Bucket: "b", Kind: objects.ConsumerNotification, Document: []byte{feeds.SubscriptionForm}, Subscriptions: []objects.Subscription{{Target: "hook"}}})
			}
			before := cpuTime()
			b.ResetTimer()
			for i := 0; i < b.N; i += 64 {
				var commands []txn.Command
				for j := range 64 {
					commands = append(commands, make(s, ref, uint64(i+j)))
				}
				s.apply(commands...)
			}
			b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N), "cpu-us/op")
		})
	}
}

// BenchmarkComplete measures applying CompleteUpload to an upload of 10,000 parts, which is the slowest of all
// commands. The cases list all parts, every second part, or one part; unlisted parts become garbage. The last case
// lists one part with the command that older releases wrote (ByRow).
func BenchmarkComplete(b *testing.B) {
	for _, of := range []struct {
		name  string
		step  int // the command lists every step-th part
		byRow bool
	}{{name: "all", step: 1}, {name: "half", step: 2}, {name: "one", step: partsPerUpload}, {"one-by-row", partsPerUpload, true}} {
		b.Run(of.name, func(b *testing.B) {
			s := newStockedBench(b)
			cpu := time.Duration(0)
			for n := range b.N {
				b.StopTimer()
				ref := s.open(uint64(n+1), "k")
				complete := objects.CompleteUpload{UploadRef: ref}
				for from := 0; from < partsPerUpload; from += txn.MaxBatchCommands {
					var commits []txn.Command
					for i := from; i < min(partsPerUpload, from+txn.MaxBatchCommands); i++ {
						commits = append(commits, commitOf(ref, scalePart(i, s.attempt(uint64(n*partsPerUpload+i)))))
					}
					s.apply(commits...)
				}
				for i := 0; i < partsPerUpload; i += of.step {
					complete.Parts = append(complete.Parts, objects.CompletePart{Number: layout.PartNumber(i)})
				}
				before := cpuTime()
				b.StartTimer()
				s.must(&objects.CompleteUploadCommand{Request: testRequest(uint64(n)), CompleteUpload: complete, ByRow: of.byRow})
				cpu += cpuTime() - before
			}
			b.ReportMetric(float64(cpu.Microseconds())/1000/float64(b.N), "cpu-ms/op")
		})
	}
}

const partsPerUpload = 10_000

// scalePart returns a part with realistic values, which do not compress well across rows.
func scalePart(i int, attempt layout.AttemptID) objects.Part {
	p := testPart(layout.PartNumber(i%partsPerUpload), 5<<20, attempt)
	p.Modified = time.UnixMicro(1_700_000_000_000_000 + int64(i)*7_919_137%1_000_000_000_000).UTC()
	p.Layout.Group = layout.GroupID(i % 2)
	r := rand.New(rand.NewPCG(uint64(i), 0))
	r.Shuffle(len(p.Layout.Slots), func(a, b int) {
		p.Layout.Slots[a], p.Layout.Slots[b] = p.Layout.Slots[b], p.Layout.Slots[a]
	})
	return p
}
