package admin

import "github.com/partstore/partstore/internal/layout"

// These aliases let other modules name the internal types in the requests of a Client. To parse a value, call its
// UnmarshalText method.
type (
	// NodeID identifies a node.
	NodeID = layout.NodeID

	// StoreID identifies a drive.
	StoreID = layout.DriveID

	// UploadID identifies a multipart upload.
	UploadID = layout.UploadID

	// ErasureScheme is an erasure coding scheme, such as ErasureScheme{Data: 4, Parity: 2}.
	ErasureScheme = layout.Scheme
)
