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
	user, password, errRoot := minioRootKey(getenv)
	kmsKey, errKey := minioVariable(getenv, "MINIO_KMS_SECRET_KEY", "MINIO_KMS_MASTER_KEY")
	if err := errors.Join(errRoot, errKey); err != nil {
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

// minioRootKey returns the first complete pair of variables, or else the first half of one. It never mixes two pairs.
func minioRootKey(getenv func(string) string) (user, password string, _ error) {
	for _, names := range [][2]string{{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}, {"MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"}} {
		id, errID := minioVariable(getenv, names[0])
		secret, errSecret := minioVariable(getenv, names[1])
		if err := errors.Join(errID, errSecret); err != nil {
			return "", "", err
		}
		if id != "" && secret != "" {
			return id, secret, nil
		}
		if user == "" && password == "" {
			user, password = id, secret
		}
	}
	return user, password, nil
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
