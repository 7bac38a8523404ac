package receiving

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/signing"
)

// secretFlags is where a secret comes from: not only the command line, which
// other users of the machine can read.
type secretFlags struct {
	text, file string
	wholeText  bool // a comma is part of a text secret
}

func (s *secretFlags) add(f *pflag.FlagSet) {
	f.StringVar(&s.text, "secret", "", "signing secrets, separated by commas unless the profile is custom; visible in the process list, so prefer [SUREHOOK_SECRET]")
	f.StringVar(&s.file, "secret-file", "", "file with one signing secret per line; - for standard input")
}

// read gives the secrets as text.
func (s *secretFlags) read(c *kit.CLI) ([]string, error) {
	text := s.text
	switch {
	case text != "" && s.file != "":
		return nil, kit.Usage("use --secret or --secret-file, not both")
	case s.file == "-":
		raw, err := usertext.ReadAll(c.Env.Stdin, usertext.MaxSecret)
		if err != nil {
			return nil, fmt.Errorf("reading the secret: %w", err)
		}
		text = string(raw)
	case s.file != "":
		raw, err := usertext.ReadFile(s.file, usertext.MaxSecret)
		if err != nil {
			return nil, fmt.Errorf("reading the secret: %w", err)
		}
		text = string(raw)
	case text == "":
		text = c.Env.Getenv("SUREHOOK_SECRET")
	}
	list := kit.SplitSecrets(text, s.file == "" && !s.wholeText)
	if len(list) == 0 && s.file != "" {
		return nil, kit.Usage("missing signing secret: --secret-file is empty")
	}
	if len(list) == 0 {
		return nil, kit.Usage("missing signing secret: set SUREHOOK_SECRET, --secret-file or --secret")
	}
	return list, nil
}

// keys reads secrets that can sign: whsec_… (v1) or whsk_… (v1a).
func keys(list []string) ([]signing.Key, error) {
	out := make([]signing.Key, len(list))
	for i, s := range list {
		var err error
		if s = strings.TrimSpace(s); strings.HasPrefix(s, "whsk_") {
			out[i], err = signing.ParsePrivateKey(s)
		} else {
			out[i], err = signing.ParseSecret(s)
		}
		if err != nil {
			return nil, badSecret(err)
		}
	}
	return out, nil
}

// badSecret says what is wrong with a secret. The library's own text begins with
// the library's name, as Go programs want it.
func badSecret(err error) error {
	if e, ok := errors.AsType[*signing.KeyError](err); ok {
		return kit.Usage("invalid signing secret: bad %s: %s: %s", e.Kind, e.Reason, e.Detail)
	}
	return kit.Usage("invalid signing secret: %s", whyNot(err))
}

// verdicts are the library's errors in the words that people see.
var verdicts = []struct {
	err   error
	words string
}{
	{signing.ErrMissingHeader, "a signature header is missing"},
	{signing.ErrMalformedID, "the webhook ID contains a dot"},
	{signing.ErrMalformedTimestamp, "the timestamp is not a number of Unix seconds"},
	{signing.ErrTooOld, "the timestamp is too old"},
	{signing.ErrTooNew, "the timestamp is too far in the future"},
	{signing.ErrNoKnownVersion, "no signature of a version that the keys can verify"},
	{signing.ErrNoMatch, "no signature matches"},
	{signing.ErrTolerance, "the tolerance must be positive"},
	{signing.ErrNoKey, "no key"},
	{signing.ErrTooManyKeys, "too many keys"},
}

// whyNot words an error of the library.
func whyNot(err error) string {
	for _, v := range verdicts {
		if errors.Is(err, v.err) {
			return v.words
		}
	}
	return strings.TrimPrefix(strings.TrimPrefix(err.Error(), "receiver: "), "signing: ")
}

// SignCmd returns the sign command.
func SignCmd(c *kit.CLI) *cobra.Command {
	var secret secretFlags
	var id, at string
	sign := &cobra.Command{
		Use:   "sign --id ID [--timestamp UNIX] < body",
		Short: "Sign a body and print its Standard Webhooks headers",
		Long: `Sign the exact bytes on standard input and print the three Standard Webhooks headers.
A whsec_… secret produces a v1 signature, and a whsk_… key produces v1a. Each
additional secret adds a signature.`,
		Example: "  SUREHOOK_SECRET=whsec_… surehook sign --id evt_1 --timestamp 1674087231 < body.json",
		Args:    kit.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			list, err := secret.read(c)
			if err != nil {
				return err
			}
			return sign(c, list, id, at)
		},
	}
	secret.add(sign.Flags())
	sign.Flags().StringVar(&id, "id", "", "webhook-id (required)")
	sign.Flags().StringVar(&at, "timestamp", "", "webhook-timestamp in Unix seconds (default now)")
	_ = sign.MarkFlagRequired("id") // it is declared above
	return sign
}

func sign(c *kit.CLI, list []string, id, at string) error {
	ks, err := keys(list)
	if err != nil {
		return err
	}
	if id == "" || strings.Contains(id, ".") || strings.ContainsAny(id, "\r\n") {
		return kit.Usage("--id must not be empty or contain a dot or line break")
	}
	ts := time.Now().Unix()
	if at != "" {
		if ts, err = strconv.ParseInt(parse.Trim(at), 10, 64); err != nil || ts < 0 {
			return kit.Usage("--timestamp must be a number of Unix seconds")
		}
	}
	body, err := readBody(c.Env.Stdin)
	if err != nil {
		return err
	}
	if note := bodyEncodingNote(body); note != "" {
		c.Warn(note)
	}
	signer, err := signing.NewSigner(ks...)
	if err != nil {
		return badSecret(err)
	}
	header, stamp := signer.Sign(id, ts, body), strconv.FormatInt(ts, 10)
	if c.JSON {
		return c.Out.Value(map[string]string{signing.HeaderID: id, signing.HeaderTimestamp: stamp, signing.HeaderSignature: header})
	}
	_, err = fmt.Fprintf(c.Env.Stdout, "%s: %s\n%s: %s\n%s: %s\n", signing.HeaderID, id, signing.HeaderTimestamp, stamp, signing.HeaderSignature, header)
	return err
}

// bodyEncodingNote names an encoding that an editor may have given a body. A body is
// never decoded, because its signature covers the exact bytes.
func bodyEncodingNote(body []byte) string {
	if enc := usertext.EncodingOf(body); enc != usertext.UTF8 {
		return fmt.Sprintf("the body is in %s and is used byte for byte; if it is sent as plain UTF-8, save it that way", enc)
	}
	return ""
}

func readBody(r io.Reader) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r, kit.MaxBody+1))
	if err != nil {
		return nil, fmt.Errorf("reading the body: %w", err)
	}
	if len(body) > kit.MaxBody {
		return nil, errors.New("the body is over 64 MiB")
	}
	return body, nil
}
