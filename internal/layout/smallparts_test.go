package layout

import "testing"

func TestTheCopyLimitChoosesTheFormOfASmallPart(t *testing.T) {
	const limit = 16 << 10
	for _, tc := range []struct {
		scheme      Scheme
		down        int
		size        int64
		place, full Scheme // full is zero if PlaceFull must refuse
	}{
		{Scheme{4, 2}, 0, 1, Scheme{1, 2}, Scheme{1, 2}},
		{Scheme{4, 2}, 0, limit, Scheme{1, 2}, Scheme{1, 2}},
		{Scheme{4, 2}, 0, limit + 1, Scheme{4, 2}, Scheme{4, 2}},
		{Scheme{4, 2}, 0, SmallPartSize, Scheme{4, 2}, Scheme{4, 2}},
		{Scheme{4, 2}, 0, -1, Scheme{4, 2}, Scheme{4, 2}},
		{Scheme{4, 2}, 1, SmallPartSize, Scheme{3, 2}, Scheme{1, 2}},
		{Scheme{4, 2}, 1, SmallPartSize + 1, Scheme{3, 2}, Scheme{}},
		{Scheme{2, 2}, 2, SmallPartSize, Scheme{1, 1}, Scheme{}},
		{Scheme{1, 2}, 0, SmallPartSize, Scheme{1, 2}, Scheme{1, 2}},
	} {
		v := testView(t, tc.scheme, tc.scheme.Total(), 1)
		v.CopyLimit = limit
		for _, drive := range v.Groups[0].Slots[:tc.down] {
			v.setUp(drive, false)
		}
		attempt := NewAttemptID(1, 1, 1)
		place, err := Place(v, attempt, tc.size)
		if err != nil || place.Scheme != tc.place || tc.down == 0 && v.SchemeIn(Purpose{Scheme: tc.scheme}, tc.size) != tc.place {
			t.Errorf("%+v: Place = %s, %v", tc, place.Scheme, err)
		}
		full, ok := PlaceFull(v, attempt, tc.size)
		if ok != (tc.full != Scheme{}) || ok && (full.Scheme != tc.full || Layout{Scheme: full.Scheme, Size: tc.size}.NarrowIn(Purpose{Scheme: tc.scheme})) {
			t.Errorf("%+v: PlaceFull = %s, %t", tc, full.Scheme, ok)
		}
		if v.CopyLimit != limit {
			t.Errorf("%+v: the view was changed", tc)
		}
	}
}
