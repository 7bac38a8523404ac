package kit

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// MaxBody is the largest body or other file, in bytes, that a command reads into memory.
const MaxBody = 64 << 20

// FlagFiles reads the files that a command's flags name, and keeps the first error.
type FlagFiles struct {
	c     *CLI
	Flags *pflag.FlagSet // the command's parsed flags
	Err   error          // the first error; check it after reading
}

// FilesOf returns a reader for the files that flags name. It also checks that at most one flag
// reads standard input.
func (c *CLI) FilesOf(flags *pflag.FlagSet) *FlagFiles {
	r := &FlagFiles{c: c, Flags: flags}
	var readers []string
	flags.Visit(func(f *pflag.Flag) {
		readsFile := strings.HasSuffix(f.Name, "-file") || f.Name == "filter" || f.Name == "transform" || f.Name == "request-transform" || f.Name == "data" || f.Name == "body"
		if value := f.Value.String(); readsFile && (value == "-" || value == "@-") {
			readers = append(readers, "--"+f.Name)
		}
	})
	if len(readers) > 1 {
		r.Err = Usage("only one of %s can read standard input", strings.Join(readers, " and "))
	}
	return r
}

// Value returns the flag's own text, without reading a file.
func (r *FlagFiles) Value(flag string) string { return r.Flags.Lookup(flag).Value.String() }

func (r *FlagFiles) read(flag, path string, limit int64) string {
	if r.Err != nil || !r.Flags.Changed(flag) {
		return ""
	}
	var text []byte
	var err error
	if path == "-" {
		text, err = usertext.ReadAll(r.c.Env.Stdin, limit)
	} else {
		text, err = usertext.ReadFile(path, limit)
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err // the path may be a secret that was passed in place of its file
	}
	if err != nil {
		r.Err = Usage("cannot read the file for --%s: %v", flag, err)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))
}

func (r *FlagFiles) nonEmpty(flag, text string) string {
	if r.Err == nil && r.Flags.Changed(flag) && IsBlank(text) {
		r.Err = Usage("--%s is empty", flag)
	}
	return text
}

// PEM reads a file with certificates or a key, which must not be empty.
func (r *FlagFiles) PEM(flag string) string {
	return r.nonEmpty(flag, r.read(flag, r.Value(flag), MaxBody))
}

// Line reads a file with at most one line, and removes surrounding white space.
func (r *FlagFiles) Line(flag string) string {
	return r.oneLine(flag, parse.Trim(r.read(flag, r.Value(flag), usertext.MaxSecret)))
}

func (r *FlagFiles) oneLine(flag, text string) string {
	if r.Err == nil && strings.Contains(text, "\n") {
		r.Err = Usage("--%s must contain only one line", flag)
	}
	return text
}

// Secret is Line for a value that must not be empty.
func (r *FlagFiles) Secret(flag string) string { return r.nonEmpty(flag, r.Line(flag)) }

// SigningSecret reads a file with one signing secret, and keeps the spaces of a text secret.
func (r *FlagFiles) SigningSecret(flag string) string {
	text := r.nonEmpty(flag, r.read(flag, r.Value(flag), usertext.MaxSecret))
	return r.oneLine(flag, SecretInFile(text))
}

// FirstSigningSecret is SigningSecret for a file that may also list standard keys, as for
// verify.
func (r *FlagFiles) FirstSigningSecret(flag string) string {
	text := r.nonEmpty(flag, r.read(flag, r.Value(flag), usertext.MaxSecret))
	if isStandardKey(text) {
		return SplitSecrets(text, false)[0]
	}
	return r.oneLine(flag, SecretInFile(text))
}

// Expression reads a flag whose value is the text itself, @FILE or -.
func (r *FlagFiles) Expression(flag string) string {
	text := r.Value(flag)
	if path, ok := strings.CutPrefix(text, "@"); ok || text == "-" {
		text = strings.TrimRight(r.read(flag, path, MaxBody), " \t\n")
	}
	return r.nonEmpty(flag, text)
}
