package eventjson

import "github.com/surehook/surehook/internal/core/event/accept"

// headers decodes an event's headers. The engine validates their names and values.
func (d *decoder) headers(v []byte) map[string]string {
	if v[0] != '{' {
		d.Refuse("headers", "must be an object with string values")
		return nil
	}
	headers := map[string]string{}
	count := 0
	s := scanner{b: v}
	err := s.members(func(name string, v []byte) error {
		count++
		if count > accept.MaxHeaders+1 { // one more than the limit is enough for a refusal
			return nil
		}
		path := accept.HeaderPath(name)
		if _, repeated := headers[name]; repeated {
			d.Refuse(path, "appears more than once")
		}
		var value string
		d.text(path, v, &value)
		headers[name] = value
		return nil
	})
	if err != nil {
		d.Refuse("headers", "is not valid JSON")
	}
	return headers
}
