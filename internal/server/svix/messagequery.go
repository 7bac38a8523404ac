package svix

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/text/parse"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

const maxQueryTypes = 250

// filterExpression matches the start of hosted Svix's expressions, which are not a tag to search for.
var filterExpression = regexp.MustCompile(`^\s*(any|all|not)\s*\(`)

func (r *request) messagePath() usecase.MessagePath {
	return usecase.MessagePath{App: r.PathValue("app"), Endpoint: r.PathValue("ep"), Message: r.PathValue("msg"), Attempt: r.PathValue("attempt")}
}

// messageQuery reads the parameters that the lists of messages and attempts share.
func (r *request) messageQuery() (usecase.MessageQuery, error) {
	p, badPage := r.paging()
	content, badFlag := r.flag("with_content", true)
	q := usecase.MessageQuery{MessagePath: r.messagePath(), Limit: p.limit, Iterator: p.iterator, Backward: p.backward, Payloads: content}
	f := &q.Filter
	f.Channel, f.Tag = r.query.Get("channel"), r.query.Get("tag")
	for name, values := range r.query {
		if name == "event_types" || strings.HasPrefix(name, "event_types[") {
			f.Types = append(f.Types, strings.FieldsFunc(strings.Join(values, ","), func(c rune) bool { return c == ',' })...)
		}
	}
	err := cmp.Or(badPage, badFlag, r.queryTime("after", &q.After), r.queryTime("before", &q.Before),
		r.queryInt("status", &f.Status), r.queryInt("status_code_class", &f.StatusClass))
	return q, cmp.Or(err, checkFilter(f, "query.", "event_types", "status_code_class"))
}

// checkFilter takes the names of the fields that differ between a query and a body.
func checkFilter(f *surehook.MessageFilter, prefix, types, class string) (err error) {
	switch {
	case f.Status != nil && (*f.Status < messagelog.Success || *f.Status > messagelog.Canceled):
		return surehook.Invalid(prefix+"status", "must be 0 to 4")
	case f.StatusClass != nil && (*f.StatusClass < 0 || *f.StatusClass > 500 || *f.StatusClass%100 != 0):
		return surehook.Invalid(prefix+class, "must be 0, 100, 200, 300, 400 or 500")
	case len(f.Types) > maxQueryTypes:
		return surehook.Invalid(prefix+types, fmt.Sprintf("must have at most %d entries", maxQueryTypes))
	case len(f.Tag) > usecase.MaxTagBytes:
		return surehook.Invalid(prefix+"tag", fmt.Sprintf("must be at most %d bytes", usecase.MaxTagBytes))
	case filterExpression.MatchString(f.Tag):
		return surehook.Invalid(prefix+"tag", "must be a single tag; any(), all() and not() are not supported")
	case f.Channel != "":
		err = svixid.CheckName(prefix+"channel", f.Channel)
	}
	for _, name := range f.Types {
		err = cmp.Or(err, svixid.CheckName(prefix+types, name))
	}
	return err
}

func (r *request) queryInt(name string, to **int) error {
	if !r.query.Has(name) {
		return nil
	}
	n, err := strconv.Atoi(r.query.Get(name))
	if err != nil {
		return surehook.Invalid("query."+name, "must be an integer")
	}
	*to = &n
	return nil
}

func (r *request) queryTime(name string, to *time.Time) (err error) {
	if !r.query.Has(name) {
		return nil
	}
	if *to, err = parse.Time(r.query.Get(name)); err != nil {
		return surehook.Invalid("query."+name, err.Error()+"; in a URL, write + as %2B")
	}
	return nil
}

// messageList is newList for a page whose search may have gone past its last item.
func messageList[T, V any](page *usecase.MessagePage[T], id func(V) string, view func(T) V) list[V] {
	items := make([]V, len(page.Items))
	for i, item := range page.Items {
		items[i] = view(item)
	}
	out := newList(items, page.Done, id)
	if page.Resume != "" && page.Backward {
		out.PrevIterator = new("-" + page.Resume)
		out.Iterator = cmp.Or(out.Iterator, out.PrevIterator) // null would restart a loop that runs until done
	} else if page.Resume != "" {
		out.Iterator = &page.Resume
	}
	return out
}

// bodyTime reads a time from a field of the body, unless the field is absent.
func bodyTime(name string, text *string, to *time.Time) (err error) {
	if text == nil {
		return nil
	}
	if *to, err = parse.Time(*text); err != nil {
		return surehook.Invalid(name, err.Error())
	}
	return nil
}
