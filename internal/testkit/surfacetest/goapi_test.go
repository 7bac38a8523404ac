package surfacetest

import (
	"go/types"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/surehook/surehook/internal/testkit"
)

const module = "github.com/surehook/surehook"

// notLibrary matches the packages that other modules cannot import, and those that only
// measure, test or demonstrate the product.
var notLibrary = regexp.MustCompile(`/internal(/|$)|^` + module + `/(bench|cmd|deploy|e2e|examples|scripts)(/|$)`)

func goFacts(t *testing.T) facts {
	var paths []string
	for _, p := range load(t, packages.NeedName, "./...") {
		if !notLibrary.MatchString(p.PkgPath) {
			paths = append(paths, p.PkgPath)
		}
	}
	var library []*types.Package
	for _, p := range load(t, packages.NeedName|packages.NeedTypes, paths...) {
		library = append(library, p.Types)
	}
	return describeGo(library)
}

func load(t *testing.T, mode packages.LoadMode, patterns ...string) []*packages.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: testkit.Root(t), Mode: mode}, patterns...)
	must(t, err)
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("loading %s: %v", p.PkgPath, p.Errors)
		}
	}
	return loaded
}

// goAPI describes exported declarations, and every type of the module that they expose.
type goAPI struct {
	facts     facts
	aliases   map[*types.TypeName]string // the public names of internal types
	described map[*types.TypeName]bool
}

func describeGo(library []*types.Package) facts {
	api := goAPI{facts: facts{}, aliases: map[*types.TypeName]string{}, described: map[*types.TypeName]bool{}}
	var exported []types.Object
	for _, p := range library {
		for _, name := range p.Scope().Names() {
			if object := p.Scope().Lookup(name); object.Exported() {
				exported = append(exported, object)
				api.noteAlias(object)
			}
		}
	}
	for _, object := range exported {
		api.declaration(object)
	}
	return api.facts
}

// noteAlias lets an internal type go by its public alias, so that it can move or be renamed.
func (api goAPI) noteAlias(object types.Object) {
	if _, isType := object.(*types.TypeName); !isType {
		return
	}
	target, isNamed := types.Unalias(object.Type()).(*types.Named)
	if !isNamed {
		return
	}
	if !notLibrary.MatchString(packagePath(target.Obj())) {
		return
	}
	if api.aliases[target.Obj()] == "" {
		api.aliases[target.Obj()] = qualifiedName(object)
	}
}

func (api goAPI) declaration(object types.Object) {
	name := qualifiedName(object)
	text := api.typeText(object.Type())
	switch object := object.(type) {
	case *types.Const:
		api.facts.add(name, "const", text, "=", object.Val().ExactString())
	case *types.Var:
		api.facts.add(name, "var", text)
	case *types.Func:
		api.facts.add(name, text)
	case *types.TypeName:
		if text != name {
			api.facts.add(name, "=", text)
		}
	}
}

// definition describes a named type of the module, once.
func (api goAPI) definition(name string, named *types.Named) {
	if api.described[named.Obj()] {
		return
	}
	api.described[named.Obj()] = true
	kind := "type" + api.typeParameters(named.TypeParams())
	switch underlying := named.Underlying().(type) {
	case *types.Interface:
		api.facts.add(name, kind, "interface")
		api.interfaceMethods(name, underlying)
		return
	case *types.Struct:
		api.facts.add(name, kind, "struct")
		api.fields(name, underlying)
		if types.Comparable(named) {
			api.facts.add(name, "is comparable")
		}
	default:
		api.facts.add(name, kind, api.typeText(underlying))
	}
	api.methods(name, named)
}

func (api goAPI) interfaceMethods(name string, iface *types.Interface) {
	var exported []string
	for method := range iface.Methods() {
		if method.Exported() {
			exported = append(exported, method.Name())
			api.facts.add(name+"."+method.Name(), api.typeText(method.Type()))
		}
	}
	if len(exported) < iface.NumMethods() {
		// No other module can implement it, so it may gain methods.
		api.facts.require(name, "an unexported method")
		return
	}
	for _, method := range exported {
		api.facts.require(name, "method "+method)
	}
}

func (api goAPI) fields(name string, structure *types.Struct) {
	for i := range structure.NumFields() {
		field := structure.Field(i)
		if !field.Exported() {
			api.promotedFields(name, field)
			continue
		}
		subject := name + "." + field.Name()
		api.facts.add(subject, "field", api.typeText(field.Type()))
		if field.Embedded() {
			api.facts.add(subject, "is embedded")
		}
		if tag, found := reflect.StructTag(structure.Tag(i)).Lookup("json"); found {
			api.facts.add(subject, "json", tag)
		}
	}
}

// promotedFields describes the fields that an unexported field adds to its struct.
func (api goAPI) promotedFields(name string, field *types.Var) {
	if !field.Embedded() {
		return
	}
	embedded := field.Type().Underlying()
	if pointer, isPointer := embedded.(*types.Pointer); isPointer {
		embedded = pointer.Elem().Underlying()
	}
	if structure, isStruct := embedded.(*types.Struct); isStruct {
		api.fields(name, structure)
	}
}

func (api goAPI) methods(name string, named *types.Named) {
	ofValues := types.NewMethodSet(named)
	for selection := range types.NewMethodSet(types.NewPointer(named)).Methods() {
		method := selection.Obj()
		if !method.Exported() {
			continue
		}
		// Methods promoted from another module's type vary with that module's version.
		if !inModule(method) {
			continue
		}
		subject := name + "." + method.Name()
		api.facts.add(subject, api.typeText(selection.Type()))
		if ofValues.Lookup(method.Pkg(), method.Name()) != nil {
			api.facts.add(subject, "needs no pointer")
		}
	}
}

func inModule(object types.Object) bool {
	return strings.HasPrefix(packagePath(object)+"/", module+"/")
}

// packagePath is empty for a predeclared name, such as error.
func packagePath(object types.Object) string {
	if object.Pkg() == nil {
		return ""
	}
	return object.Pkg().Path()
}

// qualifiedName returns a name such as surehook.Event, store/sqlite.Open or net/http.Client.
func qualifiedName(object types.Object) string {
	switch path := packagePath(object); path {
	case "":
		return object.Name()
	case module:
		return "surehook." + object.Name()
	default:
		return strings.TrimPrefix(path, module+"/") + "." + object.Name()
	}
}
