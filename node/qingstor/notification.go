package qingstor

import "github.com/partstore/partstore/node/object"

type notifications struct {
	List []struct {
		ID      string         `json:"id"`
		Events  []string       `json:"event_types"`
		Func    string         `json:"cloudfunc"`
		Args    map[string]any `json:"cloudfunc_args,omitempty"`
		Filters texts          `json:"object_filters,omitempty"`
		URL     string         `json:"notify_url,omitempty"`
	} `json:"notifications"`
}

func checkNotification(_ *call, text []byte) (any, error) {
	l, err := readSetting[notifications](text)
	if err == nil && len(l.List) == 0 {
		err = object.Refuse(errInvalidRequest, "At least one notification is required")
	}
	return l, err
}
