package main

import "testing"

func TestPrivilegedPortsNeedTheCapability(t *testing.T) {
	const bind = "cap_chown cap_net_bind_service"
	for _, tc := range []struct {
		key, text, ambient, bounding string
		uid                          int
		warns                        bool
	}{
		{"s3_listen", ":443", "", "", 997, true},
		{"console_listen", "[::1]:1023", "", bind, 997, true},
		{"s3_listen", ":443", bind, "", 997, true},
		{"s3_listen", ":443", "", "", 0, true},
		{"s3_listen", ":443", bind, bind, 997, false},
		{"s3_listen", ":443", "", bind, 0, false},
		{"s3_listen", ":1024", "", "", 997, false},
		{"s3_listen", ":0", "", "", 997, false},
		{"s3_listen", "off", "", "", 997, false},
		{"seeds", "node1:443", "", "", 997, false},
	} {
		s := service{properties: map[string]string{"AmbientCapabilities": tc.ambient, "CapabilityBoundingSet": tc.bounding}, account: account{uid: tc.uid}}
		if got := s.portProblems(value{setting: setting{key: tc.key}, text: tc.text}, 1024); (got != nil) != tc.warns {
			t.Errorf("%+v: %q", tc, got)
		}
	}
}
