package vfs

import (
	"cmp"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
)

// Label returns the label of the volume's disk. It is empty for a volume on several disks, or on none. It needs
// neither privileges nor the device file.
func (v Volume) Label() DiskLabel {
	return labelOf(filepath.Join("/sys/block", v.Disk), "/run/udev/data")
}

// labelOf reads the label of a disk in sysfs. A container does not have udev's database.
func labelOf(disk, udevDir string) DiskLabel {
	attribute := func(name string) string { return readLine(filepath.Join(disk, name)) }
	udev := udevProperties(filepath.Join(udevDir, "b"+attribute("dev")))
	serial := udev["ID_SCSI_SERIAL"]
	if udev["ID_BUS"] == "ata" { // udev has asked the disk itself, while sysfs may describe a USB bridge
		serial = udev["ID_SERIAL_SHORT"]
	}
	return DiskLabel{
		// sysfs has only 16 characters of a SATA disk's model.
		Model: cmp.Or(strings.ReplaceAll(udev["ID_MODEL"], "_", " "), attribute("device/model")),
		Serial: cmp.Or(
			serial,
			attribute("device/serial"), // NVMe
			attribute("serial"),        // virtio
			unitSerial(filepath.Join(disk, "device/vpd_pg80")),
			udev["ID_SERIAL_SHORT"], // last, because for SAS it is the WWN
		),
	}
}

func udevProperties(file string) map[string]string {
	properties := map[string]string{}
	for line := range strings.Lines(readLine(file)) {
		if property, ok := strings.CutPrefix(line, "E:"); ok {
			name, value, _ := strings.Cut(property, "=")
			properties[name] = strings.TrimSpace(value)
		}
	}
	return properties
}

// unitSerial reads the SCSI page "Unit Serial Number", which SATA disks have too.
func unitSerial(file string) string {
	const headerSize, pageCode = 4, 0x80
	page, _ := os.ReadFile(file)
	if len(page) < headerSize || page[1] != pageCode {
		return ""
	}
	end := headerSize + int(binary.BigEndian.Uint16(page[2:]))
	if end > len(page) {
		return ""
	}
	return strings.Trim(string(page[headerSize:end]), " \x00")
}
