package testkit

import "testing"

func TestFindIgnoresWordsInRandomValues(t *testing.T) {
	const id = "whk_01MB7F943JRJDMY5PAWS528DBA"
	const page = `<form action="/endpoints/` + id + `"><input type="hidden" name="form" value="eLLudBzGHAWSG84lMwxT5la_">` +
		`<input type="hidden" name="once" value="fyuCdxE9ocdaVcC-B6xlsGiBA1T9u-DSvCi88YipUGw"><input name="plan" value="gold">SQS</form>`
	for text, want := range map[string]bool{"AWS": false, "GiB": false, "SQS": true, "gold": true, "whk_": true, id: true} {
		if _, found := Find(page, text); found != want {
			t.Errorf("%q: found is %t, want %t", text, found, want)
		}
	}
}
