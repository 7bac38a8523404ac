package traffic

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// NodeResources are figures from a node's metrics.
type NodeResources struct {
	ResidentBytes, Goroutines, OpenFiles float64
}

// Resources returns each node's figures, and the ages of the receivers' open connections.
func (d *Deployment) Resources(ctx context.Context) (nodes []NodeResources, connections []time.Duration, err error) {
	for _, n := range d.rig.nodes {
		used, err := n.resources(ctx)
		if err != nil {
			return nil, nil, err
		}
		nodes = append(nodes, used)
	}
	return nodes, d.rig.connections.ages(), nil
}

func (n *node) resources(ctx context.Context) (used NodeResources, err error) {
	page, err := n.metrics(ctx)
	if err != nil {
		return used, fmt.Errorf("read a node's metrics: %w", err)
	}
	for name, value := range map[string]*float64{
		"process_resident_memory_bytes": &used.ResidentBytes,
		"go_goroutines":                 &used.Goroutines,
		"process_open_fds":              &used.OpenFiles,
	} {
		_, rest, _ := strings.Cut(page, "\n"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		if *value, err = strconv.ParseFloat(text, 64); err != nil {
			return used, fmt.Errorf("read the metric %s: %w", name, err)
		}
	}
	return used, nil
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
