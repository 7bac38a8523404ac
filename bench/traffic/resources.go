package traffic

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// Resources returns the named metrics of each node in turn, and the receivers' open connections.
func (d *Deployment) Resources(ctx context.Context, metrics ...string) (values []float64, connections float64, err error) {
	for _, n := range d.rig.nodes {
		page, err := n.metrics(ctx)
		if err != nil {
			return nil, 0, fmt.Errorf("read a node's metrics: %w", err)
		}
		for _, name := range metrics {
			_, rest, _ := strings.Cut(page, "\n"+name+" ")
			text, _, _ := strings.Cut(rest, "\n")
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, 0, fmt.Errorf("read the metric %s: %w", name, err)
			}
			values = append(values, value)
		}
	}
	return values, float64(d.rig.connections.Load() - d.rig.closed.Load()), nil
}

func (n *node) metrics(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.addr+"/metrics", http.NoBody)
	if err != nil {
		return "", err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	return string(page), err
}
