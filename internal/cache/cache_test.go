package cache

import (
	"strconv"
	"testing"
)

func TestSizeStaysWithinTheLimit(t *testing.T) {
	var m Map[string, int]
	for i := range 1000 {
		m.Put(strconv.Itoa(i), i, 10, 100)
		if got, ok := GetBytes(&m, []byte(strconv.Itoa(i))); !ok || got != i {
			t.Fatalf("the entry %d that was just stored is %d, %t", i, got, ok)
		}
	}
	if len(m.entries) != 10 || m.Size() != 100 {
		t.Errorf("%d entries of size %d, want 10 of 100", len(m.entries), m.Size())
	}
}

func TestPutReplacesAnEntry(t *testing.T) {
	var m Map[string, int]
	m.Put("other", 1, 10, 100)
	m.Put("key", 1, 90, 100)
	m.Put("key", 2, 80, 100)
	if got, _ := m.Get("key"); got != 2 || m.Size() != 90 {
		t.Errorf("value %d and size %d, want 2 and 90", got, m.Size())
	}
	m.Put("key", 3, 101, 100)
	if got, ok := m.Get("key"); ok || m.Size() != 10 {
		t.Errorf("after a value above the limit: %d, %t, size %d", got, ok, m.Size())
	}
}

func TestTakeRemovesAnEntry(t *testing.T) {
	var m Map[string, int]
	m.Put("a", 1, 5, 10)
	if v, ok := m.Take("a"); v != 1 || !ok || m.Size() != 0 {
		t.Errorf("Take = %d, %t, leaving a size of %d", v, ok, m.Size())
	}
	if _, ok := m.Take("a"); ok {
		t.Error("the entry was taken twice")
	}
}
