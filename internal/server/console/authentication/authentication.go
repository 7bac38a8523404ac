package authentication

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// credentialField is an input of a credentialForm, named as in the API.
type credentialField struct {
	Name, Label, Hint string
	Secret, PEM       bool // neither kind is written to a page
	Options           []string
	HMACOnly          bool
	Required          bool
	Value, Problem    string
}

// Multiline reports whether the value needs a textarea, because an input drops line breaks.
func (f credentialField) Multiline() bool { return strings.ContainsAny(f.Value, "\r\n") }

// credentialForm replaces or removes one of an endpoint's credentials.
type credentialForm struct {
	Name, Title, About string
	Saved              bool
	Fields             []credentialField
	Problem            string
	Edit               forms.Edit
}

type page struct {
	Endpoint display.Endpoint
	Forms    []credentialForm
}

func credentialForms(c endpoints.CredentialsView) []credentialForm {
	oauth2, basic, signature := format.ValueOrZero(c.OAuth2), format.ValueOrZero(c.BasicAuth), format.ValueOrZero(c.SecondarySignature)
	if basic.Username == credential.Hidden {
		basic.Username = ""
	}
	if strings.EqualFold(signature.Header, display.DefaultSignatureHeaders[signature.Format]) {
		signature.Header = "" // so that another format gets its own default
	}
	return []credentialForm{
		{Name: "oauth2", Title: "OAuth 2.0", Saved: c.OAuth2 != nil,
			About: "Requests carry a bearer token from the client credentials grant.", Fields: []credentialField{
				{Name: "token_url", Label: "Token URL", Required: true, Value: oauth2.TokenURL},
				{Name: "client_id", Label: "Client ID", Required: true, Value: oauth2.ClientID},
				{Name: "client_secret", Label: "Client secret", Secret: true},
				{Name: "scopes", Label: "Scopes", Hint: "optional, separated by spaces or commas", Value: strings.Join(oauth2.Scopes, " ")},
				{Name: "audience", Label: "Audience", Hint: "optional", Value: oauth2.Audience},
				{Name: "resource", Label: "Resource", Hint: "optional", Value: oauth2.Resource},
			}},
		{Name: "basic_auth", Title: "Basic authentication", Saved: c.BasicAuth != nil,
			About: "Requests carry a user name and password. This cannot be combined with OAuth 2.0.", Fields: []credentialField{
				{Name: "username", Label: "User name", Value: basic.Username},
				{Name: "password", Label: "Password", Secret: true},
			}},
		{Name: "tls", Title: "TLS", Saved: c.TLS != nil,
			About: "Present a client certificate, trust a private CA, or both.", Fields: []credentialField{
				{Name: "certificate", Label: "Client certificate", Hint: "PEM", PEM: true},
				{Name: "private_key", Label: "Private key", Hint: "PEM, unencrypted", PEM: true},
				{Name: "ca", Label: "CA certificates", Hint: "PEM", PEM: true},
				{Name: "max_version", Label: "Highest version", Options: []string{"1.3", "1.2"}, Value: format.ValueOrZero(c.TLS).MaxVersion},
			}},
		{Name: "secondary_signature", Title: "Secondary signature", Saved: c.SecondarySignature != nil,
			About: "Add a signature in the format that your receiver already verifies.", Fields: []credentialField{
				{Name: "format", Label: "Format", Required: true, Options: []string{"github", "stripe", "shopify", "hmac"}, Value: signature.Format},
				{Name: "header", Label: "Header name", Hint: "required for hmac", Value: signature.Header},
				{Name: "secret", Label: "Secret", Secret: true},
				{Name: "algorithm", Label: "Algorithm", HMACOnly: true, Options: []string{"sha256", "sha1", "sha512"}, Value: signature.Algorithm},
				{Name: "encoding", Label: "Encoding", HMACOnly: true, Options: []string{"hex", "base64"}, Value: signature.Encoding},
				{Name: "prefix", Label: "Prefix", Hint: "optional, such as sha256=", HMACOnly: true, Value: signature.Prefix},
				{Name: "timestamp_header", Label: "Timestamp header", Hint: "optional; carries the Unix time", HMACOnly: true, Value: signature.TimestampHeader},
				{Name: "content", Label: "Signed content", Hint: "optional, such as {timestamp}:{body}", HMACOnly: true, Value: signature.Content},
			}},
	}
}

// storedFields returns the values of the fields that the page shows.
func (f *credentialForm) storedFields() map[string]string {
	stored := map[string]string{}
	for _, field := range f.Fields {
		switch {
		case field.Secret, field.PEM:
		case len(field.Options) > 0:
			stored[field.Name] = cmp.Or(field.Value, field.Options[0])
		default:
			stored[field.Name] = field.Value
		}
	}
	return stored
}

// values returns the fields of a submitted form that have a value.
func (f *credentialForm) values() (map[string]string, error) {
	form := f.Edit.Values()
	values := map[string]string{}
	var missing []surehook.FieldError
	for _, field := range f.Fields {
		raw := f.Edit.Get(field.Name)
		switch text := parse.Trim(raw); {
		case field.HMACOnly && form.Get("format") != "hmac":
		case field.Name == "secret": // the key of a signature, of which white space may be a part
			values[field.Name] = form.Get(field.Name)
		case field.Name == "username", field.Name == "prefix", field.Name == "content": // shown on the page, and spaces are significant
			values[field.Name] = raw
		case text == "" && field.Required:
			missing = append(missing, forms.FieldError(f.Name+"."+field.Name, "is required"))
		case field.Name == "max_version" && text == "1.3": // the default
		case field.Name == "scopes" && text != field.Value: // only a saved scope may contain a comma
			values[field.Name] = strings.Join(forms.Split(text), " ")
		default:
			values[field.Name] = text
		}
	}
	if len(missing) > 0 {
		return nil, (*forms.Problem)(httperror.Invalid(missing))
	}
	return values, nil
}

