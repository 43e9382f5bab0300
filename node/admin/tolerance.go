package admin

// Tolerance is how many more drives, or else nodes, can fail at the same time without losing an
// acknowledged write, whichever they are.
type Tolerance struct {
	Drives int `json:"drives"`
	Nodes  int `json:"nodes"`
	// DataDrives is Drives for the chunks alone. It is higher if the registry is the limit.
	DataDrives int `json:"data_drives"`
	// Hosts is Nodes for failures of whole hosts. It is absent unless it is lower, because nodes share a host.
	Hosts *int `json:"hosts,omitempty"`
	// IfSeparate is what the cluster would tolerate if no drives shared a disk. It is absent unless that is more.
	IfSeparate *Tolerance `json:"if_separate,omitempty"`
}
