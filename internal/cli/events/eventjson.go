package events

import (
	"bytes"
	"io"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// printEvent prints an event as one line of JSON. encoding/json would compact the data, and
// a server does not recognize the result as a duplicate of the event.
func printEvent(o *kit.Output, ev client.Event) error {
	data := ev.Data
	if len(data) == 0 || bytes.ContainsAny(data, "\r\n") {
		return o.Value(ev)
	}
	ev.Data = nil
	var fields bytes.Buffer
	if err := (&kit.Output{W: &fields}).Value(ev); err != nil {
		return err
	}
	line := bytes.TrimSuffix(fields.Bytes(), []byte("}\n"))
	line = append(line, `,"data":`...)
	line = append(line, data...)
	line = append(line, "}\n"...)
	_, err := io.WriteString(o.W, o.JSONText(line))
	return err
}
