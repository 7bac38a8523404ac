package applyfile

import (
	"fmt"
	"reflect"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// MaxProfileBytes is the size limit of a file with one profile.
const MaxProfileBytes = 1 << 20

// profileReader has no indirect fields, because a profile holds no secrets.
var profileReader = &reader{}

func (r *reader) readProfiles(section yamlfile.Value) {
	r.file.Profiles = []client.NamedProfile{}
	for _, entry := range section.List() {
		if !entry.Mapping() {
			continue
		}
		var profile client.NamedProfile
		profileReader.decodeStruct(entry, reflect.ValueOf(&profile).Elem())
		r.file.Profiles = append(r.file.Profiles, profile)
		r.file.ProfilePlaces = append(r.file.ProfilePlaces, r.place(entry))
	}
}

// ParseProfile reads one profile from YAML or JSON. It ignores the fields that the server adds
// to a stored profile. path names the text in errors.
func ParseProfile(path string, text []byte) (client.ProfileInput, error) {
	var file struct {
		client.NamedProfile
		Warnings  []string `json:"warnings"`
		CreatedAt string   `json:"created_at"`
		UpdatedAt string   `json:"updated_at"`
	}
	root, err := yamlfile.Parse(path, text)
	if err != nil {
		return client.ProfileInput{}, err
	}
	if !root.Given() {
		return client.ProfileInput{}, fmt.Errorf("%s is empty", path)
	}
	profileReader.decodeStruct(root, reflect.ValueOf(&file).Elem())
	if problems := root.Problems(); len(problems) > 0 {
		return client.ProfileInput{}, &yamlfile.Problems{File: path, List: problems}
	}
	return file.ProfileInput, nil
}
