package miniocompat

import (
	"cmp"
	"errors"
	"fmt"
	"os/user"
	"strconv"
)

// defaultID is what MinIO's image gives a user or group that it does not know.
const defaultID = "1000"

// Account is the user that root continues as.
type Account struct {
	Name     string
	UID, GID int
}

func (s *Server) applyAccount() error {
	name, group, uid, gid := s.env.take("MINIO_USERNAME"), s.env.take("MINIO_GROUPNAME"), s.env.take("MINIO_UID"), s.env.take("MINIO_GID")
	if name == "" || group == "" {
		if name+group+uid+gid != "" {
			s.warn("MINIO_USERNAME, MINIO_GROUPNAME, MINIO_UID and MINIO_GID are ignored, because the user changes only if the first two are both set")
		}
		return nil
	}
	if u, err := user.Lookup(name); err == nil {
		uid = cmp.Or(uid, u.Uid)
	}
	if g, err := user.LookupGroup(group); err == nil {
		gid = cmp.Or(gid, g.Gid)
	}
	a := Account{Name: name}
	var errUID, errGID error
	a.UID, errUID = parseID("MINIO_UID", uid)
	a.GID, errGID = parseID("MINIO_GID", gid)
	s.Account = &a
	return errors.Join(errUID, errGID)
}

func parseID(variable, text string) (int, error) {
	id, err := strconv.ParseUint(cmp.Or(text, defaultID), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%s must be a number, such as 1000, not %.40q", variable, text)
	}
	return int(id), nil
}
