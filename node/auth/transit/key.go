package transit

import (
	"errors"
	"fmt"
	"strings"
)

const maxKeyLength = 255

// Key names a key in a transit engine.
type Key struct{ Mount, Name string }

// ParseKey parses "MOUNT/NAME", or "NAME" for a key in the mount "transit". MOUNT may contain slashes.
// The result of String is at most 255 bytes long, and parses to the same key.
func ParseKey(s string) (Key, error) {
	k := Key{Mount: "transit", Name: s}
	if mount, name, ok := strings.CutLast(s, "/"); ok {
		k = Key{Mount: mount, Name: name}
	}
	if err := k.validate(); err != nil {
		return Key{}, err
	}
	return k, nil
}

// String returns "MOUNT/NAME".
func (k Key) String() string { return k.Mount + "/" + k.Name }

func (k Key) validate() error {
	if len(k.String()) > maxKeyLength {
		return fmt.Errorf("invalid transit key: MOUNT/NAME is longer than %d bytes", maxKeyLength)
	}
	if !isPath(k.String()) || strings.Contains(k.Name, "/") {
		return errors.New("invalid transit key: write NAME or MOUNT/NAME; " + pathRule)
	}
	// These are never transit engines. Any token may write to cubbyhole, which would store the plaintext.
	switch first, _, _ := strings.Cut(k.Mount, "/"); first {
	case "auth", "cubbyhole", "identity", "sys":
		return fmt.Errorf("invalid transit key: %q is not a transit engine", first)
	}
	return nil
}
