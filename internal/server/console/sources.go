package console

import (
	"net/url"
	"slices"

	"github.com/surehook/surehook/internal/service"
)

// sourcePage is one source with a page of its refused messages.
type sourcePage struct {
	service.SourceView
	Refusals []service.SourceRefusalView
	More     string
}

func (v *visit) sources() error {
	l, err := call(v, v.svc.ListSources, service.NoInput{})
	if err != nil {
		return err
	}
	return v.show("sources.html", l)
}

func (v *visit) source() error {
	l, err := call(v, v.svc.ListSources, service.NoInput{})
	if err != nil {
		return err
	}
	name := v.r.PathValue("name")
	i := slices.IndexFunc(l.Items, func(s service.SourceView) bool { return s.Name == name })
	if i < 0 {
		return errNothing
	}
	refusals, err := call(v, v.svc.ListSourceRefusals, service.ListSourceRefusalsRequest{Listing: v.listing(rows), Name: name})
	if err != nil {
		return err
	}
	return v.show("source.html", sourcePage{SourceView: l.Items[i], Refusals: refusals.Items, More: more(url.Values{}, refusals.Next)})
}

// hasSources reports whether the console's menu links to the sources.
func (v *visit) hasSources() bool {
	if !v.platform() {
		return false
	}
	l, err := call(v, v.svc.ListSources, service.NoInput{})
	if err != nil {
		return false
	}
	return len(l.Items) > 0
}
