package endpointsettings

import (
	"reflect"
	"slices"
	"testing"

	"github.com/surehook/surehook"
)

// exempt gives the reason for each field of Endpoint that is not a setting.
var exempt = map[string]string{
	"Key":                   "identity",
	"ID":                    "identity",
	"Tenant":                "fixed at creation",
	"Partner":               "fixed at creation",
	"Inbox":                 "fixed at creation",
	"Managed":               "fixed at creation",
	"Urgency":               "fixed at creation",
	"Sentinel":              "has its own API and audit entries",
	"Version":               "maintained by the stores",
	"Deleted":               "maintained by the stores",
	"EarlierFilters":        "maintained by the stores",
	"Damaged":               "maintained by the stores",
	"Recovering":            "maintained by the stores",
	"Health":                "maintained by the stores",
	"CreatedAt":             "a timestamp",
	"UpdatedAt":             "a timestamp",
	"FilterChangedAt":       "a timestamp",
	"Secrets.Previous":      "rotation has its own audit entry",
	"Secrets.PreviousUntil": "rotation has its own audit entry",
	"RetiredSecrets":        "rotation has its own audit entry",
	"Secrets.Readable":      "follows from the profile",
	"ProfileDefinition":     "follows from the profile",
}

func TestEveryEndpointFieldIsListedOrExempt(t *testing.T) {
	var e surehook.Endpoint
	var listed []any
	for _, s := range table {
		listed = append(listed, s.field(&e))
	}
	var check func(prefix string, v reflect.Value)
	check = func(prefix string, v reflect.Value) {
		for field, value := range v.Fields() {
			path := prefix + field.Name
			switch {
			case exempt[path] != "":
			case slices.Contains(listed, value.Addr().Interface()):
			case value.Kind() == reflect.Struct && value.Type().PkgPath() != "time":
				check(path+".", value)
			default:
				t.Errorf("add Endpoint.%s to the table of settings, or exempt it", path)
			}
		}
	}
	check("", reflect.ValueOf(&e).Elem())
}

// withSetting returns an endpoint in which only s is not zero.
func withSetting(t *testing.T, s Setting) *surehook.Endpoint {
	e := new(surehook.Endpoint)
	switch v := s.value(e); v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64, reflect.Float64:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"x": "y"}))
	case reflect.Struct:
		v.Field(0).SetInt(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	default:
		t.Fatalf("cannot set %s, which is a %s", s.name, v.Type())
	}
	return e
}

func TestEachSettingIsAuditedAndDeclared(t *testing.T) {
	for _, s := range table {
		var e surehook.Endpoint
		changed := withSetting(t, s)
		want := slices.DeleteFunc([]string{s.name}, func(name string) bool { return name == "" })
		if got := Changed(&e, changed); !slices.Equal(got, want) {
			t.Errorf("%s: changed %q", s.name, got)
		}
		if got := MatchesDeclaration(&e, changed); got != s.undeclared {
			t.Errorf("%s: matches its declaration: %v", s.name, got)
		}
		ApplyDeclaration(&e, changed)
		if copied := reflect.DeepEqual(&e, changed); copied == s.undeclared {
			t.Errorf("%s: copied: %v", s.name, copied)
		}
	}
}

func TestEmptyListsAndMapsAreNoChange(t *testing.T) {
	empty := &surehook.Endpoint{Subjects: []string{}, Headers: map[string]string{}}
	if got := Changed(new(surehook.Endpoint), empty); len(got) > 0 {
		t.Errorf("changed %q", got)
	}
}

func TestExclusionsRejectBothSettingsTogether(t *testing.T) {
	for _, s := range table {
		for _, x := range s.excludes {
			i := slices.IndexFunc(table, func(other Setting) bool { return other.name == x.name })
			if i < 0 {
				t.Fatalf("%s excludes the unknown setting %s", s.name, x.name)
			}
			e := withSetting(t, s)
			if err := CheckExclusions(e); err != nil {
				t.Errorf("%s alone: %v", s.name, err)
			}
			table[i].value(e).Set(table[i].value(withSetting(t, table[i])))
			if err := CheckExclusions(e); surehook.CodeOf(err) != surehook.InvalidRequest {
				t.Errorf("%s with %s: %v", s.name, x.name, err)
			}
		}
	}
}

func TestCopyTakesOnlyGivenSettings(t *testing.T) {
	type patch struct {
		Tenant      string // not a setting
		URL         *string
		Description *string
		Filter      *string
		Envelope    *string
		Method      int // of another type
	}
	e := surehook.Endpoint{URL: "kept", Description: "kept", Filter: "removed"}
	Copy(&e, &patch{Tenant: "other", URL: new("other"), Filter: new(""), Envelope: new("thin"), Method: 65}, "url")
	if want := (surehook.Endpoint{URL: "kept", Description: "kept", Envelope: surehook.EnvelopeThin}); !reflect.DeepEqual(e, want) {
		t.Errorf("got %+v", e)
	}
}
