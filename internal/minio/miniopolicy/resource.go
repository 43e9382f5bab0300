package miniopolicy

import "strings"

// IsAnyResource reports whether a resource is "*", which MinIO stores as "**".
func IsAnyResource(resource string) bool { return resource != "" && strings.Trim(resource, "*") == "" }
