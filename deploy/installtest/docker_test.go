//go:build linux

package installtest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

var composeEnv = []string{"SUREHOOK_MASTER_KEY=" + masterKey, "SUREHOOK_ADMIN_KEY=" + adminKey, "POSTGRES_PASSWORD=test"}

// applyDockerfile takes the image's defaults from the Dockerfile.
func (c *container) applyDockerfile() {
	text, err := os.ReadFile("../Dockerfile")
	must(c.t, err)
	for line := range strings.Lines(string(text)) {
		switch instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " "); instruction {
		case "ENV":
			name, value, _ := strings.Cut(rest, "=")
			c.env[name] = value
		case "EXPOSE":
			c.port = rest
		case "USER":
			_, err := fmt.Sscanf(rest, "%d:%d", &c.user.Uid, &c.user.Gid)
			must(c.t, err)
		case "CMD":
			must(c.t, json.Unmarshal([]byte(rest), &c.args))
		case "HEALTHCHECK":
			_, command, _ := strings.Cut(rest, "CMD ")
			must(c.t, json.Unmarshal([]byte(command), &c.healthcheck))
			c.healthcheck = c.healthcheck[1:]
		}
	}
}

func composeConfig(files string, env ...string) (string, error) {
	args := []string{"compose", "--env-file", os.DevNull}
	for file := range strings.FieldsSeq(files) {
		args = append(args, "-f", "../compose/"+file)
	}
	args = append(args, "config")
	cmd := exec.Command("docker", args...)
	if standalone, err := exec.LookPath("docker-compose"); err == nil {
		cmd = exec.Command(standalone, args[1:]...)
	}
	cmd.Env = slices.Concat(os.Environ(), composeEnv, env)
	return output(cmd)
}

func TestComposeRequiresKeys(t *testing.T) {
	installTier(t)
	for _, file := range []string{"sqlite.yaml", "postgres.yaml"} {
		for _, name := range []string{"SUREHOOK_MASTER_KEY", "SUREHOOK_ADMIN_KEY"} {
			_, err := composeConfig(file, name+"=")
			wantError(t, err, name)
		}
	}
}

func TestComposeServicesDeliver(t *testing.T) {
	installTier(t)
	for file, names := range map[string][]string{"sqlite.yaml": {"surehook"}, "postgres.yaml": {"surehook-1", "surehook-2"}} {
		t.Run(file, func(t *testing.T) {
			out, err := composeConfig(file)
			must(t, err)
			database := pgserver.Database(t)
			var deliver func(*container)
			for _, name := range names {
				c, service := newContainer(t), parse(t, out)[0].at("services/"+name)
				_, err := os.Stat(filepath.Join(service.text("build/context"), service.text("build/dockerfile")))
				must(t, err)
				for name, value := range service.at("environment").fields() {
					c.env[name] = value.(string)
				}
				if c.env["SUREHOOK_DATABASE"] != "" {
					c.env["SUREHOOK_DATABASE"] = database
				}
				c.env["SUREHOOK_ALLOW_NETWORKS"] = "127.0.0.0/8"
				volume := c.root + service.text("volumes/0/target")
				must(t, os.MkdirAll(volume, 0o755))
				c.own(volume, c.user.Uid, c.user.Gid, 0o700)
				c.start()
				if deliver == nil {
					deliver = c.subscribe()
				}
				deliver(c)
			}
		})
	}
}
