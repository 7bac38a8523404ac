package surfacetest

import (
	"cmp"
	"fmt"
	"go/types"
	"strings"
)

// typeText prints a type, and describes the module's named types in it. Unlike types.TypeString,
// it omits what may change without a break: parameter names, and the module's own aliases.
func (api goAPI) typeText(t types.Type) string {
	switch t := t.(type) {
	case *types.Alias:
		if inModule(t.Obj()) {
			return api.typeText(t.Rhs())
		}
		return qualifiedName(t.Obj())
	case *types.Named:
		return api.namedText(t)
	case *types.Pointer:
		return "*" + api.typeText(t.Elem())
	case *types.Slice:
		return "[]" + api.typeText(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), api.typeText(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", api.typeText(t.Key()), api.typeText(t.Elem()))
	case *types.Chan:
		return channelKeywords[t.Dir()] + " " + api.typeText(t.Elem())
	case *types.Signature:
		return api.signatureText(t)
	case *types.Struct:
		return api.structText(t)
	default:
		return t.String()
	}
}

var channelKeywords = map[types.ChanDir]string{types.SendRecv: "chan", types.SendOnly: "chan<-", types.RecvOnly: "<-chan"}

func (api goAPI) namedText(named *types.Named) string {
	name := cmp.Or(api.aliases[named.Obj()], qualifiedName(named.Obj()))
	if inModule(named.Obj()) {
		api.definition(name, named.Origin())
	}
	var arguments []string
	for argument := range named.TypeArgs().Types() {
		arguments = append(arguments, api.typeText(argument))
	}
	return name + bracketed(arguments)
}

func (api goAPI) signatureText(signature *types.Signature) string {
	parameters := api.tupleTexts(signature.Params())
	if signature.Variadic() {
		last := len(parameters) - 1
		parameters[last] = "..." + strings.TrimPrefix(parameters[last], "[]")
	}
	text := "func" + api.typeParameters(signature.TypeParams()) + "(" + strings.Join(parameters, ", ") + ")"
	switch results := api.tupleTexts(signature.Results()); len(results) {
	case 0:
		return text
	case 1:
		return text + " " + results[0]
	default:
		return text + " (" + strings.Join(results, ", ") + ")"
	}
}

func (api goAPI) structText(structure *types.Struct) string {
	var fields []string
	for i := range structure.NumFields() {
		field := structure.Field(i)
		fields = append(fields, strings.TrimSpace(field.Name()+" "+api.typeText(field.Type())+" "+structure.Tag(i)))
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}

func (api goAPI) tupleTexts(tuple *types.Tuple) []string {
	var texts []string
	for variable := range tuple.Variables() {
		texts = append(texts, api.typeText(variable.Type()))
	}
	return texts
}

func (api goAPI) typeParameters(list *types.TypeParamList) string {
	var texts []string
	for parameter := range list.TypeParams() {
		texts = append(texts, parameter.String()+" "+api.typeText(parameter.Constraint()))
	}
	return bracketed(texts)
}

func bracketed(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return "[" + strings.Join(texts, ", ") + "]"
}
