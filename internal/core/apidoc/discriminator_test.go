package apidoc

import (
	"fmt"
	"strings"
	"testing"
)

var petWords = strings.NewReplacer(
	"PET", "type: object, required: [kind, name], properties: {kind: {type: string}, name: {type: string}}",
	"CAT", "{properties: {lives: {type: integer}}}",
	"DOG", "{properties: {tricks: {type: integer}}}",
	"KITTEN", "{required: [weeks]}",
	"<", "{$ref: '#/components/schemas/", ">", "'}",
)

// importPets returns the schema of a body, for components in which <Pet> is a reference.
func importPets(t *testing.T, version, body, components string) []byte {
	t.Helper()
	result := mustRead(t, withBody(version, petWords.Replace("{schema: "+body+"}"), petWords.Replace("{"+components+"}")), Options{})
	wantWarnings(t, result)
	return result.Types[0].Schema
}

func pet(kind, fields string) string { return `{"kind":"` + kind + `","name":"Tom"` + fields + `}` }

func TestSubtypesAreValidatedByTheirTag(t *testing.T) {
	const children = ", Cat: {allOf: [<Pet>, CAT]}, Dog: {allOf: [<Pet>, DOG]}, Kitten: {allOf: [<Cat>, KITTEN]}"
	const mapping = ", mapping: {cat: Cat, dog: '#/components/schemas/Dog', kitten: Kitten}"
	for _, parent := range []string{
		"{PET, oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind%s}}",
		"{PET, anyOf: [<Kitten>, <Cat>, {allOf: [<Dog>]}], discriminator: {propertyName: kind%s}}",
		"{allOf: [{PET}, {oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind%s}}]}",
		"{PET, discriminator: {propertyName: kind%s}}",
	} {
		for _, c := range []struct{ mapping, cat, dog, kitten string }{{"", "Cat", "Dog", "Kitten"}, {mapping, "cat", "dog", "kitten"}} {
			components := "Pet: " + fmt.Sprintf(parent, c.mapping) + children
			cats := map[string]bool{
				pet(c.cat, `,"lives":9`): true, pet(c.cat, `,"tricks":"x"`): true, pet(c.cat, `,"lives":"x"`): false, `{"kind":"` + c.cat + `"}`: false,
				pet(c.kitten, `,"weeks":3`): true, pet(c.kitten, ""): false, pet(c.kitten, `,"weeks":3,"lives":"x"`): false,
			}
			dogs := map[string]bool{pet(c.dog, `,"tricks":2`): true, pet(c.dog, `,"tricks":"x"`): false}
			for _, version := range []string{"3.0.3", "3.1.0"} {
				wantValidation(t, importPets(t, version, "<Cat>", components), cats)
				for _, body := range []string{"<Pet>", "{description: d, allOf: [<Pet>]}", "{oneOf: [<Cat>, <Dog>]}"} {
					wantValidation(t, importPets(t, version, body, components), cats)
					wantValidation(t, importPets(t, version, body, components), dogs)
				}
			}
		}
	}
}

func TestFormsOfDiscriminators(t *testing.T) {
	const by = "discriminator: {propertyName: kind}"
	const listed = "Pet: {PET, oneOf: [<Cat>, <Dog>], " + by + "}, Dog: {allOf: [<Pet>, DOG]}, "
	const cat = "Cat: {allOf: [<Pet>, CAT]}"
	const overlapping = ", Cat: {allOf: [{PET}, CAT]}, Dog: {allOf: [{PET}, DOG]}"
	const shared = "Pet: {properties: {kind: {enum: [cat, dog, fish]}}, " + by + "}, "
	badCat := pet("Cat", `,"lives":"x"`)
	for name, c := range map[string]struct {
		body, components string
		valid            map[string]bool
	}{
		"overlapping branches": {"<Pet>", "Pet: {oneOf: [<Cat>, <Dog>], " + by + "}" + overlapping,
			map[string]bool{pet("Cat", ""): true, pet("Dog", ""): true, badCat: false, pet("Fish", ""): false}},
		"mapped branches": {"{nullable: true, oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind, mapping: {a: Cat, b: Cat, c: Dog}}}", overlapping[2:],
			map[string]bool{pet("a", ""): true, pet("b", ""): true, pet("c", ""): true, pet("b", `,"lives":"x"`): false, "null": true}},
		"names that are not the tags": {"{oneOf: [<A>, <B>], " + by + "}", "A: {required: [a]}, B: {required: [b]}",
			map[string]bool{`{"kind":"x","a":1}`: true, `{"kind":"x"}`: false, `{"kind":"B","a":1}`: false}},
		"an unknown or another tag": {"{properties: {pet: <Pet>, cat: <Cat>}}", listed + cat,
			map[string]bool{`{"pet":` + pet("Fish", "") + `}`: false, `{"cat":` + pet("Dog", "") + `}`: false, `{"cat":` + pet("Cat", "") + `}`: true}},
		"an addition to all subtypes": {"<Owned>", listed + cat + ", Owned: {allOf: [<Pet>, {required: [owner]}]}",
			map[string]bool{pet("Cat", `,"owner":1`): true, pet("Cat", ""): false, pet("Cat", `,"owner":1,"lives":"x"`): false}},
		"an addition to one subtype": {"<Owned>", listed + cat + ", Owned: {allOf: [<Cat>, {required: [owner]}]}",
			map[string]bool{pet("Cat", `,"owner":1`): true, pet("Cat", ""): false}},
		"nested lists": {"<Pet>", listed + "Cat: {allOf: [<Pet>, CAT], oneOf: [<Lion>, <Kitten>]}, Lion: {allOf: [<Cat>]}, Kitten: {allOf: [<Cat>, KITTEN]}",
			map[string]bool{pet("Lion", `,"weeks":1`): true, pet("Kitten", `,"weeks":1`): true, pet("Kitten", ""): false, pet("Lion", `,"lives":"x"`): false}},
		"another property at the next level": {"<Pet>", listed + "Cat: {allOf: [<Pet>], oneOf: [<Lion>, <Kitten>], discriminator: {propertyName: age}}, " +
			"Lion: {allOf: [<Cat>]}, Kitten: {allOf: [<Cat>, KITTEN]}",
			map[string]bool{pet("Cat", `,"age":"Lion"`): true, pet("Cat", `,"age":"Kitten"`): false, pet("Dog", `,"age":"Kitten"`): true}},
		"a field of the parent's type": {"<Cat>", listed + "Cat: {allOf: [<Pet>, CAT], properties: {friend: <Pet>}}",
			map[string]bool{pet("Cat", `,"friend":`+pet("Dog", "")): true, pet("Cat", `,"friend":`+badCat): false}},
		"a shared enum": {"<Pet>", shared + cat + ", Dog: {allOf: [<Pet>, DOG]}, Owned: {allOf: [<Cat>, {required: [owner]}]}",
			map[string]bool{pet("cat", ""): true, pet("cat", `,"lives":"x"`): false, pet("fish", `,"lives":"x"`): true, pet("bird", ""): false}},
		"parents of each other": {"<A>", "A: {allOf: [<B>, CAT], " + by + "}, B: {allOf: [<A>, DOG]}", nil},
	} {
		t.Run(name, func(t *testing.T) { wantValidation(t, importPets(t, "3.0.3", c.body, c.components), c.valid) })
	}
}

