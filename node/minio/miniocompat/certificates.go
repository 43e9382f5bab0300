package miniocompat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// applyCertificates enables TLS if the certificate directory has a certificate or a key. The node
// refuses to start if the other is missing.
func (s *Server) applyCertificates(given string) error {
	dir := given
	if dir == "" {
		if dir = filepath.Join(s.env["HOME"], ".minio", "certs"); s.env["HOME"] == "" || !exists(dir) {
			return nil
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the certificate directory: %w", err)
	}
	if cert, key := filepath.Join(dir, "public.crt"), filepath.Join(dir, "private.key"); exists(cert) || exists(key) {
		s.set("client_tls_cert", cert, cert)
		s.set("client_tls_key", key, key)
	}
	plain := s.Settings["client_tls_cert"] == ""
	for _, e := range entries {
		switch sub := filepath.Join(dir, e.Name()); {
		case e.Name() == "CAs":
			if !isEmptyTree(sub) && !strings.Contains(s.env["SSL_CERT_DIR"], sub) {
				s.warn("%s is ignored; to trust these CAs, add the directory to SSL_CERT_DIR", sub)
			}
		case strings.HasPrefix(e.Name(), ".."), !exists(filepath.Join(sub, "public.crt")): // Kubernetes links secrets through ..data
		case plain:
			return fmt.Errorf("certificates in subdirectories are not supported: move the files of %s to %s", sub, dir)
		default:
			s.warn("the certificate in %s is ignored; use one certificate for all host names", sub)
		}
	}
	if plain && given != "" {
		s.warn("--certs-dir: %s has no public.crt and private.key, so the server uses plain HTTP", dir)
	}
	return nil
}
