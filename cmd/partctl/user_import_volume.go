package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/node/admin"
)

// readVolumeIdentities puts the identities of the MinIO volume in dir into a request.
func readVolumeIdentities(getenv func(string) string, dir string, r *admin.UserImport) error {
	const minioDefault = "minioadmin"
	user, errUser := minioVariable(getenv, "MINIO_ROOT_USER", "MINIO_ACCESS_KEY")
	password, errPassword := minioVariable(getenv, "MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY")
	kmsKey, errKey := minioVariable(getenv, "MINIO_KMS_SECRET_KEY", "MINIO_KMS_MASTER_KEY")
	if err := errors.Join(errUser, errPassword, errKey); err != nil {
		return err
	}
	r.RootUser = cmp.Or(r.RootUser, user)
	v, err := miniovolume.Open(dir, miniovolume.Keys{
		KMSSecretKey: kmsKey, RootUser: cmp.Or(r.RootUser, minioDefault), RootPassword: cmp.Or(password, minioDefault),
	})
	if err != nil {
		return err
	}
	defer func() { _ = v.Close() }()
	if r.Archive, err = v.ExportIdentities(); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if len(r.Archive) > admin.MaxIdentityArchive {
		return fmt.Errorf("%s: the compressed identities are larger than %s; delete unused ones in MinIO", dir, size(admin.MaxIdentityArchive))
	}
	return nil
}

// minioVariable returns the value of the first variable that is set. NAME_FILE names a file with the value of NAME.
func minioVariable(getenv func(string) string, names ...string) (string, error) {
	const maxSize = 4096
	for _, name := range names {
		if path := getenv(name + "_FILE"); path != "" {
			text, err := readAtMost(strings.NewReader(""), path, maxSize+1)
			if err == nil && len(text) > maxSize {
				err = fmt.Errorf("the file is larger than %s", size(maxSize))
			}
			if err == nil {
				return strings.TrimSpace(string(text)), nil
			}
			// MinIO's image sets these variables to relative names, whether or not the files exist.
			if !errors.Is(err, os.ErrNotExist) || strings.ContainsAny(path, `/\`) {
				return "", fmt.Errorf("%s_FILE: %w", name, err)
			}
		}
		if value := getenv(name); value != "" {
			return value, nil
		}
	}
	return "", nil
}
