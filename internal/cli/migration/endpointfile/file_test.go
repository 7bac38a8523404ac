package endpointfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func read(text string, opt Options) (rows []Row, err error) {
	survey := NewSurvey()
	err = Read(strings.NewReader(text), opt, func(row Row) error {
		survey.Add(row)
		rows = append(rows, row)
		return nil
	})
	for i, row := range rows {
		rows[i].Err = cmp.Or(row.Err, survey.Check(row))
	}
	return rows, err
}

func encoded(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryLayoutGivesTheSameEndpoint(t *testing.T) {
	const want = `{"event_types":["a.b","c.*"],"tenant_id":"acme","secret":"s 1","enabled":false,"uid":"7","headers":{"X":"1"}}`
	const names = "uid,tenant_id,secret,event_types,enabled,headers"
	const row = `7,acme,s 1,"a.b,c.*",f,"{""X"":""1""}"`
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(names + "\r\n" + row + "\r\n")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		text string
		line int
	}{
		"plain":            {names + "\n" + row, 2},
		"BOM and CRLF":     {"\ufeff" + names + "\r\n" + row + "\r\n\x1a", 2},
		"CR":               {names + "\r\r" + row + "\r", 3},
		"UTF-16":           {wide, 2},
		"title":            {"[Export] of 5\" disks,,\n\n" + names + "\n,,,,,\n" + row + "\n" + names + "\n", 5},
		"semicolons":       {"UID;Tenant ID;Secret;eventTypes;ENABLED;Headers;\n7; acme ;s 1;a.b c.*;FALSE;{\"X\":1};\n", 2},
		"declared":         {"sep=^\n" + strings.ReplaceAll(names, ",", "^") + "\n7^acme^s 1^{a.b,\"c.*\"}^no^{\"X\":\"1\"}\n", 3},
		"comma and space":  {strings.ReplaceAll(names, ",", ", ") + "\n7, acme, s 1, \"a.b, c.*\", 0, {\"X\":\"1\"}\n", 2},
		"tabs":             {strings.ReplaceAll(names, ",", "\t") + "\turl\n7\tacme\ts 1\t[\"a.b\", \"c.*\"]\t0\t{\"X\": \"1\"}\t\\N\n", 2},
		"psql":             {" uid | tenant_id | secret | event_types | enabled | headers\n-----+-----+---+---+---+---\n   7 | acme | s 1    | {a.b,c.*} | f | {\"X\": \"1\"}\n(1 row)\n\n", 3},
		"mysql":            {"+--+--+\n| uid | tenant_id | secret | event_types | enabled | headers | description |\n+--+--+\n| 7 | acme | s 1  | a.b,c.* |  0 | {\"X\": \"1\"} | NULL |\n+--+--+\n1 row in set (0.00 sec)\n", 4},
		"JSON lines":       {"\n" + want + "\n\n", 2},
		"JSON from a dump": {`{"UID":7,"tenant_id":"acme","secret":"s 1","event_types":"{a.b,c.*}","enabled":0,"headers":"{\"X\":\"1\"}","url":null}`, 1},
		"JSON array":       {"[\n\n" + strings.ReplaceAll(want, ",", ",\n") + "\n]\n", 3},
		"indented JSON":    {"{\n" + want[1:], 1},
	} {
		rows, err := read(c.text, Options{})
		if err != nil || len(rows) != 1 {
			t.Errorf("%s: %d rows, %v", name, len(rows), err)
			continue
		}
		if got := encoded(t, rows[0].Endpoint); got != want || rows[0].Err != nil || rows[0].Line != c.line {
			t.Errorf("%s: line %d: %s, %v", name, rows[0].Line, got, rows[0].Err)
		}
	}
}

func TestSecretsAreKeptByteForByte(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{" ", "\t", "\r\n", "\n", "\r", `"`, ",", ";", "|", `\`, `\N`, "NULL", "é", "\u200b", "--", "x", "uid"}
	table, lines := "uid,secret\r\n", ""
	secrets := make([]string, 500)
	for i := range secrets {
		for range 1 + random.IntN(5) {
			secrets[i] += pieces[random.IntN(len(pieces))]
		}
		table += fmt.Sprintf("%d,\"%s\"\r\n", i, strings.ReplaceAll(secrets[i], `"`, `""`))
		lines += fmt.Sprintf("{\"uid\":%d,\"secret\":%s}\n", i, encoded(t, secrets[i]))
	}
	for _, text := range []string{table, lines} {
		rows, err := read(text, Options{})
		if err != nil || len(rows) != len(secrets) {
			t.Fatalf("%d rows, %v", len(rows), err)
		}
		for i, row := range rows {
			if row.Err != nil || row.Endpoint.Secret != secrets[i] {
				t.Errorf("%q became %q, %v", secrets[i], row.Endpoint.Secret, row.Err)
			}
		}
	}
}

