package miniocompat

import (
	"path/filepath"

	"github.com/partstore/partstore/node/datadir"
)

// findVolume moves the data directory into a dot folder if DIR is, or once was, a MinIO volume. The node's own
// folders then cannot collide with buckets, and nothing that it does to its directory affects MinIO's files.
func (s *Server) findVolume() error {
	dir := s.dir()
	inner, err := datadir.InVolume(dir)
	if s.folderRoot = dir; err != nil || inner == dir {
		return err
	}
	s.Settings["data_dir"] = inner
	freed, err := datadir.VolumeFreed(inner)
	if err != nil || !freed && !datadir.HasMinIOFiles(inner) { // the user has deleted MinIO's files
		return err
	}
	if !freed {
		s.folderRoot = "" // the folders are MinIO's buckets
	}
	s.Volume, err = filepath.Abs(dir)
	return err
}
