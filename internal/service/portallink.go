package service

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/parse"
)

// maxReturnURL keeps a sealed return URL well within the limits of cookies and proxies.
const maxReturnURL = 1000

func checkReturnURL(text string) error {
	if text == "" {
		return nil
	}
	if len(text) > maxReturnURL {
		return surehook.Invalid("return_url", fmt.Sprintf("must be at most %d bytes", maxReturnURL))
	}
	invalid := surehook.Invalid("return_url", "must be an absolute http or https URL without credentials or spaces")
	u, err := url.Parse(text)
	if err != nil {
		return invalid
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return invalid
	}
	if u.Hostname() == "" || u.User != nil || strings.ContainsFunc(text, parse.IsBlank) {
		return invalid
	}
	return nil
}

// portalLinkURL returns the link for a token. The options travel in the link rather than
// in the store, because the portal needs them after the link and its session are gone.
func (s *Service) portalLinkURL(token string, in PortalLinkInput) (string, error) {
	options := url.Values{}
	if in.Theme != "" {
		options.Set("theme", in.Theme)
	}
	if in.Layout != "" {
		options.Set("layout", in.Layout)
	}
	if in.ReturnURL != "" {
		sealed, err := s.SealReturnURL(in.ReturnURL, token)
		if err != nil {
			return "", err
		}
		options.Set("return", sealed)
	}
	link := s.opt.Portal + "?token=" + token
	if len(options) == 0 {
		return link, nil
	}
	return link + "&" + options.Encode(), nil
}

// SealReturnURL encrypts a portal's return URL, so that a browser can hold it but not
// change it. It opens only for the same holder: a link's token, or a tenant's tag.
func (s *Service) SealReturnURL(returnURL, holder string) (string, error) {
	sealed, err := s.e.SealAnswer(returnURLName(holder), []byte(returnURL))
	if err != nil {
		return "", fmt.Errorf("sealing the return URL: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(sealed), nil
}

// OpenReturnURL reverses SealReturnURL. It returns "" for any other text.
func (s *Service) OpenReturnURL(sealed, holder string) string {
	raw, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil {
		return ""
	}
	plain, err := s.e.OpenAnswer(returnURLName(holder), raw)
	if err != nil {
		return ""
	}
	return string(plain)
}

func returnURLName(holder string) string { return "portal-return:" + holder }
