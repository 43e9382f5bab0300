//go:build !linux

package vfs

import "fmt"

// BootID returns "", because only Linux has one.
func BootID() string { return "" }

// VolumeOf finds out what a directory is stored on.
func VolumeOf(dir string) (Volume, error) {
	dev, err := Device(dir)
	if err != nil {
		return Volume{}, err
	}
	name := fmt.Sprint(dev)
	return Volume{FileSystem: name, Space: name, Disk: name}, nil
}

// Label returns an empty label, because only Linux gives one.
func (Volume) Label() DiskLabel { return DiskLabel{} }
