package history

import "testing"

var (
	locked, overQuota = Output{Outcome: Locked}, Output{Outcome: OverQuota}

	governed, complying = Lock{Mode: Governance, Until: 10}, Lock{Mode: Compliance, Until: 10}
)

func onVersion(kind Kind, id string) Input {
	return Input{Kind: kind, Bucket: "b", Key: k, Version: id}
}

func inBucket(in Input) Input {
	in.Bucket = "b"
	return in
}

func bypassing(in Input) Input {
	in.Bypass = true
	return in
}

func withLock(in Input, l Lock) Input {
	in.Lock = l
	return in
}

func withID(out Output, id string) Output {
	out.Version = id
	return out
}

func asMarker(out Output, id string) Output {
	out.Version, out.Marker = id, true
	return out
}

func (s *script) putVersion(p Part, id string, l Lock) {
	s.do(withLock(inBucket(putObject(p)), l), withID(stored(p), id))
}

func (s *script) quota(q Quota) { s.do(Input{Kind: SetQuota, Bucket: "b", Quota: q}, done) }

func (s *script) versions(list ...Version) {
	s.do(Input{Kind: ListVersions, Bucket: "b"}, Output{Outcome: OK, Versions: list})
}

func (s *script) openWith(p Part) {
	in, out := initiate(u)
	s.do(inBucket(in), out)
	s.do(inBucket(on(PutPart, u, p)), stored(p))
}

