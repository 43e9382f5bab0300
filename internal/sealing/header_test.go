package sealing

import "testing"

func TestOnlyAWholeHeaderNamesAKey(t *testing.T) {
	const header = "\x01ABCDEFGH"
	id, ok := KeyOf([]byte(header + "ciphertext"))
	if !ok || id.String() != "4142434445464748" || string(encodeHeader(id)) != header {
		t.Errorf("KeyOf = %s, %t, which is encoded as %q", id, ok, encodeHeader(id))
	}
	for _, other := range []string{"", header[:HeaderSize-1], "\x02ABCDEFGH"} {
		if id, ok := KeyOf([]byte(other)); ok {
			t.Errorf("%q names the key %s", other, id)
		}
	}
}
