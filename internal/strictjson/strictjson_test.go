package strictjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

type rule struct {
	Days int `json:"days,omitempty"`
}

type common struct {
	ID string `json:"id"`
}

type document struct {
	common
	Rules []*rule         `json:"rules"`
	Flags map[string]bool `json:"flags"`
	Extra any             `json:"extra"`
}

func TestDecode(t *testing.T) {
	for _, tc := range []struct {
		text     string
		problem  string // part of the error of both functions
		trailing bool
	}{
		{text: `{"id":"a"}`},
		{text: " {\"ID\":\"a\"}\n"},
		{text: `{"id":"a"} {}`, trailing: true},
		{text: `{"id":"a"}]`, trailing: true},
		{text: `{"id":"a"} "`, trailing: true},
		{text: `{"other":1} {}`, problem: `json: unknown field "other"`},
		{text: `{"rules":[{"weeks":1}]}`, problem: `json: unknown field "weeks"`},
		{text: `{"id":`, problem: "unexpected EOF"},
		{text: ``, problem: "EOF"},
	} {
		var whole, first document
		err, firstErr := Decode(strings.NewReader(tc.text), &whole), DecodeFirst([]byte(tc.text), &first)
		if errors.Is(err, ErrTrailingData) != tc.trailing {
			t.Errorf("Decode(%q) = %v; want trailing data: %v", tc.text, err, tc.trailing)
		}
		if tc.problem != "" {
			if !strings.Contains(fmt.Sprint(err), tc.problem) || !strings.Contains(fmt.Sprint(firstErr), tc.problem) {
				t.Errorf("%q: got %v and %v, want %q", tc.text, err, firstErr, tc.problem)
			}
		} else if err != nil && !tc.trailing || firstErr != nil || whole.ID != "a" || first.ID != "a" {
			t.Errorf("%q: got %+v, %v and %+v, %v", tc.text, whole, err, first, firstErr)
		}
	}
}

// A caller that limits the size of its input must be able to recognize that error after the value too.
func TestDecodeWrapsAReadErrorAfterTheValue(t *testing.T) {
	tooLarge := errors.New("too large")
	err := Decode(io.MultiReader(strings.NewReader("{} "), iotest.ErrReader(tooLarge)), new(document))
	if !errors.Is(err, ErrTrailingData) || !errors.Is(err, tooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestWalk(t *testing.T) {
	// Each visit is written as depth:name:type:token, followed by ! if the name is repeated.
	short := strings.NewReplacer("strictjson.", "", "interface {}", "any")
	for text, want := range map[string]string{
		`{"ID":"a","id":"b"}`:                       "1:id:string:a 1:id:string:b!",
		`{"rules":[null,{"Days":1},{"days":2}]}`:    "1:rules:[]*rule:[ 2::*rule:<nil> 2::*rule:{ 3:days:int:1 2::*rule:{ 3:days:int:2",
		`{"flags":{"a":true,"A":true,"\u0061":1}}`:  "1:flags:map[string]bool:{ 2:a:bool:true 2:A:bool:true 2:a:bool:1!",
		`{"extra":[{"a":1e999,"a":2}]}`:             "1:extra:any:[ 2::any:{ 3:a:any:1e999 3:a:any:2!",
		`{"other":{"days":1}}`:                      "1:other:<nil>:{ 2:days:any:1",
		`{"id":[1],"rules":{"days":1}}`:             "1:id:string:[ 2::any:1 1:rules:[]*rule:{ 2:days:any:1",
		`{"skip":{"a":[{}],"b":1},"skip":[[],2,3]}`: "1:skip:<nil>:{ 1:skip:<nil>:[!",
	} {
		var visits []string
		err := Walk([]byte(text), reflect.TypeFor[document](), func(v Value) (bool, error) {
			visit := short.Replace(fmt.Sprintf("%d:%s:%v:%v", v.Depth, v.Name, v.Type, v.Token))
			if v.Repeated {
				visit += "!"
			}
			visits = append(visits, visit)
			return v.Name != "skip", nil
		})
		if got, want := strings.Join(visits, " "), "0::document:{ "+want; err != nil || got != want {
			t.Errorf("%s: %v\n got %s\nwant %s", text, err, got, want)
		}
	}
}

func TestWalkStopsAtTheFirstError(t *testing.T) {
	stop := errors.New("stop")
	var last json.Token
	err := Walk([]byte(`[[1,2,3],4]`), reflect.TypeFor[any](), func(v Value) (bool, error) {
		if last = v.Token; last == json.Number("2") {
			return true, stop
		}
		return true, nil
	})
	if !errors.Is(err, stop) || last != json.Number("2") {
		t.Errorf("got %v after %v", err, last)
	}
}
