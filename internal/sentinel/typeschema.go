package sentinel

import (
	"encoding/json"
	"strings"
)

// fieldSchema is the JSON Schema of one field.
type fieldSchema struct {
	Type        string       `json:"type"`
	Description string       `json:"description,omitempty"`
	Items       *fieldSchema `json:"items,omitempty"`
}

// githubFields describes the fields in the data of GitHub events.
var githubFields = map[string]fieldSchema{
	"action":      {Type: "string", Description: "The action, such as created."},
	"repository":  {Type: "string", Description: "The repository, as OWNER/REPO."},
	"numbers":     {Type: "array", Description: "The pull requests or the issue.", Items: &fieldSchema{Type: "integer"}},
	"url":         {Type: "string", Description: "The page with the details."},
	"sender":      {Type: "string", Description: "The user who caused the event."},
	"repo":        {Type: "string", Description: "The same as repository."},
	"number":      {Type: "integer", Description: "The first of numbers."},
	"actor":       {Type: "string", Description: "The same as sender."},
	"title":       {Type: "string", Description: "The title of the pull request or issue."},
	"head_sha":    {Type: "string", Description: "The commit."},
	"head_branch": {Type: "string", Description: "The commit's branch."},
	"base_branch": {Type: "string", Description: "The branch that the pull request targets."},
	"merged":      {Type: "boolean", Description: "Whether the pull request was merged."},
	"reason":      {Type: "string", Description: "GitHub's reason for the action."},
	"name":        {Type: "string", Description: "The workflow, the check suite's app or the status's context."},
	"conclusion":  {Type: "string", Description: "The result, such as success or failure."},
	"description": {Type: "string", Description: "The status's text."},
	"merge_queue": {Type: "boolean", Description: "True if the commit belongs to the merge queue."},
	"state":       {Type: "string", Description: "The review's state, such as approved or changes_requested."},
	"body":        {Type: "string", Description: "The text of the review or comment, truncated to 8 KiB."},
	"author":      {Type: "string", Description: "The user who wrote the review or comment."},
	"path":        {Type: "string", Description: "The file that the comment is about."},
	"line":        {Type: "integer", Description: "The line that the comment is about."},
	"review_id":   {Type: "integer", Description: "The review that contains the comment."},

	"is_pull_request":    {Type: "boolean", Description: "False if the comment is on an issue."},
	"draft":              {Type: "boolean", Description: "True if the pull request is a draft."},
	"assignee":           {Type: "string", Description: "The user who was assigned or unassigned."},
	"label":              {Type: "string", Description: "The label's name."},
	"milestone":          {Type: "string", Description: "The milestone's title."},
	"requested_reviewer": {Type: "string", Description: "The user who was asked for a review."},
	"requested_team":     {Type: "string", Description: "The team that was asked for a review."},
}

// schema returns the JSON Schema of the type's data. It allows other fields, because an
// envelope or a later version may add some.
func (t githubType) schema() json.RawMessage {
	properties := make(map[string]fieldSchema)
	var required []string
	for field := range strings.FieldsSeq(commonFields + " " + t.fields) {
		name, optional := strings.CutSuffix(field, "?")
		properties[name] = githubFields[name]
		if !optional {
			required = append(required, name)
		}
	}
	schema, _ := json.Marshal(map[string]any{"type": "object", "properties": properties, "required": required}) // strings always encode
	return schema
}
