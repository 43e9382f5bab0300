package clustersettings

import (
	"strings"
	"time"

	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/units"
)

// field connects a setting to its place in Values.
type field = settingtype.Field[Values]

func text(of func(*Values) *string) field            { return settingtype.Text(of) }
func list(of func(*Values) *[]string) field          { return settingtype.List(of) }
func boolean(of func(*Values) *bool) field           { return settingtype.Boolean(of) }
func count(of func(*Values) *int) field              { return settingtype.Count(of) }
func size(of func(*Values) *int) field               { return settingtype.Size(of) }
func bandwidth(of func(*Values) *int) field          { return settingtype.Bandwidth(of) }
func duration(of func(*Values) *time.Duration) field { return settingtype.Duration(of) }

// word is one of a few choices, in any letter case. Any word for true stands for the choice on.
func word(on string, of func(*Values) *string) field {
	parse := func(s string) (string, error) {
		switch isOn, err := units.ParseBool(s); {
		case err != nil:
			return strings.ToLower(s), nil
		case isOn:
			return on, nil
		}
		return "off", nil
	}
	return settingtype.New(of, parse, strings.Clone)
}

func origins(of func(*Values) *[]string) field {
	parse := func(s string) ([]string, error) {
		all := settingtype.Items(s)
		for i, origin := range all {
			all[i] = units.NormalOrigin(origin)
		}
		return all, nil
	}
	return settingtype.New(of, parse, func(all []string) string { return strings.Join(all, ",") })
}
