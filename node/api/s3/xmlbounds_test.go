package s3

import (
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
)

func TestExpensiveXMLIsRefusedBeforeParsing(t *testing.T) {
	for name, document := range map[string]string{
		"attributes of one element":    "<Delete" + strings.Repeat(` a=""`, 400_000) + "/>",
		"attributes behind a quoted >": `<Delete b=">"` + strings.Repeat(` a=""`, 400_000) + "/>",
		"attributes behind a comment":  `<!--><a b="--><Delete` + strings.Repeat(` a=""`, 400_000) + "/>",
		"attributes of many elements":  "<Delete>" + strings.Repeat("<a"+strings.Repeat(` a=""`, 10)+"/>", 10_000) + "</Delete>",
		"a long name":                  "<" + strings.Repeat("a", 2<<20) + "/>",
		"deep nesting":                 strings.Repeat("<a>", 9000),
		"many elements":                "<Delete>" + strings.Repeat("<a/>", 400_000) + "</Delete>",
		"a document type":              "<!DOCTYPE " + strings.Repeat("a", 2<<20) + "><Delete/>",
	} {
		t.Run(name, func(t *testing.T) {
			text := []byte(document)
			frugal.Check(t, 0, frugal.Base, func() {
				_, _, err := parseComplete(text)
				for _, err := range []error{err, parseStrictXML(text, 7*maxDeletes, &deleteRequest{})} {
					if !errors.Is(err, errMalformedXML) {
						t.Errorf("got %v", err)
					}
				}
			})
		})
	}
}

func TestOrdinaryXMLIsAccepted(t *testing.T) {
	const document = "\ufeff" + `<?xml version="1.0" encoding="UTF-8"?>
		<!-- <a b=" --><s3:Delete xmlns:s3="x" xmlns:xsi="y" xsi:schemaLocation="a=b>">
		<Object xmlns="x"><Key><![CDATA[<a b=">]]>="'></Key></Object></s3:Delete>` + "\n"
	var got deleteRequest
	if err := parseStrictXML([]byte(document), 10, &got); err != nil || len(got.Objects) != 1 || got.Objects[0].Key != `<a b=">="'>` {
		t.Errorf("got %+v, %v", got, err)
	}
}
