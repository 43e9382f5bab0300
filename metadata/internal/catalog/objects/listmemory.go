package objects

// pairBytes is about the memory that a header or tag takes besides its text.
const pairBytes = 48

func (q ListQuery) isFull(entries, bytes int) bool {
	return entries == q.Limit || q.MaxBytes > 0 && bytes >= q.MaxBytes
}

// trim removes what the query does not ask for from an entry, and returns the memory of the rest.
func (q ListQuery) trim(key string, headers *Headers, tags *Tags) (bytes int) {
	if q.OnlyHeader != nil {
		*headers, *tags = headers.only(q.OnlyHeader), nil
	}
	if q.MaxBytes == 0 {
		return 0
	}
	for name, value := range *headers {
		bytes += pairBytes + len(name) + len(value)
	}
	for name, value := range *tags {
		bytes += pairBytes + len(name) + len(value)
	}
	return bytes + len(key)
}

// only returns a new map if it leaves anything out, because a map does not shrink.
func (h Headers) only(keeps func(name string) bool) Headers {
	all := true
	for name := range h {
		all = all && keeps(name)
	}
	if all {
		return h
	}
	kept := Headers{}
	for name, value := range h {
		if keeps(name) {
			kept[name] = value
		}
	}
	return kept
}
