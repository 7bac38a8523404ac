package apidoc

import (
	"strings"
	"testing"
)

func TestRenamedComponentsKeepTheirNameAndReferences(t *testing.T) {
	var types []EventType
	for i, definition := range []string{`{"title":"\u00000\u0000"}`, `{}`, `{"not":{"$ref":"#"}}`} {
		types = append(types, EventType{Name: "abc"[i : i+1], Schema: []byte(`{"items":{"$ref":"#/$defs/x"},"$defs":{"x":` + definition + `}}`)})
	}
	doc, err := Write(types, Delivery{})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"x":{"title":"\u00000\u0000"}`,
		`"b":{"items":{"$ref":"#/components/schemas/x_2"}},"x_2":{"x-surehook-name":"x"}`,
		`"x_3":{"not":{"$ref":"#/components/schemas/c"},"x-surehook-name":"x"}`,
	} {
		if !strings.Contains(string(doc), want) {
			t.Errorf("%s is missing from %s", want, doc)
		}
	}
}
