package github

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// Repository is a repository, in the format of both webhooks and the REST API.
type Repository struct {
	ID        int64     `json:"id"`
	FullName  string    `json:"full_name"`
	HTMLURL   string    `json:"html_url"`
	Archived  bool      `json:"archived"`
	CreatedAt Timestamp `json:"created_at"`
	UpdatedAt Timestamp `json:"updated_at"`
}

// Timestamp is a repository's time, which push webhooks give in Unix seconds and all others as text.
type Timestamp struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler.
func (t *Timestamp) UnmarshalJSON(raw []byte) error {
	var seconds *int64
	if json.Unmarshal(raw, &seconds) == nil && seconds != nil {
		t.Time = time.Unix(*seconds, 0)
		return nil
	}
	return t.Time.UnmarshalJSON(raw)
}

var fullName = regexp.MustCompile(`^[\w.@-]{1,100}/[\w.@-]{1,120}$`)

// Valid reports whether r is a repository whose name fits in a subject.
func (r *Repository) Valid() bool { return r != nil && fullName.MatchString(r.FullName) }

func (r *Repository) url() string { return cmp.Or(r.HTMLURL, "https://github.com/"+r.FullName) }

func (r *Repository) commitURL(sha string) string { return r.url() + "/commit/" + sha }

// move is the part of a repository webhook that describes a rename or a transfer.
type move struct {
	Changes struct {
		Repository struct {
			Name struct {
				From string `json:"from"`
			} `json:"name"`
		} `json:"repository"`
		Owner struct {
			From struct {
				User         user `json:"user"`
				Organization user `json:"organization"`
			} `json:"from"`
		} `json:"owner"`
	} `json:"changes"`
}

// formerName returns the full name before the move, which is current if nothing moved.
func (m move) formerName(current string) string {
	owner, name, _ := strings.Cut(current, "/")
	from := m.Changes.Owner.From
	return cmp.Or(from.Organization.Login, from.User.Login, owner) + "/" + cmp.Or(m.Changes.Repository.Name.From, name)
}

// End is the archiving or deletion of a repository. Only an event's first subject can end
// a sentinel, so each watched pull request gets an event of its own.
type End struct {
	Repository Repository
	Deleted    bool
	Unverified bool // the repository may only be hidden, so the event ends no sentinel
	Number     int  // the pull request to notify, or 0 for the repository and its owner
	Sender     string
}

// Event returns the event, without an ID.
func (e End) Event() (surehook.Event, error) {
	p := &payload{Action: "archived", Repository: &e.Repository, Sender: user{Login: e.Sender}}
	m := mapped{p: p, typ: Archived, terminal: !e.Unverified}
	if e.Deleted {
		p.Action = "deleted"
		m.typ = Deleted
	}
	m.what = "repository " + p.Action
	if e.Unverified {
		m.what += ", or no longer accessible"
	}
	m.data.URL = e.Repository.url()
	if e.Number == 0 {
		return m.event(m.subjects())
	}
	m.data.Numbers = []int{e.Number}
	return m.event(m.subjects()[:1])
}
