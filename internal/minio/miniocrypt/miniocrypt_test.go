package miniocrypt

import (
	"bytes"
	"errors"
	"testing"
)

func TestRoundTrip(t *testing.T) {
	for algorithm, size := range map[byte]int{argon2AES: 0, argon2ChaCha20: 1 << 14, pbkdf2AES: 40_000} {
		data := bytes.Repeat([]byte("x"), size)
		message, err := encrypt("password", data, algorithm)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decrypt("password", message); err != nil || !bytes.Equal(got, data) {
			t.Errorf("algorithm %d: %d of %d bytes, %v", algorithm, len(got), size, err)
		}
	}
}

func TestDecryptRefusesWhatIsNotAuthentic(t *testing.T) {
	message, err := encrypt("password", make([]byte, 40_000), pbkdf2AES)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		password string
		data     []byte
		want     error
	}{
		"other password":       {"other", message, ErrWrongPassword},
		"cut after a fragment": {"password", message[:headerSize+1<<14+tagSize], ErrWrongPassword},
		"only a header":        {"password", message[:headerSize], ErrFormat},
		"plain text":           {"password", bytes.Repeat([]byte("{}"), 50), ErrFormat},
	} {
		if got, err := Decrypt(c.password, c.data); !errors.Is(err, c.want) || got != nil {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

func FuzzDecrypt(f *testing.F) {
	message, err := encrypt("password", []byte("data"), pbkdf2AES)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(message)
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > saltSize && data[saltSize] < pbkdf2AES {
			return // Argon2id is too slow to fuzz
		}
		if got, err := Decrypt("password", data); err == nil && string(got) != "data" {
			t.Errorf("decrypted %q", got)
		}
	})
}
