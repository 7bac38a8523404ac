package agents

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/jsonfield"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/sentinel"
)

const (
	minSubscriptionTTL     = time.Second
	defaultSubscriptionTTL = time.Hour
	maxSubscribedSubject   = 256 // as in any sentinel's clause
)

// mcpParams has the parameters of all three methods. Others are ignored, because the protocol may gain more.
type mcpParams struct {
	Name      string          `json:"name"`
	Arguments map[string]any  `json:"arguments"`
	Cursor    string          `json:"cursor"`
	TTL       json.RawMessage `json:"ttlMs"`
	Delivery  struct {
		Mode   string `json:"mode"`
		URL    string `json:"url"`
		Secret string `json:"secret"`
	} `json:"delivery"`
	Meta mcpevents.RequestMeta `json:"_meta"`

	dialect mcpevents.Dialect
}

// decodeMCPParams sets the dialect even if it fails.
func decodeMCPParams(call MCPCall) (*mcpParams, error) {
	p := &mcpParams{dialect: cmp.Or(mcpevents.Dialect(call.Dialect), mcpevents.SEP)}
	if len(call.Params) == 0 {
		return p, nil
	}
	err := json.Unmarshal(call.Params, p)
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return p, mcpevents.Invalid("%.80s has the wrong type", cmp.Or(jsonfield.Path(p, mistyped), "params"))
	}
	if p.Meta.NamesExtension() {
		p.dialect = mcpevents.SEP
	}
	return p, err
}

// canonicalArguments has sorted names, and one spelling of each number.
func (p *mcpParams) canonicalArguments() (string, error) {
	if len(p.Arguments) == 0 {
		return "{}", nil
	}
	encoded, err := json.Marshal(p.Arguments)
	return string(encoded), err
}

// ttl returns the lifetime to grant. The protocol has a server clamp it instead of refusing.
func (p *mcpParams) ttl(longest time.Duration) (time.Duration, error) {
	if len(p.TTL) == 0 {
		return min(defaultSubscriptionTTL, longest), nil
	}
	ms := math.Inf(1) // null, which leaves this value, asks for no expiry
	if json.Unmarshal(p.TTL, &ms) != nil {
		return 0, mcpevents.Invalid("ttlMs must be a number or null")
	}
	ms = min(ms, float64(longest.Milliseconds()))
	ms = max(ms, float64(minSubscriptionTTL.Milliseconds()))
	return time.Duration(ms) * time.Millisecond, nil
}

// The inputSchema of the catalog's types, and of GitHub's.
const (
	catalogArguments = `{"type":"object","additionalProperties":false,"properties":{
		"subject":{"type":"string","minLength":1,"maxLength":256,"description":"Only events about this subject. A trailing * matches a prefix."},
		"identity":{"type":"string","minLength":1,"maxLength":200,"description":"Only events of this identity, such as a mailbox or an account."}}}`
	githubArguments = `{"type":"object","additionalProperties":false,"required":["repo"],"properties":{
		"repo":{"type":"string","description":"The repository, as OWNER/NAME."},
		"number":{"type":"integer","minimum":1,"maximum":2147483647,"description":"Only events of this pull request or issue."}}}`
)

// selection is what a subscription's arguments ask for. An empty field selects everything.
type selection struct{ subject, identity string }

// catalogSelection reads catalogArguments. Null is the same as no value, because some model APIs
// make a model send every argument.
func (p *mcpParams) catalogSelection() (selection, error) {
	if err := p.onlyArguments("subject", "identity"); err != nil {
		return selection{}, err
	}
	subject, _ := p.Arguments["subject"].(string)
	if p.Arguments["subject"] != nil && !validSubject(subject) {
		return selection{}, mcpevents.Invalid("arguments.subject %s", subjectRule)
	}
	identity, _ := p.Arguments["identity"].(string)
	if p.Arguments["identity"] != nil && !validIdentity(identity) {
		return selection{}, mcpevents.Invalid("arguments.identity %s", identityRule)
	}
	return selection{subject: subject, identity: identity}, nil
}

// githubSelection reads githubArguments.
func (p *mcpParams) githubSelection() (selection, error) {
	if err := p.onlyArguments("repo", "number"); err != nil {
		return selection{}, err
	}
	number, _ := p.Arguments["number"].(float64)
	valid := number >= 1 && number <= math.MaxInt32 && number == math.Trunc(number)
	if p.Arguments["number"] != nil && !valid {
		return selection{}, mcpevents.Invalid("arguments.number must be an integer from 1 to %d", math.MaxInt32)
	}
	repo, _ := p.Arguments["repo"].(string)
	subject, ok := sentinel.GitHubSubject(repo, int(number))
	if !ok {
		return selection{}, mcpevents.Invalid("arguments.repo must name one repository, as OWNER/NAME")
	}
	return selection{subject: subject}, nil
}

func (p *mcpParams) onlyArguments(known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(p.Arguments)) {
		if !slices.Contains(known, name) {
			return mcpevents.Invalid("unknown argument %.64q; this event type takes %s", name, strings.Join(known, " and "))
		}
	}
	return nil
}

const (
	subjectRule  = "must be a string of 1 to 256 bytes without control characters"
	identityRule = "must be a string of 1 to 200 printable ASCII characters without spaces"
)

func validSubject(s string) bool {
	return s != "" && len(s) <= maxSubscribedSubject && !strings.ContainsFunc(s, unicode.IsControl)
}

func validIdentity(s string) bool { return s != "" && accept.Printable(s) }
