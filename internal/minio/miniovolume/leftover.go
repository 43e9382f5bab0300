package miniovolume

import (
	"log/slog"
	"regexp"
	"strings"
)

// maxLoggedLeftovers limits the leftovers that one S3 view names.
const maxLoggedLeftovers = 1000

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// findLeftover returns a folder with data of a key that has no xl.meta, or "".
func (v *Volume) findLeftover(bucket, key string) string {
	folder, ok := xlFolder(bucket, key)
	if !ok || v.format != FormatXL {
		return ""
	}
	if _, err := v.statFile(folder + "/" + xlMeta); err == nil { // all its versions are hidden
		return ""
	}
	// Most such folders are prefixes, and may be huge, so only the first entries are examined.
	const examined = 16
	entries, _ := v.firstEntries(folder, examined) // the walk reports a folder that cannot be listed
	for _, entry := range entries {
		if !entry.IsDir() || !uuidPattern.MatchString(entry.Name()) {
			continue
		}
		files, _ := v.firstEntries(folder+"/"+entry.Name(), 1)
		if len(files) > 0 && files[0].Type().IsRegular() && strings.HasPrefix(files[0].Name(), "part.") {
			return folder + "/" + entry.Name()
		}
	}
	return ""
}

// LogLeftovers makes the listings of the S3 API name the leftover data that they pass, once for each folder.
// Call it before Transport or Handler.
func (v *Volume) LogLeftovers(log *slog.Logger) { v.leftoverLog = log }

func (s *s3View) logLeftover(folder string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logged[folder] || len(s.logged) == maxLoggedLeftovers {
		return
	}
	if s.logged == nil {
		s.logged = map[string]bool{}
	}
	s.logged[folder] = true
	log := s.volume.leftoverLog.With("volume", s.volume.dir)
	log.Warn("the MinIO volume has data without xl.meta, probably from an interrupted upload; it is not an object, and is not copied", "folder", folder)
	if len(s.logged) == maxLoggedLeftovers {
		log.Warn("further data without xl.meta is not logged")
	}
}
