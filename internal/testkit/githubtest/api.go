package githubtest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// apiRoot returns the host and the path prefix of the REST API.
func (g *GitHub) apiRoot() (host, prefix string) {
	if g.enterprise() {
		return g.host, "/api/v3"
	}
	return "api.github.com", ""
}

func (g *GitHub) apiURL(path string, query url.Values) string {
	host, prefix := g.apiRoot()
	u := url.URL{Scheme: "https", Host: host, Path: prefix + path, RawQuery: query.Encode()}
	return u.String()
}

// call is one API request.
type call struct {
	*GitHub
	path   string
	query  url.Values
	header http.Header // of the response
}

func (g *GitHub) serve(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, prefix := g.apiRoot()
	c := call{GitHub: g, path: strings.TrimPrefix(r.URL.Path, prefix), query: r.URL.Query(), header: w.Header()}
	status, value := c.respond(r)
	body, err := json.Marshal(value)
	if err != nil {
		g.t.Error(err)
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Date", g.now().Format(http.TimeFormat))
	if status == http.StatusOK && r.Method == http.MethodGet {
		tag := fmt.Sprintf(`W/"%x"`, sha256.Sum256(body))
		w.Header().Set("ETag", tag)
		if r.Header.Get("If-None-Match") == tag {
			status = http.StatusNotModified
		}
	}
	g.requests = append(g.requests, Request{Path: c.path, Status: status})
	w.WriteHeader(status)
	_, _ = w.Write(body) // refused after a 304
}

func (c call) respond(r *http.Request) (status int, body any) {
	host, prefix := c.apiRoot()
	switch {
	case r.Host != host:
		c.t.Errorf("gh requested %s instead of %s", r.Host, host)
		return notFound()
	case r.Header.Get("Authorization") != "token "+Token:
		return http.StatusUnauthorized, object{"message": "Bad credentials"}
	case slices.ContainsFunc(c.denied, func(text string) bool { return strings.Contains(c.path, text) }):
		return http.StatusForbidden, object{"message": "Resource not accessible by personal access token"}
	case r.URL.Path == strings.TrimSuffix(prefix, "/v3")+"/graphql":
		return c.graphQL(r)
	case !strings.HasPrefix(r.URL.Path, prefix+"/"):
		return notFound()
	}
	repository, rest, moved := c.repository()
	if repository == nil || repository.deleted {
		return notFound()
	}
	if moved {
		path := strings.Join(append([]string{fmt.Sprint("/repositories/", repository.id)}, rest...), "/")
		c.header.Set("Location", c.apiURL(path, c.query))
		return http.StatusMovedPermanently, object{"message": "Moved Permanently"}
	}
	if body = c.resource(repository, rest); body == nil {
		return notFound()
	}
	return http.StatusOK, body
}

func notFound() (int, any) { return http.StatusNotFound, object{"message": "Not Found"} }

// repository resolves /repos/OWNER/NAME and /repositories/ID, and returns the rest of the path.
func (c call) repository() (found *Repository, rest []string, moved bool) {
	parts := strings.Split(c.path, "/")[1:]
	if len(parts) >= 3 && parts[0] == "repos" {
		name := strings.ToLower(parts[1] + "/" + parts[2])
		found = c.names[name]
		return found, parts[3:], found != nil && !strings.EqualFold(found.fullName, name)
	}
	for _, r := range c.repositories {
		if len(parts) >= 2 && parts[0] == "repositories" && parts[1] == strconv.FormatInt(r.id, 10) {
			return r, parts[2:], false
		}
	}
	return nil, nil, false
}

// resource returns the body for a path below a repository, or nil.
func (c call) resource(r *Repository, parts []string) any {
	path := strings.Join(parts, "/")
	if prefix, ok := strings.CutPrefix(path, "git/matching-refs/"); ok {
		return r.queueRefs("refs/" + prefix)
	}
	switch path {
	case "":
		return r.json()
	case "pulls":
		return c.page(r.listPulls(c.query.Get("state")))
	case "actions/runs":
		var runs []object
		if commit := r.commits[c.query.Get("head_sha")]; commit != nil {
			runs = commit.runs
		}
		return object{"total_count": len(runs), "workflow_runs": c.page(runs)}
	}
	for sha, commit := range r.commits {
		switch path {
		case "commits/" + sha + "/statuses":
			return c.page(commit.statuses)
		case "commits/" + sha + "/check-suites":
			return object{"total_count": len(commit.suites), "check_suites": c.page(commit.suites)}
		}
	}
	for _, p := range r.pulls {
		number := strconv.Itoa(p.Number)
		switch path {
		case "pulls/" + number:
			return p.json()
		case "pulls/" + number + "/reviews":
			return c.page(p.reviews)
		case "pulls/" + number + "/comments":
			return c.page(c.since(p.reviewComments))
		case "issues/" + number + "/comments":
			return c.page(c.since(p.comments))
		case "issues/" + number + "/timeline":
			return c.page(p.timeline)
		}
	}
	return nil
}

// listPulls returns pull requests, the most recently updated first.
func (r *Repository) listPulls(state string) []object {
	var pulls []object
	for _, p := range slices.SortedFunc(slices.Values(r.pulls), func(a, b *PullRequest) int { return b.updated.Compare(a.updated) }) {
		if state == "all" || p.closed == nil {
			pulls = append(pulls, p.json())
		}
	}
	return pulls
}

func (r *Repository) queueRefs(prefix string) []object {
	refs := []object{}
	for _, p := range r.pulls {
		if p.queued == nil {
			continue
		}
		if ref := "refs/heads/" + p.queued.branch; strings.HasPrefix(ref, prefix) {
			refs = append(refs, object{"ref": ref, "object": object{"type": "commit", "sha": p.queued.SHA}})
		}
	}
	return refs
}

// since applies the query parameter of that name.
func (c call) since(items []object) []object {
	since, err := time.Parse(time.RFC3339, c.query.Get("since"))
	if err != nil {
		return items
	}
	return slices.DeleteFunc(slices.Clone(items), func(item object) bool {
		updated, _ := item["updated_at"].(time.Time)
		return updated.Before(since)
	})
}

// page returns the requested page of a list, and links to the next one.
func (c call) page(items []object) []object {
	size, err := strconv.Atoi(c.query.Get("per_page"))
	if err != nil {
		size = 30
	}
	size = min(size, 100)
	number, err := strconv.Atoi(c.query.Get("page"))
	if err != nil {
		number = 1
	}
	start := min((number-1)*size, len(items))
	end := min(start+size, len(items))
	if end < len(items) {
		c.query.Set("page", strconv.Itoa(number+1))
		c.header.Set("Link", fmt.Sprintf(`<%s>; rel="next"`, c.apiURL(c.path, c.query)))
	}
	return append([]object{}, items[start:end]...)
}

// graphQL serves the one query that REST has no equivalent for: why a pull request left the merge queue.
func (c call) graphQL(r *http.Request) (status int, body any) {
	var in struct {
		Query     string `json:"query"`
		Variables struct {
			Owner  string `json:"owner"`
			Name   string `json:"name"`
			Number int    `json:"number"`
		} `json:"variables"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil || !strings.Contains(in.Query, "REMOVED_FROM_MERGE_QUEUE_EVENT") {
		c.t.Errorf("unsupported GraphQL request %+v: %v", in, err)
	}
	repository := c.names[strings.ToLower(in.Variables.Owner+"/"+in.Variables.Name)]
	if repository == nil || in.Variables.Number < 1 || in.Variables.Number > len(repository.pulls) {
		return http.StatusOK, object{"errors": []object{{"type": "NOT_FOUND", "message": "Could not resolve to a PullRequest."}}}
	}
	items := object{"nodes": repository.pulls[in.Variables.Number-1].removals}
	return http.StatusOK, object{"data": object{"repository": object{"pullRequest": object{"timelineItems": items}}}}
}
