package yamlfile

import "bytes"

// TrailingSpace is the white space at the end of a file that is not part of its secret.
const TrailingSpace = " \t\r\n"

const maxSecret = 16 << 10 // bytes; the engine's limit

// Secrets reads secrets that a file refers to.
type Secrets struct {
	Env      func(name string) (value string, ok bool)
	ReadFile func(path string) ([]byte, error) // with errors like those of the function ReadFile
}

// Read returns the unchanged bytes that the field <stem>_env or <stem>_file names.
func (r Secrets) Read(parent Value, get func(string) Value, stem string, must bool) []byte {
	env, file := get(stem+"_env"), get(stem+"_file")
	switch {
	case env.Given() && file.Given():
		file.Fault("conflicts with %s_env; set only one of them", stem)
	case env.Given():
		return r.fromEnv(env)
	case file.Given():
		return r.fromFile(file)
	case must:
		parent.FaultAt(join(parent.Path, stem), "%s_env or %s_file is required", stem, stem)
	}
	return nil
}

func (r Secrets) fromEnv(v Value) []byte {
	name := v.Text()
	if name == "" {
		if v.Node.Tag == "!!str" {
			v.Fault("must name an environment variable")
		}
		return nil
	}
	s, ok := r.Env(name)
	switch {
	case !ok:
		v.Fault("names an environment variable that is not set")
	case s == "":
		v.Fault("names an environment variable that is empty")
	case len(s) > maxSecret:
		v.Fault("names an environment variable that is over %d bytes", maxSecret)
	}
	return []byte(s)
}

func (r Secrets) fromFile(v Value) []byte {
	path := v.Text()
	if path == "" {
		if v.Node.Tag == "!!str" {
			v.Fault("must name a file")
		}
		return nil
	}
	b, err := r.ReadFile(path)
	if err != nil {
		v.Fault("names a file that %s", err)
		return nil
	}
	switch n := len(bytes.TrimRight(b, TrailingSpace)); {
	case n == 0:
		v.Fault("names a file that is empty")
		return nil
	case n > maxSecret:
		v.Fault("names a file that is over %d bytes", maxSecret)
	}
	return b
}