func TestADiscriminatorThatAddsNothingChangesNothing(t *testing.T) {
	const by = ", discriminator: {propertyName: kind}"
	for body, components := range map[string]string{
		"{oneOf: [<A>, <B>, {type: string}]" + by + "}":         "A: {properties: {kind: {enum: [a, c]}}}, B: {properties: {kind: {const: b}}}",
		"{oneOf: [{required: [a]}, {required: [b]}]" + by + "}": "",
		"<Cat>":                 "Pet: {PET" + by + "}, Cat: {allOf: [<Pet>, CAT]}, Dog: {allOf: [<Pet>, DOG]}",
		"{allOf: [<Pet>, DOG]}": "Pet: {PET" + by + "}, Cat: {allOf: [<Pet>, CAT]}",
		"<Pet>":                 "Pet: {PET" + by + "}, Cat: {x-internal: true, allOf: [<Pet>, CAT]}",
		"{items: <Pet>}":        "Pet: {PET" + by + "}, Cat: {allOf: [<Pet>, {additionalProperties: false, properties: {lives: {}}}]}",
	} {
		want := importPets(t, "3.1.0", strings.ReplaceAll(body, by, ""), strings.ReplaceAll(components, by, ""))
		wantText(t, importPets(t, "3.1.0", body, components), string(want))
	}
}

func TestTheTagOfAnInternalSubtypeIsInternal(t *testing.T) {
	schema := importPets(t, "3.1.0", "{oneOf: [<Cat>, <Spy>], discriminator: {propertyName: kind}}", "Cat: CAT, Spy: {x-internal: true}")
	alternatives := parsed(t, schema).get("anyOf")
	wantText(t, alternatives.get("1", extensionInternal).json(), "true")
	wantText(t, alternatives.get("2", "properties").json(), `{"kind":{"not":{"enum":["Cat"]}}}`)
}

func TestAParentCanHaveHundredsOfSubtypes(t *testing.T) {
	components := "Pet: {PET, discriminator: {propertyName: kind}}"
	for i := range 400 {
		components += fmt.Sprintf(", Cat%d: {allOf: [<Pet>, CAT]}", i)
	}
	wantValidation(t, importPets(t, "3.1.0", "<Pet>", components), map[string]bool{pet("Cat399", ""): true, pet("Cat399", `,"lives":"x"`): false})
}

func TestSubtypesThatCannotBeImportedGiveAWarning(t *testing.T) {
	const parent = "Pet: {PET, discriminator: {propertyName: kind}}, "
	for _, cat := range []string{"<Absent>", "{description: " + strings.Repeat("x", maxSchemaBytes) + "}"} {
		components := petWords.Replace("{" + parent + "Cat: {allOf: [<Pet>, " + cat + "]}}")
		result := mustRead(t, withBody("3.1.0", petWords.Replace("{schema: <Pet>}"), components), Options{})
		wantWarnings(t, result, "discriminators are ignored")
		wantValidation(t, result.Types[0].Schema, map[string]bool{pet("Cat", ""): true})
	}
}

func TestAsyncAPINamesOnlyTheProperty(t *testing.T) {
	document := petWords.Replace("asyncapi: 2.6.0\nchannels: {pet.added: {subscribe: {message: {payload: <Pet>}}}}\n" +
		"components: {schemas: {Pet: {PET, discriminator: kind}, Cat: {allOf: [<Pet>, CAT]}}}")
	wantValidation(t, mustRead(t, document, Options{}).Types[0].Schema, map[string]bool{pet("Cat", ""): true, pet("Cat", `,"lives":"x"`): false})
}