// patch sets the form's credential to the given values, or removes it if they are nil.
func (f *credentialForm) patch(values map[string]string) (p endpoints.WebhookPatch) {
	remove := values == nil
	switch f.Name {
	case "oauth2":
		p.OAuth2 = forms.SetOrRemove(remove, endpoints.OAuth2Input{TokenURL: values["token_url"], ClientID: values["client_id"], ClientSecret: values["client_secret"],
			Scopes: slices.Collect(strings.FieldsSeq(values["scopes"])), Audience: values["audience"], Resource: values["resource"]})
	case "basic_auth":
		p.BasicAuth = forms.SetOrRemove(remove, endpoints.BasicAuthInput{Username: values["username"], Password: values["password"]})
	case "tls":
		p.TLS = forms.SetOrRemove(remove, endpoints.TLSInput{Certificate: values["certificate"], PrivateKey: values["private_key"], CA: values["ca"], MaxVersion: values["max_version"]})
	case "secondary_signature":
		p.SecondarySignature = forms.SetOrRemove(remove, endpoints.SecondarySignatureInput{Format: values["format"], Header: values["header"], Secret: values["secret"],
			Algorithm: values["algorithm"], Encoding: values["encoding"], Prefix: values["prefix"],
			TimestampHeader: values["timestamp_header"], Content: values["content"]})
	}
	return p
}

// checkReentered refuses a form that would drop a saved value because the page cannot show it.
func (f *credentialForm) checkReentered(e display.Endpoint) error {
	form := f.Edit.Values()
	saved := map[string]bool{
		"password":    e.BasicAuth != nil && e.BasicAuth.Username != credential.Hidden && e.BasicAuth.Username != form.Get("username"),
		"certificate": !e.CertificateExpiry().IsZero(),
		"ca":          format.ValueOrZero(e.TLS).HasCA,
	}
	for _, field := range f.Fields {
		if saved[field.Name] && strings.TrimSpace(form.Get(field.Name)) == "" {
			return forms.Refused(map[string]string{f.Name + "." + field.Name: "Enter this again. If you no longer need it, remove these settings first."})
		}
	}
	return nil
}

// reject puts the API's errors and the submitted values, except secrets, into the form.
func (f *credentialForm) reject(refused *forms.Problem) {
	form := f.Edit.Values()
	problems := forms.FieldProblems(refused)
	f.Problem = refused.Detail
	for i := range f.Fields {
		field := &f.Fields[i]
		if field.Problem = cmp.Or(problems[f.Name+"."+field.Name], problems[field.Name]); field.Problem != "" {
			f.Problem = "Check the marked fields, and enter any secrets again."
		}
		apiKey := field.Name == "username" && form.Get("password") == ""
		if f.Edit.Changed(field.Name) && !field.Secret && !field.PEM && !apiKey {
			field.Value = form.Get(field.Name)
		}
	}
}

func load(v *session.Visit) (page, error) {
	e, err := display.EndpointInPath(v)
	if err == nil && e.Pulled() {
		err = session.ErrNoPage
	}
	offered := credentialForms(e.CredentialsView)
	for i := range offered {
		offered[i].Edit = forms.NewEdit(nil, offered[i].storedFields())
	}
	if e.Destination != nil {
		offered = slices.DeleteFunc(offered, func(f credentialForm) bool { return f.Name != "tls" })
	}
	if e.ResolvedProfile().Reserves("Authorization") {
		offered = slices.DeleteFunc(offered, func(f credentialForm) bool { return f.Name == "oauth2" || f.Name == "basic_auth" })
	}
	return page{e, offered}, err
}

func edit(v *session.Visit) error {
	if !v.Allows(access.FeatureAuthentication) {
		return session.ErrNoPage
	}
	p, err := load(v)
	if err != nil {
		return err
	}
	return v.Show("endpoint-authentication.html", p)
}

func save(v *session.Visit) error {
	if !v.Allows(access.FeatureAuthentication) {
		return session.ErrNoPage // the service would ignore a removal, and the page would report it as saved
	}
	p, err := load(v)
	if err != nil {
		return err
	}
	for i := range p.Forms {
		if f := &p.Forms[i]; f.Name == v.R.PostForm.Get("setting") {
			f.Edit = forms.NewEdit(v.R.PostForm, f.storedFields())
			err := saveCredential(v, p.Endpoint, f)
			if refused, ok := forms.InvalidInput(err); ok {
				f.reject(refused)
				return v.ShowAs(refused.Status, "endpoint-authentication.html", p)
			}
			return err
		}
	}
	return session.ErrNoPage
}

func saveCredential(v *session.Visit, e display.Endpoint, f *credentialForm) error {
	if v.R.PostForm.Has("remove") {
		if !v.Confirmed() {
			return &forms.Problem{Status: http.StatusBadRequest, Detail: "Select the checkbox to confirm."}
		}
		return display.PatchEndpoint(v, f.patch(nil), "saved")
	}
	if err := cmp.Or(f.Edit.Check(), f.checkReentered(e)); err != nil {
		return err
	}
	values, err := f.values()
	if err != nil {
		return err
	}
	return display.PatchEndpoint(v, f.patch(values), "saved")
}
