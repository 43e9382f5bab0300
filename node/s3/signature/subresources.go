package signature

// Version2Signs reports whether a version 2 signature covers a query parameter.
func Version2Signs(parameter string) bool { return subResources[parameter] }
