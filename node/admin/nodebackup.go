package admin

import (
	"context"
	"encoding/json"
	"io"
	"io/fs"

	"github.com/partstore/partstore/internal/layout"
)

// NodeBackup starts the backup of a single node.
type NodeBackup struct {
	// Hold names the node's promise to free no chunk. It expires after HoldSeconds unless it is renewed.
	Hold        string     `json:"hold"`
	HoldSeconds int        `json:"hold_seconds"`
	Node        BackupNode `json:"node"`
}

// BackupNode is everything that a node needs besides its registry and its chunks.
type BackupNode struct {
	Release  string          `json:"release"`
	Identity json.RawMessage `json:"identity"` // node.json
	Secrets  json.RawMessage `json:"secrets"`  // secrets.json
	// AllSecrets also has those that come from the settings.
	AllSecrets json.RawMessage `json:"all_secrets"`
	AdminToken string          `json:"admin_token,omitempty"` // the one that the node generated

	// Notes are the files that "partd server" keeps in the data directory, by name.
	Notes map[string]string `json:"notes,omitempty"`

	// Addresses are the values of advertise and the listen settings, by setting.
	Addresses map[string]string `json:"addresses,omitempty"`
	// AdminAddr and TokenSetting let a restore reach the node that it has started.
	AdminAddr    string `json:"admin_addr,omitempty"`
	TokenSetting string `json:"token_setting,omitempty"` // admin_token, which replaces AdminToken

	User string `json:"user,omitempty"` // the account that runs the node, if it has a name
	UID  int    `json:"uid"`
	GID  int    `json:"gid"`

	DataDir string        `json:"data_dir"`
	Drives  []BackupDrive `json:"drives"`

	SettingsFile string            `json:"settings_file,omitempty"`
	Files        []BackupFile      `json:"files,omitempty"`       // the settings file and the files that settings name
	Unreadable   []string          `json:"unreadable,omitempty"`  // what the settings lack, and why
	Omitted      []string          `json:"omitted,omitempty"`     // files with Vault credentials, which a backup must not have
	Environment  map[string]string `json:"environment,omitempty"` // the settings from flags and variables
}

// BackupDrive is a drive of a node.
type BackupDrive struct {
	ID  layout.DriveID `json:"id"`
	Dir string         `json:"dir"`
	// Mount is its mount point, unless it shares the file system of the data directory or of the root directory.
	Mount string `json:"mount,omitempty"`
}

// BackupFile is a file of a node's settings.
type BackupFile struct {
	Path  string      `json:"path"`
	Mode  fs.FileMode `json:"mode"`
	Owned bool        `json:"owned,omitempty"` // by the account that runs the node
	Data  []byte      `json:"data"`
}

// MaxBackupChunks limits the chunks of one request.
const MaxBackupChunks = 8192

// BackupChunksRequest asks for chunks while a hold is in effect.
type BackupChunksRequest struct {
	Hold   string   `json:"hold"`
	Chunks []string `json:"chunks"` // in the form of layout.ChunkID.String
}

// The routes of a node backup. The parameter of the last two is NodeBackup.Hold.
var (
	BeginBackup = changes[None, NodeBackup]("POST /v1/backup/begin", NoEvent, "back up the node with its secrets")
	RenewBackup = reveals[string, None]("POST /v1/backup/renew").parameter("hold,required")
	EndBackup   = reveals[string, None]("POST /v1/backup/end").parameter("hold,required")

	ReadBackupChunks = DownloadEndpoint[BackupChunksRequest](reveals[BackupChunksRequest, None]("POST /v1/backup/chunks"))
)

// BackupChunks returns a stream of those requested chunks that the node can read.
func (c *Client) BackupChunks(ctx context.Context, q BackupChunksRequest) (io.ReadCloser, error) {
	return ReadBackupChunks.Download(ctx, c, q)
}
