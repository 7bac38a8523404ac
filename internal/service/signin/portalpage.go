package signin

import (
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/surehook/surehook"
)

// maxPortalPage is the limit in bytes of the page that a portal link opens.
const maxPortalPage = 2000

// portalPages matches the paths of whole pages, but not of downloads or parts of pages.
var portalPages = regexp.MustCompile(`^/(|dead-letters|report|(endpoints|events|event-types|replays|sentinels|sessions)(/[^/]+)?` +
	`|events/cancel/deliveries|endpoints/[^/]+/(edit|test|expressions|authentication|undelivered|events/[^/]+/attempts/[^/]+))$`)

// svixMessages matches Svix's name for the events section.
var svixMessages = regexp.MustCompile(`^/messages(/|$)`)

// PortalPage returns the escaped path and query of the page that a link names, relative to the
// portal's root. It also accepts the names of Svix's pages. For any other text, it returns
// the overview and false, so the result is always safe to redirect to.
func PortalPage(text string) (page string, ok bool) {
	if len(text) > maxPortalPage {
		return "/", false
	}
	if !strings.HasPrefix(text, "/") || strings.HasPrefix(text, "//") {
		return "/", false
	}
	u, err := url.Parse(text)
	if err != nil {
		return "/", false
	}
	page = strings.NewReplacer("%2e", ".", "%2E", ".").Replace(u.EscapedPath()) // browsers resolve escaped dots too
	page = svixMessages.ReplaceAllString(path.Clean(page), "/events$1")
	if page == "/activity" {
		page = "/"
	}
	if !portalPages.MatchString(page) {
		return "/", false
	}
	if query := u.Query().Encode(); query != "" {
		page += "?" + query
	}
	return page, true
}

func checkPortalPage(text string) error {
	if _, ok := PortalPage(text); ok || text == "" {
		return nil
	}
	return surehook.Invalid("page", "must be the path of a portal page, such as /endpoints/ID or /events/ID, of at most 2000 bytes")
}
