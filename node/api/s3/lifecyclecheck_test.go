package s3

import (
	"testing"

	"github.com/partstore/partstore/metadata"
)

// A rule needs cluster version 7 exactly if earlier releases would read only a part of it.
func TestNewLifecycleRulesNeedVersion7(t *testing.T) {
	const days = "<Expiration><Days>1</Days></Expiration>"
	for rule, want := range map[string]metadata.Version{
		"<Prefix>a</Prefix>" + days: 0,
		"<Filter><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan></Filter>" + days:                               0,
		"<Filter/><Transition><Days>1</Days><StorageClass>STANDARD_IA</StorageClass></Transition>":               0,
		"<Filter/><Transition><Days>0</Days><StorageClass>STANDARD_IA</StorageClass></Transition>":               metadata.Version7,
		"<Filter><ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></Filter>" + days:                               metadata.Version7,
		"<Filter><Tag><Key>k</Key><Value/></Tag></Filter>" + days:                                                metadata.Version7,
		"<Filter><And><Prefix/><Tag><Key>k</Key><Value/></Tag></And></Filter>" + days:                            metadata.Version7,
		"<Filter/><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>": metadata.Version7,
	} {
		rules, err := Settings{}.Lifecycle(marked([]byte("<LifecycleConfiguration><Rule>" + rule + "</Rule></LifecycleConfiguration>")))
		if err != nil || len(rules) != 1 || rules[0].Since != want {
			t.Errorf("%s: %+v, %v; want version %d", rule, rules, err, want)
		}
	}
}
