package miniovolume

// UnknownETag is the ETag that Listed gives a version whose real one cannot be read.
const UnknownETag = unknownETag

// Listed returns the versions of o as a migration indexes them. A key whose versions are unknown has one, which is
// unreadable.
func (o Object) Listed() (listed []Version) {
	for _, v := range visibleObject(o).Versions {
		listed = append(listed, visibleVersion(v))
	}
	return listed
}
