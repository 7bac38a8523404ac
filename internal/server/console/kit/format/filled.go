package format

import (
	"fmt"
	"reflect"
)

// filled reports whether any row has a value in one of the named fields, so that a table can hide an empty column.
func filled(rows any, fields ...string) (bool, error) {
	list := reflect.ValueOf(rows)
	for i := range list.Len() {
		for _, name := range fields {
			field := list.Index(i).FieldByName(name)
			if !field.IsValid() {
				return false, fmt.Errorf("%s has no field %s", list.Index(i).Type(), name)
			}
			if !isBlank(field) {
				return true, nil
			}
		}
	}
	return false, nil
}

func isBlank(v reflect.Value) bool {
	if v.Kind() == reflect.Slice {
		return v.Len() == 0
	}
	return v.IsZero()
}
