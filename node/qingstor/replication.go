package qingstor

import (
	"cmp"

	"github.com/partstore/partstore/node/object"
)

type replication struct {
	Rules []struct {
		ID      string `json:"id"`
		Status  string `json:"status"`
		Filters struct {
			Prefix string `json:"prefix"`
		} `json:"filters"`
		DeleteMarker string `json:"delete_marker,omitempty"`
		SyncMarker   string `json:"sync_marker,omitempty"`
		Destination  struct {
			Bucket       string `json:"bucket"`
			StorageClass string `json:"storage_class,omitempty"`
			Zone         string `json:"zone,omitempty"`
		} `json:"destination"`
	} `json:"rules"`
}

func checkReplication(_ *call, text []byte) (any, error) {
	l, err := readSetting[replication](text)
	if err == nil && len(l.Rules) == 0 {
		err = object.Refuse(errInvalidRequest, "At least one rule is required")
	}
	for i := range l.Rules {
		l.Rules[i].Status = cmp.Or(l.Rules[i].Status, "ENABLED")
	}
	return l, err
}