func TestTheDialectDecidesWhatAmbiguousCellsMean(t *testing.T) {
	for _, c := range []struct{ cell, text, sql string }{
		{"NULL", "NULL", ""},
		{`\N`, `\N`, ""},
		{`a\tb\\c`, `a\tb\\c`, "a\tb\\c"},
		{`\\N`, `\\N`, `\N`},
	} {
		file := "uid\tsecret\n1\t" + c.cell + "\n"
		if rows, _ := read(file, Options{}); rows[0].Err == nil || !strings.Contains(rows[0].Err.Error(), "--dialect") {
			t.Errorf("%s without a dialect: %v", c.cell, rows[0].Err)
		}
		for dialect, want := range map[Dialect]string{Text: c.text, SQL: c.sql} {
			if rows, _ := read(file, Options{Dialect: dialect}); rows[0].Err != nil || rows[0].Endpoint.Secret != want {
				t.Errorf("%s as %s: %q, %v", c.cell, dialect, rows[0].Endpoint.Secret, rows[0].Err)
			}
		}
	}
}

func TestAnUnknownEscapeIsRefused(t *testing.T) {
	for _, secret := range []string{`a\z`, `a\`, `a\\\`} {
		rows, err := read("uid\tsecret\n1\t"+secret, Options{Dialect: SQL})
		if err != nil || rows[0].Err == nil {
			t.Errorf("%s: %v, or the row was accepted", secret, err)
		}
	}
}

// The rows are those of MariaDB's INTO OUTFILE, and of JSON from COPY or mysql --batch.
func TestBackslashesThatAnExportMayHaveAddedAreRefused(t *testing.T) {
	for _, c := range []struct{ file, secret, proof string }{
		{"uid,secret\n" + `"1","a\\b"`, `a\\b`, `2,a\b`},
		{"uid,secret\n" + `1,a\\`, `a\\`, `2,"a""b"`},
		{"uid,secret\n\"1\",\"a\\\nb\"", "a\\\nb", `2,"\N"`},
		{"uid,secret,enabled\n" + `1,a\\b,\N`, `a\\b`, `2,\z,1`},
		{`{"uid":1,"secret":"a\\\\b"}`, `a\\b`, `{"uid":2,"secret":"a\\z"}`},
		{`{"uid":1,"secret":"a\\\\b","description":"\\b \\f"}`, `a\\b`, `{"uid":2,"description":"\f"}`},
		{`{"uid":1,"secret":"a\\n"}`, `a\n`, `{"uid":2,"description":"a\n"}`},
		{`{"uid":1,"secret":"a\\\\b","headers":{"X":"a\\/b \\u00e9"}}`, `a\\b`, `{"uid":2,"description":"\u00e9"}`},
		{`{"uid":1,"secret":"a","headers":{"X":"\\\\"}}`, "a", `{"uid":2,"url":"\/"}`},
	} {
		for _, dialect := range []Dialect{"", SQL} {
			if rows, err := read(c.file, Options{Dialect: dialect}); err != nil || !errors.Is(rows[0].Err, errMaybeEscaped) {
				t.Errorf("%s as %q: %+v, %v", c.file, dialect, rows, err)
			}
		}
		for file, dialect := range map[string]Dialect{c.file: Text, c.file + "\n" + c.proof: ""} {
			rows, err := read(file, Options{Dialect: dialect})
			if err != nil || rows[0].Err != nil || rows[0].Endpoint.Secret != c.secret {
				t.Errorf("%s as %q: %+v, %v", file, dialect, rows, err)
			}
		}
	}
}

func TestAmbiguousRowsAreRefusedWithoutTheirValues(t *testing.T) {
	for text, want := range map[string]string{
		"uid,secret\n1,1.2E+15":                         "secret: a spreadsheet",
		"uid;tenant_id\n1;1,2E+15":                      "tenant_id: a spreadsheet",
		"uid,tenant_id\n1,1001.0":                       "formatted number",
		"uid,secret\n1,#NAME?":                          "secret: a spreadsheet",
		"uid,secret\n1,\\x6162":                         "binary data",
		"uid,secret\n1,HUSH\xe9":                        "not valid UTF-8",
		"uid|secret\n1|\"HUSH\"":                        "quotes around it",
		"uid\tsecret\n1\t\"HUSH\"":                      "quotes around it",
		"uid,secret\n1,HUSH,x":                          "the row has 3",
		"uid,url,secret\n1,HUSH":                        "the row has 2",
		"uid,secret\n1,HUSH\nHUSH":                      "may continue on line 3",
		"uid,secret\n1,HUSH\\\n\n":                      "may continue on line 3",
		" uid | secret\n--+--\n 1 | HUSH    x":          "control character",
		" uid | secret\n--+--\n 1 | HUSH\\r":            "control character",
		"uid,secret,\n1,,HUSH":                          "column 3 has a value",
		"uid,secret\n1,\"HUSH\"x":                       "closing quote",
		"uid ,secret \n1,HUSH ":                         "spaces around it",
		"uid,description\n1,NULL":                       "null marker",
		"uid,tenant_id\n1,whsec_HUSH":                   "looks like a signing secret",
		"uid,enabled\n1,HUSH":                           "enabled: must be true or false",
		"uid,headers\n1,HUSH":                           "headers: must be a JSON object",
		"uid;headers\n1;{\"HUSH\":\"1\",\"HUSH\":\"\"}": "same name twice",
		"uid;limits\n1;{\"HUSH\":1}":                    "limits: must be a JSON object",
		"uid;event_types\n1;{HUSH,NULL}":                "null element",
		"uid;event_types\n1;['HUSH']":                   "must be a list",
		"uid;subjects\n1;HUSH HUSH":                     "has a space",
		`{"uid":"1","secret":HUSH}`:                     "not a valid JSON object",
		`{"uid":"1","secret":1.2e15}`:                   "must be a string",
		`{"uid":"1","secret":"HUSH\ud800"}`:             "change of encoding",
	} {
		rows, err := read(text, Options{})
		if err != nil || rows[0].Err == nil {
			t.Errorf("%q: %v, or the row was accepted", text, err)
		} else if got := rows[0].Err.Error(); !strings.Contains(got, want) || strings.Contains(got, "HUSH") {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestAmbiguousFilesAreRefusedWithoutTheirValues(t *testing.T) {
	long := strings.Repeat("HUSH", MaxRowBytes/2)
	for _, c := range [][2]string{
		{"1,acme,HUSH\n", "no header"},
		{"url,secret\nx,HUSH\n", "line 1: the header has no uid"},
		{"title\nuid,secret,Secret\n", "line 2: the column secret appears twice"},
		{"uid,url,secrets,created_at\n", `"secrets" (did you mean secret?), "created_at"`},
		{"1,https://x,HUSH\nuid,url,secret\n", "line 1: a row precedes"},
		{"uid,secret\n1,a\nsecret,uid\nHUSH,2\n", "line 3: a second header"},
		{"uid,secret\n1,a\n2,\"HUSH\n3,b\n", "line 3: a quote is never closed"},
		{"uid,secret\n1,\"HUSH\n2,\"b\"\n", "line 2: text follows"},
		{" uid | secret\n---+---\n 1 | HUSH+\n   | HUSH\n", "line 4: a value seems to span lines"},
		{" uid | secret\n---+---\n 1 | HUSH+\n   | \n", "line 4: a value seems to span lines"},
		{"uid,secret\n1," + long, "line 2: a row is longer"},
		{`[{"uid":"` + long + `"}]`, "line 1: a row is longer"},
		{"{\"uid\":1}\n{\"uid\":2,\"token\":\"HUSH\"}", `line 2: unknown columns: "token"`},
		{`{"uid":1,"uid":2}`, "appears twice"},
		{"[{\"uid\":1},\n{\"uid\":HUSH}]", "JSON that starts here is invalid"},
		{`[{"uid":1}`, "invalid"},
		{`[{"uid":1}] {}`, "invalid"},
		{"PK\x03\x04HUSH", "save it as CSV"},
	} {
		if _, err := read(c[0], Options{}); err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "HUSH") {
			t.Errorf("%.60q: %v", c[0], err)
		}
	}
}

func TestIgnoredColumnsAreLeftOut(t *testing.T) {
	rows, err := read(",uid,secret,Created At\n0,7,x,today\n", Options{Ignore: []string{"1", "created_at", "secret"}})
	if err != nil || rows[0].Err != nil || encoded(t, rows[0].Endpoint) != `{"uid":"7"}` {
		t.Errorf("%+v, %v", rows, err)
	}
}
