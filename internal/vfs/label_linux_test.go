package vfs

import (
	"path/filepath"
	"testing"
)

func TestLabelOf(t *testing.T) {
	sys := t.TempDir()
	shell(t, sys, `mkdir -p udev {sata,usb,sas,nvme,virtio,torn,md}/device
		echo 'ST8000VN004-2M21' >sata/device/model; printf '\0\x80\0\x0a  WKD0A1B2junk' >sata/device/vpd_pg80
		echo 8:16 >usb/dev; echo Bridge >usb/device/model; printf '\0\x80\0\x040000' >usb/device/vpd_pg80
		printf 'S:disk/by-id/x\nE:ID_BUS=ata\nE:ID_MODEL=WDC_WD80EFAX-68KNBN0\nE:ID_SERIAL_SHORT=VAG1\n' >udev/b8:16
		echo 8:32 >sas/dev; printf '\0\x80\0\x04ZA12' >sas/device/vpd_pg80; printf 'E:ID_BUS=scsi\nE:ID_SERIAL_SHORT=5000c500\n' >udev/b8:32
		echo 'Samsung SSD 980   ' >nvme/device/model; echo 'S64A   ' >nvme/device/serial
		printf vol-1 >virtio/serial
		printf '\0\x80\0\x20ZA' >torn/device/vpd_pg80`)
	for disk, want := range map[string]DiskLabel{
		"sata":   {"ST8000VN004-2M21", "WKD0A1B2"},
		"usb":    {"WDC WD80EFAX-68KNBN0", "VAG1"},
		"sas":    {"", "ZA12"},
		"nvme":   {"Samsung SSD 980", "S64A"},
		"virtio": {"", "vol-1"},
		"torn":   {},
		"md":     {},
		"0:44":   {},
	} {
		if got := labelOf(filepath.Join(sys, disk), filepath.Join(sys, "udev")); got != want {
			t.Errorf("%s has the label %+v, want %+v", disk, got, want)
		}
	}
}
