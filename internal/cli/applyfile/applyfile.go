// Package applyfile reads the file of surehook apply, and writes it for surehook export.
package applyfile

import (
	"fmt"
	"path/filepath"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

const (
	maxBytes       = 128 << 20 // indentation makes an export about three times as large as its schemas
	maxSecretBytes = 64 << 10
)

// File is the content of a file. A nil list means that the file has no such section.
type File struct {
	EventTypes []client.ImportedEventType
	Profiles   []client.NamedProfile
	Endpoints  []client.AppliedWebhook

	// These lists say where each entry is defined.
	TypePlaces     []string
	ProfilePlaces  []string
	EndpointPlaces []string
	Warnings       []string
}

// reader holds the context of one file.
type reader struct {
	path     string
	secrets  yamlfile.Secrets
	file     File
	indirect []string // the fields that have an _env and a _file form

	documents *Documents
	variables int // the warnings about them so far
}

// Read reads a file, and the files and variables that it names. Paths are relative to the
// file. The error lists every problem with its line, and quotes no values.
func Read(path string, lookupEnv func(string) (string, bool), documents *Documents) (*File, error) {
	text, err := yamlfile.ReadFile(path, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	root, err := yamlfile.ParseWithin(path, text, yamlfile.Large)
	if err != nil {
		return nil, err
	}
	r := &reader{path: path, indirect: indirectFields, documents: documents}
	r.secrets = yamlfile.Secrets{Env: lookupEnv, ReadFile: func(name string) ([]byte, error) {
		return yamlfile.ReadFile(r.resolve(name), maxSecretBytes)
	}}
	section := root.Fields("event_types", "profiles", "endpoints")
	refuseNulls(root, "write [] for no entries, or remove the section")
	if profiles := section("profiles"); profiles.Given() {
		r.readProfiles(profiles)
		documents.expect(r.file.Profiles)
	}
	if types := section("event_types"); types.Given() {
		r.readTypes(types)
	}
	if endpoints := section("endpoints"); endpoints.Given() {
		r.readEndpoints(endpoints)
	}
	if problems := root.Problems(); len(problems) > 0 {
		return nil, &yamlfile.Problems{File: path, List: problems}
	}
	if r.file.EventTypes == nil && r.file.Profiles == nil && r.file.Endpoints == nil {
		return nil, fmt.Errorf("%s has neither event_types nor endpoints nor profiles", path)
	}
	return &r.file, nil
}

func (r *reader) resolve(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(r.path), name)
}

func (r *reader) place(v yamlfile.Value) string { return fmt.Sprintf("%s:%d", r.path, v.Node.Line) }

// refuseNulls reports the fields of a mapping that have no value. They usually come from an
// unset template variable, and reading them as absent could widen an endpoint's scope.
func refuseNulls(mapping yamlfile.Value, advice string) {
	if !mapping.Given() || mapping.Node.Kind != yaml.MappingNode {
		return
	}
	for i := 1; i < len(mapping.Node.Content); i += 2 {
		key := mapping.Node.Content[i-1]
		if field := mapping.Field(key.Value, mapping.Node.Content[i]); !field.Given() {
			mapping.Field(key.Value, key).Fault("has no value; %s", advice)
		}
	}
}
