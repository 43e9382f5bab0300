package admin

import "fmt"

// AwaitingData counts the parts of a restored cluster that "partctl backup repair" has not stored yet.
type AwaitingData struct {
	Parts int64 `json:"parts"`
	Bytes int64 `json:"bytes"`
}

func (s *Status) unfinishedRestore() string {
	left := s.AwaitingData
	if left == nil {
		return ""
	}
	return fmt.Sprintf("the restore is not finished: %s (%s) must still be copied from the backup", count(int(left.Parts), "part"), byteSize(left.Bytes)) +
		when(s.Groups.Total == 0, ". Uploads are refused until that begins")
}
