// Package miniocompat translates MinIO's command line, environment variables and directory
// conventions into Partstore's settings.
//
// Invariants:
//
//   - Every argument and MINIO_* variable is applied, named in a warning, or refused. It is refused
//     if ignoring it would weaken security or redundancy.
//   - The default root key never opens a directory that last ran with another key.
//   - A start never saves MINIO_KMS_SECRET_KEY, which never replaces the generated key-encryption keys.
//   - No file of the user is moved or deleted.
package miniocompat

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/transfer/target"
)

// Addresses of the listeners that MinIO does not have.
const (
	DefaultAdmin = "127.0.0.1:7073"
	FreePort     = "127.0.0.1:0"
)

// LiveDelay limits how long /minio/health/live waits for the node to be ready. Test containers
// send requests as soon as it succeeds, but a liveness probe must not interrupt a long recovery.
const LiveDelay = 15 * time.Second

// Settings are values by the keys of partd's configuration file.
type Settings map[string]string

// Server is one start of "minio server".
type Server struct {
	Settings Settings
	Sources  map[string]string // by setting, the variable of MinIO that gave its value
	Warnings []string
	Alone    bool // neither the settings nor the data directory name another node

	ImplicitKey bool // no root key is set or stored, so it is MinIO's default

	Webhooks        []target.Webhook
	RemovedWebhooks []string // names of those that only an earlier start had
	Account         *Account // nil: the user does not change

	// Volume is the absolute path of DIR if that is or was a MinIO volume. The data directory is then inside it.
	Volume string
	KMSKey string // the key of the volume's encrypted files, with its name

	folderRoot    string    // the directory whose empty folders become buckets, or ""
	env           variables // those that have not been read yet
	folders       []string  // that become buckets, and are removed
	borrowed      []string  // that become buckets, and that the node goes on to use itself
	defaultKey    bool
	kmsKeyID      string // for kmsKeyNote
	defaultExpiry string // for expiryNote
}

// NewServer combines a command line and the environment with native, the Partstore settings that
// the user gave. Arguments override those, and they override MinIO's variables. secretsDir is where
// a container's secrets are mounted, or "". NewServer changes nothing on disk.
func NewServer(args Arguments, environ []string, native Settings, secretsDir string) (*Server, error) {
	s := &Server{Settings: Settings{}, Sources: map[string]string{}, env: readVariables(environ)}
	maps.Copy(s.Settings, native)
	missingFile, err := s.applyConfigFile(secretsDir != "")
	if err != nil {
		return nil, err
	}
	if err := s.applyArguments(args); err != nil {
		return nil, errors.Join(err, s.reviewMissingFile(missingFile))
	}
	if err := s.findVolume(); err != nil {
		return nil, err
	}
	s.Alone = s.isAlone()
	err = errors.Join(s.applyVariables(), s.applyRootKey(secretsDir), s.reviewMissingFile(missingFile), s.applyCertificates(args.certsDir),
		s.applyEncryption(secretsDir), s.applyWebhooks(), s.applyUploadExpiry(), s.applyAccount(), s.applyDefaultBuckets(), s.findFolders())
	if err := errors.Join(err, s.reviewUnread()); err != nil {
		return nil, err
	}
	defaults := Settings{
		"s3_listen": ":9000", "cors_origins": "*", "allow_short_secrets": "true", "qingstor_listen": FreePort,
		"minio_admin_api": "true",
		"s3_acl_headers":  "ignore", "s3_max_put_size": "5TiB", "max_upload_idle": s.defaultExpiry,
	}
	if s.Alone { // other nodes could not reach these ports
		defaults["peer_listen"], defaults["gossip_listen"] = FreePort, FreePort
	}
	for key, value := range defaults {
		s.Settings[key] = cmp.Or(s.Settings[key], value)
	}
	return s, nil
}

func (s *Server) isAlone() bool {
	peers, errPeers := datadir.LoadPeers(s.dir())
	stored, errSecrets := datadir.LoadSecrets(s.dir())
	return errPeers == nil && errSecrets == nil && len(peers)+len(stored.Seeds) == 0 && s.Settings["seeds"] == ""
}

func (s *Server) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

// set applies a value from source, unless the setting already has one.
func (s *Server) set(key, value, source string) {
	switch old := s.Settings[key]; {
	case value == "" || value == old:
	case old == "":
		s.Settings[key], s.Sources[key] = value, source
	default:
		s.warn("%s is ignored because another argument or setting determines %s", source, key)
	}
}

// addBucket adds NAME or NAME:download to the buckets setting, unless that lists the name.
func (s *Server) addBucket(name, option string) {
	listed := splitList(s.Settings["buckets"])
	if !slices.ContainsFunc(listed, func(item string) bool { return item == name || strings.HasPrefix(item, name+":") }) {
		s.Settings["buckets"] = strings.Join(append(listed, name+option), ",")
	}
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) })
}
