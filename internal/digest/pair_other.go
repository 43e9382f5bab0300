//go:build !amd64

package digest

const fast = false

func blocks(*[4]uint32, *[8]uint32, []byte, []byte) { panic("never called") }

func sha256Blocks(*[8]uint32, []byte) { panic("never called") }
