package s3

import (
	"encoding/xml"
	"testing"
	"time"

	"github.com/partstore/partstore/node/object"
)

// Rules without an ID get one that no other has, and get the same each time.
func TestLifecycleRulesAreNamed(t *testing.T) {
	for range 2 {
		d := lifecycle{}
		for _, id := range []string{"", "rule-2", "", "a"} {
			d.Rules = append(d.Rules, lifecycleRule{ID: id, Prefix: new(string), Status: "Enabled", Abort: &abortion{1}})
		}
		if err := d.check(); err != nil || d.Rules[0].ID != "rule-1" || d.Rules[2].ID != "rule-3" {
			t.Errorf("named %+v, %v", d.Rules, err)
		}
	}
}

// What a document means to those who apply it.
func TestLifecycleIsRead(t *testing.T) {
	var d lifecycle
	if err := parseXML([]byte(`<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status>
		<Filter><And><Prefix>p</Prefix><ObjectSizeGreaterThan>5</ObjectSizeGreaterThan></And></Filter><Expiration><Days>3</Days></Expiration>
		</Rule><Rule><ID>b</ID><Status>Disabled</Status><Prefix/><Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration></Rule></LifecycleConfiguration>`), maxSettingElements, &d); err != nil {
		t.Fatal(err)
	}
	d.Rules[0].Given = 1700000000
	kept, err := xml.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Settings{}.Lifecycle(marked(kept))
	want := []object.LifecycleRule{
		{ID: "a", Prefix: "p", Larger: 5, ExpireDays: 3, Midnights: true, Given: time.Unix(1700000000, 0)},
		{ID: "b", Off: true, ExpireFrom: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Midnights: true, Given: time.Unix(0, 0)},
	}
	if err != nil || len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
		t.Errorf("got %+v, %v", got, err)
	}
}