func TestVersionedHistories(t *testing.T) {
	put := func(p Part) Input { return inBucket(putObject(p)) }
	elsewhere := Input{Kind: PutObject, Bucket: "b", Key: "other", Parts: []Part{b1}}
	tests := []struct {
		name         string
		linearizable bool
		make         func(s *script)
	}{
		{"removing a marker uncovers the version below", true, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.do(onVersion(DeleteObject, ""), asMarker(done, "2"))
			s.do(onVersion(GetObject, ""), asMarker(missing, "2"))
			s.do(onVersion(GetObject, "1"), withID(reads(a1.ETag, a1), "1"))
			s.do(onVersion(DeleteObject, "2"), asMarker(done, ""))
			s.do(onVersion(GetObject, ""), withID(reads(a1.ETag, a1), "1"))
		}},
		{"a listing reveals the IDs of writes without a response", true, func(s *script) {
			s.do(put(a1), lost)
			s.do(onVersion(DeleteObject, ""), lost)
			s.versions(Version{k, "2", a1.ETag}, Version{k, "1", ""})
			s.do(onVersion(DeleteObject, "2"), done)
			s.versions(Version{k, "1", ""})
		}},
		{"a write without a response uses up the quota", true, func(s *script) {
			s.quota(Quota{Objects: 1})
			s.do(put(a1), lost)
			s.do(elsewhere, overQuota)
		}},
		{"governance yields to bypass, and a locked key can be overwritten", true, func(s *script) {
			s.putVersion(a1, "1", governed)
			s.putVersion(b1, "2", Lock{})
			s.do(onVersion(DeleteObject, "1"), locked)
			s.do(withLock(onVersion(SetRetention, "1"), complying), locked)
			s.do(withLock(onVersion(SetRetention, "1"), Lock{Mode: Governance, Until: 11}), done)
			s.do(bypassing(onVersion(DeleteObject, "1")), done)
		}},
		{"a full bucket allows Complete and deletes", true, func(s *script) {
			s.openWith(large1)
			s.quota(Quota{Bytes: 1})
			s.do(elsewhere, overQuota)
			s.do(inBucket(on(Complete, u, large1)), withID(became(large1), "1"))
			s.do(onVersion(DeleteObject, ""), asMarker(done, "2"))
			s.do(onVersion(DeleteObject, "1"), done)
			s.do(elsewhere, withID(stored(b1), "3"))
		}},

		{"a duplicated put adds two versions", false, func(s *script) {
			s.do(put(a1), lost)
			s.versions(Version{k, "2", a1.ETag}, Version{k, "1", a1.ETag})
		}},
		{"a duplicated delete adds two markers", false, func(s *script) {
			s.do(onVersion(DeleteObject, ""), asMarker(done, "1"))
			s.versions(Version{k, "2", ""}, Version{k, "1", ""})
		}},
		{"a repeated Complete reports another ID", false, func(s *script) {
			s.openWith(a1)
			s.do(inBucket(on(Complete, u, a1)), withID(became(a1), "1"))
			s.do(inBucket(on(Complete, u, a1)), withID(became(a1), "2"))
		}},
		{"a put reports no ID", false, func(s *script) { s.putVersion(a1, "", Lock{}) }},
		{"two versions share an ID", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.putVersion(b1, "1", Lock{})
		}},
		{"an overwrite loses the old version", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.putVersion(b1, "2", Lock{})
			s.do(onVersion(GetObject, "1"), missing)
		}},
		{"a listing is in the wrong order", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.putVersion(b1, "2", Lock{})
			s.versions(Version{k, "1", a1.ETag}, Version{k, "2", b1.ETag})
		}},
		{"a deleted version returns", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.do(onVersion(DeleteObject, "1"), done)
			s.versions(Version{k, "1", a1.ETag})
		}},
		{"compliance yields to bypass", false, func(s *script) {
			s.putVersion(a1, "1", complying)
			s.do(bypassing(onVersion(DeleteObject, "1")), done)
		}},
		{"compliance is shortened", false, func(s *script) {
			s.putVersion(a1, "1", complying)
			s.do(bypassing(withLock(onVersion(SetRetention, "1"), Lock{Mode: Compliance, Until: 9})), done)
		}},
		{"a hold and a concurrent delete both succeed", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.over(withLock(onVersion(SetHold, "1"), Lock{Hold: true}), done, func() {
				s.do(bypassing(onVersion(DeleteObject, "1")), done)
			})
		}},
		{"a read misses an acknowledged lock", false, func(s *script) {
			s.putVersion(a1, "1", Lock{})
			s.do(withLock(onVersion(SetRetention, "1"), governed), done)
			out := withID(reads(a1.ETag, a1), "1")
			out.Lock = &Lock{}
			s.do(onVersion(HeadObject, "1"), out)
		}},
		{"two keys get the last free byte", false, func(s *script) {
			s.quota(Quota{Bytes: 1})
			s.over(elsewhere, withID(stored(b1), "2"), func() { s.putVersion(a1, "1", Lock{}) })
		}},
		{"an open upload is not counted", false, func(s *script) {
			s.quota(Quota{Bytes: 1})
			s.openWith(a1)
			s.do(elsewhere, withID(stored(b1), "1"))
		}},
		{"a refusal is based on stale usage", false, func(s *script) {
			s.quota(Quota{Objects: 1})
			s.putVersion(a1, "1", Lock{})
			s.do(onVersion(DeleteObject, "1"), done)
			s.do(elsewhere, overQuota)
		}},
		{"an upload is refused although its object would fit", false, func(s *script) {
			in, _ := initiate(u)
			s.quota(Quota{Objects: 1})
			s.putVersion(a1, "1", Lock{})
			s.do(inBucket(in), overQuota)
			s.quota(Quota{Objects: 2})
			s.do(inBucket(in), overQuota)
		}},
		{"a refused put takes effect later", false, func(s *script) {
			s.quota(Quota{Objects: 1})
			s.putVersion(a1, "1", Lock{})
			s.do(put(b1), overQuota)
			s.do(onVersion(DeleteObject, "1"), done)
			s.versions(Version{k, "2", b1.ETag})
		}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			s := &script{}
			tc.make(s)
			if s.check(t, tc.linearizable); !tc.linearizable {
				s.ops = s.ops[:len(s.ops)-1] // the last response is the wrong one
				s.check(t, true)
			}
		})
	}
}
