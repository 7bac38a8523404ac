package pgdsn

import (
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	// mayHavePassword matches a URL that starts like user:password.
	mayHavePassword = regexp.MustCompile(`^postgres(?:ql)?://[^:/?]*:`)
	// addressAndDatabase matches the rest of a URL after its login.
	addressAndDatabase = regexp.MustCompile(`@[^@]*/`)
	// customSetting matches an application's own setting, with a value that is not the end of a URL.
	customSetting   = regexp.MustCompile(`^[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)+=[^/:?]*$`)
	passwordKeyword = regexp.MustCompile(`(?s)password\s*=(.*)`)

	// These parameters can have an @ in their values, and the second group also a slash after it.
	nameParameters = []string{"user", "dbname", "database", "role", "search_path", "application_name", "fallback_application_name", "service", "krbsrvname"}
	freeParameters = []string{"password", "sslpassword", "options", "host", "passfile", "servicefile", "sslcert", "sslkey", "sslrootcert", "krbspn"}
)

// passwordEndsInQuery reports whether an @ among a URL's parameters is probably the end of an
// unescaped password. Parts of that password would then be taken for the host or the database.
func passwordEndsInQuery(url string) bool {
	if !mayHavePassword.MatchString(url) {
		return false
	}
	form := urlForm.FindStringSubmatch(url)
	hasPath := strings.Contains(form[1], "/")
	query := url[len(form[0]):]
	for parameter := range strings.SplitSeq(strings.TrimPrefix(query, "?"), "&") {
		if strings.Contains(parameter, "@") && !plausible(parameter, hasPath) {
			return true
		}
	}
	return false
}

// plausible reports whether a parameter that contains an @ can be meant as it is written.
func plausible(parameter string, hasPath bool) bool {
	name, value, _ := strings.Cut(parameter, "=")
	switch {
	case slices.Contains(freeParameters, name):
		return true
	case slices.Contains(nameParameters, name):
		return !addressAndDatabase.MatchString(value)
	}
	return hasPath && customSetting.MatchString(parameter)
}

// hideParametersAfterPassword keeps the server from quoting a parameter that follows password=.
// It may be the rest of a password with an unescaped & or space, which only the server's refusal reveals.
func hideParametersAfterPassword(c *pgconn.Config, dsn string) {
	match := passwordKeyword.FindStringSubmatch(dsn)
	if match == nil {
		return
	}
	var suspects []string
	for name := range c.RuntimeParams {
		if strings.Contains(match[1], name) {
			suspects = append(suspects, name)
		}
	}
	keepOpen := c.OnPgError
	c.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		quoted := func(name string) bool { return strings.Contains(e.Message, name) }
		if refusesParameter(e) && slices.ContainsFunc(suspects, quoted) {
			e.Message = "unrecognized parameter after the password (percent-encode or quote a password that has & or spaces)"
			e.Detail = ""
		}
		return keepOpen(conn, e)
	}
}

// refusesParameter reports whether a server or a pooler has ended the connection for an unknown or invalid name.
func refusesParameter(e *pgconn.PgError) bool {
	fatal := e.SeverityUnlocalized == "FATAL" || e.Severity == "FATAL"
	return fatal && slices.Contains([]string{"42704", "42602", "08P01"}, e.Code)
}
