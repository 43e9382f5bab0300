package miniocompat

import (
	"path/filepath"

	"github.com/partstore/partstore/node/datadir"
)

// findVolume moves the data directory into a dot folder if DIR is, or once was, a MinIO volume. The node's own
// folders then cannot collide with buckets, and nothing that it does to its directory affects MinIO's files.
func (s *Server) findVolume() (err error) {
	dir := s.dir()
	if s.folderRoot = dir; datadir.InVolume(dir) == dir {
		return nil
	}
	s.Settings["data_dir"] = datadir.InVolume(dir)
	if !datadir.HasMinIOFiles(s.dir()) && !datadir.VolumeFreed(s.dir()) { // the user has deleted MinIO's files
		return nil
	}
	if !datadir.VolumeFreed(s.dir()) {
		s.folderRoot = "" // the folders are MinIO's buckets
	}
	s.Volume, err = filepath.Abs(dir)
	return err
}
