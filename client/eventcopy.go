package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"mime"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// publishCopies is publishHalving for events that may have been read from a server.
//
// The API returns identity_id as the owner of an event that named none, but compares a
// repeat with the owner as it was published. So such a copy is sent without its owner
// first, and with it only if that conflicts.
func (c *Client) publishCopies(ctx context.Context, events []Event) ([]BatchResult, error) {
	originals := slices.Clone(events)
	for i, e := range events {
		originals[i].Data = e.storedData()
		if e.CreatedAt != "" && e.Owner == e.IdentityID {
			originals[i].Owner = ""
		}
	}
	results, err := c.publishHalving(ctx, originals)
	if err != nil {
		return results, err
	}
	var withOwner []Event
	var positions []int
	for i, e := range originals {
		conflict := results[i].Error != nil && results[i].Error.Code == string(surehook.Conflict)
		if conflict && e.Owner != events[i].Owner {
			e.Owner = events[i].Owner
			withOwner = append(withOwner, e)
			positions = append(positions, i)
		}
	}
	repeated, err := c.publishHalving(ctx, withOwner)
	for i, result := range repeated {
		results[positions[i]] = result
	}
	return results, err
}

// storedData returns the data with which an event that was read from a server is stored
// again as the same event. For a CloudEvent, that includes the attributes.
func (e Event) storedData() json.RawMessage {
	if len(e.CloudEvent) == 0 {
		return e.Data
	}
	stored := surehook.Event{Data: slices.Concat([]byte(`{"$cloudevent":`), e.CloudEvent, []byte(`}`))}
	cloud, ok := stored.CloudEvent()
	if !ok {
		return e.Data
	}
	if string(e.Data) != "null" { // the API's value for a CloudEvent without data
		cloud.Content = e.Data
		cloud.Base64 = isBinaryType(cloud.DataContentType) && isBase64(e.Data)
	}
	return cloud.Form()
}

// isBinaryType reports whether a media type is neither JSON, XML nor text. The API returns
// binary data as a string, so nothing else distinguishes it from text.
func isBinaryType(contentType string) bool {
	media, _, err := mime.ParseMediaType(contentType)
	if err != nil || strings.HasPrefix(media, "text/") {
		return false
	}
	format := media[strings.LastIndexAny(media, "/+")+1:]
	return format != "json" && format != "xml"
}

func isBase64(data json.RawMessage) bool {
	var text string
	if json.Unmarshal(data, &text) != nil {
		return false
	}
	_, err := base64.StdEncoding.DecodeString(text)
	return err == nil
}
