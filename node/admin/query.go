package admin

import (
	"encoding"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// parameter is a query parameter, and the field of the request that holds it.
type parameter struct {
	name  string
	field []int // empty for the request itself

	required bool // it must be present and not empty
	omitZero bool // clients do not send the zero value
	orEmpty  bool // an empty value is the default, although the field is not a string

	least, most int64 // the range of an integer, unless most is 0
}

// parametersOf returns the fields of a struct that have a tag such as `query:"name,required"`. The
// options are required, omitzero and orempty. A field is a string, bool, integer, time.Duration or
// encoding.TextUnmarshaler. A pointer to one is nil if it is omitted, and only a slice may be repeated.
func parametersOf(t reflect.Type) (all []parameter) {
	if t.Kind() != reflect.Struct {
		return nil
	}
	for _, f := range reflect.VisibleFields(t) {
		if tag := f.Tag.Get("query"); tag != "" {
			all = append(all, parseTag(tag, f.Index))
		}
	}
	return all
}

func parseTag(tag string, field []int) parameter {
	words := strings.Split(tag, ",")
	return parameter{
		name: words[0], field: field,
		required: slices.Contains(words, "required"), omitZero: slices.Contains(words, "omitzero"), orEmpty: slices.Contains(words, "orempty"),
	}
}

func (p parameter) in(request reflect.Value) reflect.Value {
	if len(p.field) == 0 {
		return request
	}
	return request.FieldByIndex(p.field)
}

func (ro *Route) parameterList() string {
	if len(ro.parameters) == 0 {
		return "it has no query parameters"
	}
	var names []string
	for _, p := range ro.parameters {
		names = append(names, p.name)
	}
	return "its query parameters are: " + strings.Join(names, ", ")
}

// encodeQuery also sends false and 0, because earlier releases require some of them.
func (ro *Route) encodeQuery(request reflect.Value) url.Values {
	query := url.Values{}
	for _, p := range ro.parameters {
		switch v := p.in(request); {
		case v.IsZero() && (p.omitZero || v.Kind() == reflect.String || v.Kind() == reflect.Pointer):
		case v.Kind() == reflect.Map:
			maps.Copy(query, v.Interface().(url.Values))
		case v.Kind() == reflect.Slice:
			for _, element := range v.Seq2() {
				query.Add(p.name, formatValue(element))
			}
		default:
			query.Set(p.name, formatValue(reflect.Indirect(v)))
		}
	}
	return query
}

func formatValue(v reflect.Value) string {
	if t, ok := v.Interface().(time.Time); ok {
		return t.Format(time.RFC3339Nano)
	}
	return fmt.Sprint(v)
}

func (ro *Route) decodeQuery(raw string, request reflect.Value) error {
	query, err := url.ParseQuery(raw) // URL.Query would drop the pairs that it cannot parse
	if err != nil {
		return errors.New("the query string is malformed; percent-encode each % and ; in it")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.ContainsFunc(ro.parameters, func(p parameter) bool { return p.name == name }) {
			return fmt.Errorf("%s does not take %.40q, and %s%s", ro.Pattern, name, ro.parameterList(), ro.hint)
		}
	}
	for _, p := range ro.parameters {
		v, empty := p.in(request), query.Get(p.name) == ""
		switch {
		case len(query[p.name]) > 1 && v.Kind() != reflect.Slice:
			return fmt.Errorf("%s is given more than once", p.name)
		case empty && p.required:
			return fmt.Errorf("%s is required", p.name)
		case empty && p.orEmpty:
			continue
		case v.Kind() == reflect.Map: // see withFilter
			v.Set(reflect.ValueOf(query))
			continue
		}
		for _, text := range query[p.name] {
			if err := parseValue(text, v); err != nil {
				return fmt.Errorf("%s %w", p.name, err)
			}
		}
		if p.most > 0 && (v.Int() < p.least || v.Int() > p.most) {
			return fmt.Errorf("%s must be between %d and %d", p.name, p.least, p.most)
		}
	}
	return nil
}

// parseValue sets v, or appends to it. Its error continues a sentence that begins with the parameter's name.
func parseValue(text string, v reflect.Value) (err error) {
	var expected string
	switch into := v.Addr().Interface().(type) {
	case *string:
		*into = text
	case *bool:
		expected = "true or false"
		*into, err = strconv.ParseBool(text)
	case *int, *int64:
		var n int64
		expected = "a whole number"
		n, err = strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
	case *uint64:
		expected = "a whole number that is not negative"
		*into, err = strconv.ParseUint(text, 10, 64)
	case *time.Duration:
		expected = "a duration such as 90s or 12h"
		*into, err = time.ParseDuration(text)
	case *time.Time:
		expected = "an RFC 3339 time, such as 2030-01-31T12:00:00Z"
		*into, err = time.Parse(time.RFC3339, text)
	case encoding.TextUnmarshaler:
		if err := into.UnmarshalText([]byte(text)); err != nil {
			return fmt.Errorf("is invalid: %w", err)
		}
	default: // a slice or a pointer
		element := reflect.New(v.Type().Elem())
		if err = parseValue(text, element.Elem()); v.Kind() == reflect.Slice {
			element = reflect.Append(v, element.Elem())
		}
		v.Set(element)
		return err
	}
	if err != nil {
		return errors.New("must be " + expected)
	}
	return nil
}
