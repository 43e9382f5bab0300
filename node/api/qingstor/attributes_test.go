package qingstor

import (
	"fmt"
	"strings"
	"testing"
)

func TestObjectAttributesReadOnlyTheirPageOfParts(t *testing.T) {
	const parts = 100
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""))
	for n := range parts { // appended parts may be small
		b.must(testKey, byQingStor("POST", fmt.Sprintf("/mybucket/k?append&position=%d", n), "x"))
	}
	page := byS3("GET", "/mybucket/k?attributes", "",
		"X-Amz-Object-Attributes: ObjectParts", "X-Amz-Max-Parts: 2", "X-Amz-Part-Number-Marker: 50")
	b.must(testKey, page) // the offsets of the parts are cached
	var body string
	rows := b.registry.RowsRead(func() { body = b.send(testKey, page).Body.String() })
	if rows >= parts/2 || !strings.Contains(body, fmt.Sprintf("<PartsCount>%d<", parts)) || !strings.Contains(body, "<PartNumber>52<") {
		t.Errorf("read %d rows for %s", rows, body)
	}
}
