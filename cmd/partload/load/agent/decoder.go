package agent

import (
	"bufio"
	"encoding/json"
	"io"
)

// maxMessage limits one message. The largest is a report.
const maxMessage = 32 << 20

// decoder reads one message from each line.
type decoder struct{ lines *bufio.Scanner }

func newDecoder(r io.Reader) *decoder {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxMessage)
	return &decoder{lines}
}

// Decode reads the next message. It returns io.EOF at the end of the input.
func (d *decoder) Decode(m *message) error {
	if d.lines.Scan() {
		return json.Unmarshal(d.lines.Bytes(), m)
	}
	if err := d.lines.Err(); err != nil {
		return err
	}
	return io.EOF
}
