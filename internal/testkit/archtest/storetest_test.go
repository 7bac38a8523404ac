package archtest

import (
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
)

// testedByEachStore lists the methods whose results depend on the database or on how it was opened.
var testedByEachStore = []string{"Backup", "Close", "Watch"}

func TestTheConformanceSuiteCallsEveryMethodOfTheContract(t *testing.T) {
	files, err := fs.Glob(repository, "internal/testkit/storetest/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var suite strings.Builder
	for _, file := range files {
		suite.WriteString(fileText(t, file))
	}
	for method := range reflect.TypeFor[storage.Store]().Methods() {
		if !strings.Contains(suite.String(), "."+method.Name+"(") && !slices.Contains(testedByEachStore, method.Name) {
			t.Errorf("internal/testkit/storetest never calls storage.Store.%s", method.Name)
		}
	}
}
