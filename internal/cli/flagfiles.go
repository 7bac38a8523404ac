package cli

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

const maxBody = 64 << 20

// flagFiles reads the files that a command's flags name, and keeps the first error.
type flagFiles struct {
	c     *cmd
	flags *pflag.FlagSet
	err   error
}

// filesOf also checks that at most one flag reads standard input.
func (c *cmd) filesOf(flags *pflag.FlagSet) *flagFiles {
	r := &flagFiles{c: c, flags: flags}
	var readers []string
	flags.Visit(func(f *pflag.Flag) {
		readsFile := strings.HasSuffix(f.Name, "-file") || f.Name == "filter" || f.Name == "transform" || f.Name == "request-transform" || f.Name == "data" || f.Name == "body"
		if value := f.Value.String(); readsFile && (value == "-" || value == "@-") {
			readers = append(readers, "--"+f.Name)
		}
	})
	if len(readers) > 1 {
		r.err = usage("only one of %s can read standard input", strings.Join(readers, " and "))
	}
	return r
}

func (r *flagFiles) value(flag string) string { return r.flags.Lookup(flag).Value.String() }

func (r *flagFiles) read(flag, path string, limit int64) string {
	if r.err != nil || !r.flags.Changed(flag) {
		return ""
	}
	var text []byte
	var err error
	if path == "-" {
		text, err = usertext.ReadAll(r.c.env.Stdin, limit)
	} else {
		text, err = usertext.ReadFile(path, limit)
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err // the path may be a secret that was passed in place of its file
	}
	if err != nil {
		r.err = usage("cannot read the file for --%s: %v", flag, err)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))
}

func (r *flagFiles) nonEmpty(flag, text string) string {
	if r.err == nil && r.flags.Changed(flag) && isBlank(text) {
		r.err = usage("--%s is empty", flag)
	}
	return text
}

func (r *flagFiles) pem(flag string) string {
	return r.nonEmpty(flag, r.read(flag, r.value(flag), maxBody))
}

// line reads a file with at most one line, and removes surrounding white space.
func (r *flagFiles) line(flag string) string {
	return r.oneLine(flag, parse.Trim(r.read(flag, r.value(flag), usertext.MaxSecret)))
}

func (r *flagFiles) oneLine(flag, text string) string {
	if r.err == nil && strings.Contains(text, "\n") {
		r.err = usage("--%s must contain only one line", flag)
	}
	return text
}

func (r *flagFiles) secret(flag string) string { return r.nonEmpty(flag, r.line(flag)) }

// signingSecret reads a file with one signing secret, and keeps the spaces of a text secret.
func (r *flagFiles) signingSecret(flag string) string {
	text := r.nonEmpty(flag, r.read(flag, r.value(flag), usertext.MaxSecret))
	return r.oneLine(flag, secretInFile(text))
}

// firstSigningSecret is signingSecret for a file that may also list standard keys, as for verify.
func (r *flagFiles) firstSigningSecret(flag string) string {
	text := r.nonEmpty(flag, r.read(flag, r.value(flag), usertext.MaxSecret))
	if isStandardKey(text) {
		return splitSecrets(text, false)[0]
	}
	return r.oneLine(flag, secretInFile(text))
}

// expression reads a flag whose value is the text itself, @FILE or -.
func (r *flagFiles) expression(flag string) string {
	text := r.value(flag)
	if path, ok := strings.CutPrefix(text, "@"); ok || text == "-" {
		text = strings.TrimRight(r.read(flag, path, maxBody), " \t\n")
	}
	return r.nonEmpty(flag, text)
}
