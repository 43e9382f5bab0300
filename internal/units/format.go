package units

import "fmt"

// FormatBytes rounds a size to one decimal place of KiB or a larger unit: "0.5 KiB", "12.0 GiB".
func FormatBytes(n int64) string {
	size, unit := float64(n)/1024, 0
	for ; size >= 1024; unit++ {
		size /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", size, "KMGTPE"[unit])
}
