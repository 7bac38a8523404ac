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
		"{PET, oneOf: [<Cat>, <Dog>, <Kitten>], discriminator: {propertyName: kind%s}}",
		"{PET, anyOf: [<Kitten>, <Cat>, {allOf: [<Dog>]}], discriminator: {propertyName: kind%s}}",
		"{allOf: [{PET}, {oneOf: [<Cat>, <Dog>, <Kitten>], discriminator: {propertyName: kind%s}}]}",
	} {
		for _, c := range []struct{ mapping, cat, dog, kitten string }{{"", "Cat", "Dog", "Kitten"}, {mapping, "cat", "dog", "kitten"}} {
			components := "Pet: " + fmt.Sprintf(parent, c.mapping) + children
			cats := map[string]bool{pet(c.cat, `,"lives":9`): true, pet(c.cat, `,"tricks":"x"`): true, pet(c.cat, `,"lives":"x"`): false, `{"kind":"` + c.cat + `"}`: false}
			others := map[string]bool{pet(c.dog, `,"tricks":2`): true, pet(c.dog, `,"tricks":"x"`): false,
				pet(c.kitten, `,"weeks":3`): true, pet(c.kitten, ""): false, pet(c.kitten, `,"weeks":3,"lives":"x"`): false}
			for _, version := range []string{"3.0.3", "3.1.0"} {
				wantValidation(t, importPets(t, version, "<Cat>", components), cats)
				for _, body := range []string{"<Pet>", "{description: d, allOf: [<Pet>]}", "{oneOf: [<Cat>, <Dog>, <Kitten>]}"} {
					wantValidation(t, importPets(t, version, body, components), cats)
					wantValidation(t, importPets(t, version, body, components), others)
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
	const shared = "Pet: {properties: {kind: {enum: [cat, dog]}}, oneOf: [<Cat>, <Dog>], " + by + "}, "
	badCat := pet("Cat", `,"lives":"x"`)
	for name, c := range map[string]struct {
		body, components string
		valid            map[string]bool
	}{
		"overlapping branches": {"<Pet>", "Pet: {oneOf: [<Cat>, <Dog>], " + by + "}" + overlapping,
			map[string]bool{pet("Cat", ""): true, pet("Dog", ""): true, badCat: false, pet("cat", ""): true, `{"kind":"cat"}`: false}},
		"mapped branches": {"{nullable: true, oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind, mapping: {a: Cat, b: Cat, c: Dog}}}", overlapping[2:],
			map[string]bool{pet("a", ""): true, pet("b", ""): true, pet("c", ""): true, pet("b", `,"lives":"x"`): false, "null": true}},
		"names that are not the tags": {"{oneOf: [<A>, <B>], " + by + "}", "A: {required: [a]}, B: {required: [b]}",
			map[string]bool{`{"kind":"x","a":1}`: true, `{"kind":"x"}`: false, `{"kind":"B","a":1}`: false}},
		"an unknown tag": {"{properties: {pet: <Pet>, cat: <Cat>}}", listed + cat,
			map[string]bool{`{"pet":` + pet("Fish", "") + `}`: false, `{"cat":` + pet("Cat", "") + `}`: true}},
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
			map[string]bool{pet("cat", ""): true, pet("cat", `,"lives":"x"`): false, pet("dog", `,"lives":"x"`): true, pet("bird", ""): false}},
		"numbers as tags": {"{oneOf: [<A>, <B>], discriminator: {propertyName: v, mapping: {'1': A, '2': B}}}",
			"A: {properties: {v: {type: integer}}}, B: {properties: {v: {type: integer}}}", map[string]bool{`{"v":2}`: true, `{"v":"2"}`: false}},
		"a parent without a list": {"{oneOf: [<Cat>, <Dog>]}", "Pet: {PET, " + by + "}, Dog: {allOf: [<Pet>, DOG]}, " + cat,
			map[string]bool{pet("Cat", ""): true, badCat: false}},
		"a mapped descendant": {"<Pet>", "Pet: {PET, oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind, mapping: {c: Cat, k: Kitten}}}, " +
			"Dog: {allOf: [<Pet>, DOG]}, Kitten: {allOf: [<Cat>]}, " + cat,
			map[string]bool{pet("c", ""): true, pet("k", ""): true, pet("Dog", ""): true, pet("k", `,"lives":"x"`): false}},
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
	} {
		want := importPets(t, "3.1.0", strings.ReplaceAll(body, by, ""), strings.ReplaceAll(components, by, ""))
		wantText(t, importPets(t, "3.1.0", body, components), string(want))
	}
}

func TestTheTagOfAnInternalSubtypeIsInternal(t *testing.T) {
	schema := importPets(t, "3.1.0", "{oneOf: [<Cat>, <Spy>], discriminator: {propertyName: kind}}", "Cat: CAT, Spy: {x-internal: true}")
	if shown := string(Redact(schema).Schema); strings.Contains(shown, "Spy") || !strings.Contains(shown, "Cat") {
		t.Errorf("readers see %s", shown)
	}
}

func TestADataPathLeadsThroughInheritance(t *testing.T) {
	const components = "{Pet: {PET, oneOf: [<Cat>, <Dog>], discriminator: {propertyName: kind}}, " +
		"Cat: {allOf: [<Pet>, {properties: {data: {required: [lives]}}}]}, Dog: {allOf: [<Pet>, {properties: {data: {required: [tricks]}}}]}}"
	for body, allowsDogs := range map[string]bool{"<Pet>": true, "<Cat>": false} {
		result := mustRead(t, withBody("3.1.0", petWords.Replace("{schema: "+body+"}"), petWords.Replace(components)), Options{DataPath: new("/data")})
		wantValidation(t, result.Types[0].Schema, map[string]bool{`{"lives":9}`: true, `{"tricks":2}`: allowsDogs, `{}`: false})
	}
}

func TestAParentCanHaveHundredsOfSubtypes(t *testing.T) {
	var list, components string
	for i := range 400 {
		list += fmt.Sprintf("<Cat%d>, ", i)
		components += fmt.Sprintf("Cat%d: {allOf: [<Pet>, CAT]}, ", i)
	}
	components += "Pet: {PET, discriminator: {propertyName: kind}, oneOf: [" + list + "]}"
	wantValidation(t, importPets(t, "3.1.0", "<Pet>", components), map[string]bool{pet("Cat399", ""): true, pet("Cat399", `,"lives":"x"`): false})
}

func TestAsyncAPINamesOnlyTheProperty(t *testing.T) {
	document := petWords.Replace("asyncapi: 2.6.0\nchannels: {pet.added: {subscribe: {message: {payload: <Pet>}}}}\n" +
		"components: {schemas: {Pet: {PET, discriminator: kind, oneOf: [<Cat>, <Dog>]}, Cat: {allOf: [<Pet>, CAT]}, Dog: {allOf: [<Pet>]}}}")
	wantValidation(t, mustRead(t, document, Options{}).Types[0].Schema, map[string]bool{pet("Cat", ""): true, pet("Cat", `,"lives":"x"`): false})
}
