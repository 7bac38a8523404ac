package source

import (
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

const maxUsername = 256 // bytes

// Credential describes requests that carry the secret itself.
type Credential struct {
	Header   string
	Prefix   string // of a token
	Username string // set for basic authentication, whose password is the secret
}

func readCredential(v yamlfile.Value, get fields, w *Webhook) *Credential {
	c := &Credential{Header: "Authorization"}
	if w.Provider == "token" {
		c.Header, c.Prefix = headerAndPrefix(v, get)
	} else {
		c.Username = required(v, get("username"))
		report(get, credential.CheckText("username", c.Username, maxUsername))
	}
	if strings.Contains(c.Username, ":") {
		get("username").Fault("cannot contain a colon; the password is the source's secret")
	}
	keepOut := func(field, name string) {
		if name != "" && accept.FoldHeader(name) == accept.FoldHeader(c.Header) {
			get(field).Fault("must differ from the credential's header, which is never stored")
		}
	}
	keepOut("id_header", w.Labels.IDHeader)
	keepOut("type_header", w.Labels.TypeHeader)
	return c
}
