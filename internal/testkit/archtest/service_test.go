package archtest

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const serviceRoot = "internal/service"

// The groups of the use cases' packages, from the bottom up. docs/ARCHITECTURE.md describes them.
var (
	serviceBase   = []string{"apitypes", "paging", "operation", "validation", "catalog", "access", "idempotency"}
	serviceMain   = []string{"publish", "endpoints", "history", "pull", "tenants", "eventtypes", "customprofiles", "apikeys"}
	serviceAround = []string{"status", "signin", "sources", "agents", "migration", "svix"}
)

// subjectOf returns the directory of internal/service that holds a package, or "".
func subjectOf(importPath string) string {
	below, ok := strings.CutPrefix(name(importPath), serviceRoot+"/")
	if !ok {
		return ""
	}
	subject, _, _ := strings.Cut(below, "/")
	return subject
}

// forbiddenSubjects returns the subjects that a subject may not import. A subject around the
// main job imports no other, so that a reader can leave out each by itself.
func forbiddenSubjects(subject string) (forbidden []string, known bool) {
	switch {
	case slices.Contains(serviceBase, subject):
		return slices.Concat(serviceMain, serviceAround), true
	case slices.Contains(serviceMain, subject), slices.Contains(serviceAround, subject):
		return serviceAround, true
	}
	return nil, false
}

func TestTheMainJobImportsNoSubjectAroundIt(t *testing.T) {
	for _, p := range packages(t) {
		from := subjectOf(p.ImportPath)
		if from == "" {
			continue
		}
		forbidden, known := forbiddenSubjects(from)
		if !known {
			t.Errorf("%s is in no group: add it to one of the lists in this file, and to docs/ARCHITECTURE.md", p.name())
		}
		for _, path := range p.Imports {
			if to := subjectOf(path); to != from && slices.Contains(forbidden, to) {
				t.Errorf("%s imports %s: move what they share below both, or pass a callback in service.New", p.name(), name(path))
			}
		}
	}
}

// An interface gets its parts from service.Parts, whose methods all check their caller or are listed
// as exceptions in access/usecases_test.go. The helpers that subjects share need one of these.
func TestTransportsHoldNothingThatSkipsAuthorization(t *testing.T) {
	code := checkedProduct(t)
	for _, p := range code.packages {
		if !strings.HasPrefix(p.name, "internal/server/") {
			continue
		}
		for ident, used := range p.info.Uses {
			if skipsAuthorization(used) {
				t.Errorf("%s uses %s, which is only for use cases", code.fset.Position(ident.Pos()), used.Name())
			}
		}
	}
}

func TestSkipsAuthorization(t *testing.T) {
	example := checkedProduct(t).example(t, `package example
		import ("`+module+`/internal/service/access"; "`+module+`/internal/service/endpoints"; "`+module+`/internal/service/history"; "`+module+`/internal/service/pull")
		var _ = []any{endpoints.Rotate, endpoints.NewWebhook, history.Payloads, pull.Inboxes, access.NewIssuer, (*access.Gate).BeginWebhook,
			(*endpoints.Service).GetWebhook, access.Admission.Admit, (*access.Principal).Sees, access.NewToken}`)
	var got []string
	for _, used := range example.info.Uses {
		if skipsAuthorization(used) {
			got = append(got, used.Name())
		}
	}
	slices.Sort(got)
	if want := []string{"BeginWebhook", "Gate", "Inboxes", "NewIssuer", "NewWebhook", "Payloads", "Rotate"}; !slices.Equal(got, want) {
		t.Errorf("the rule reports %v, want %v", got, want)
	}
}

// skipsAuthorization reports whether an object of a subject is a type that trusts its user, or a
// function that takes such a type, the engine or a store.
func skipsAuthorization(used types.Object) bool {
	if used.Pkg() == nil || subjectOf(used.Pkg().Path()) == "" {
		return false
	}
	if _, ok := used.(*types.TypeName); ok {
		return trustsItsUser(used.Type())
	}
	function, ok := used.(*types.Func)
	if !ok {
		return false
	}
	if function.Name() == "EnsureAdminKey" { // it runs at startup, and does nothing once a key exists
		return false
	}
	signature := function.Signature()
	if signature.Recv() != nil && trustsItsUser(signature.Recv().Type()) {
		return true
	}
	for parameter := range signature.Params().Variables() {
		if trustsItsUser(parameter.Type()) {
			return true
		}
	}
	return false
}

func trustsItsUser(t types.Type) bool {
	trusting := []string{"engine.Engine", "internal/core/engineparts.Common", "internal/service/catalog.Catalog",
		"internal/service/access.Gate", "internal/service/access.Policy", "internal/service/access.Issuer"}
	typeName := strings.TrimPrefix(t.String(), "*")
	if slices.Contains(trusting, name(typeName)) {
		return true
	}
	isStore := strings.HasPrefix(typeName, module+".") || strings.HasPrefix(typeName, module+"/internal/core/storage.")
	return isStore && types.IsInterface(t)
}

// A Principal that authentication did not return could have any permission.
func TestOnlyPackageAccessCreatesAPrincipal(t *testing.T) {
	const principal = module + "/" + serviceRoot + "/access.Principal"
	code := checkedProduct(t)
	for _, p := range code.packages {
		if subjectOf(p.name) == "access" {
			continue
		}
		for expr, typed := range p.info.Types {
			if _, ok := expr.(*ast.CompositeLit); ok && typed.Type.String() == principal {
				t.Errorf("%s creates a Principal: get one from access.Authenticator", code.fset.Position(expr.Pos()))
			}
		}
	}
}
