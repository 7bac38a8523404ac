package kafkaserver

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

const propertiesFile = "server.properties"

//go:embed server.properties
var properties string

// install returns a cached directory with Kafka's libraries in lib, and formatted
// storage in data. Copying that storage saves each server one start of the JVM.
func install(ctx context.Context) (string, error) {
	root, err := testkit.ModuleRoot()
	if err != nil {
		return "", err
	}
	pom := filepath.Join(root, "internal/testkit/kafkaserver/pom.xml")
	return testkit.CachedDir(ctx, "kafka", []string{pom}, func(dir string) error {
		download := exec.CommandContext(ctx, "mvn", "--batch-mode", "--quiet", "--file", pom, //nolint:gosec // paths in the checkout
			"dependency:copy-dependencies", "-DoutputDirectory="+filepath.Join(dir, "lib"))
		if err := run(download); err != nil {
			return err
		}
		// Formatting opens no port.
		values := map[string]string{"data": filepath.Join(dir, "data"), "plain": "127.0.0.1:1", "tls": "127.0.0.1:2", "sasl": "127.0.0.1:3", "controller": "127.0.0.1:4"}
		if err := writeProperties(dir, values); err != nil {
			return err
		}
		return run(java(ctx, dir, "kafka.tools.StorageTool", "format", "--cluster-id", "AAAAAAAAAAAAAAAAAAAAAg", "--config", filepath.Join(dir, propertiesFile)))
	})
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd.Args[0], err, out)
	}
	return nil
}

// java returns a command with a small heap and the flags that start the JVM fastest.
func java(ctx context.Context, installation string, args ...string) *exec.Cmd {
	flags := []string{"-Xms128m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(installation, "lib", "*")}
	return exec.CommandContext(ctx, "java", append(flags, args...)...) //nolint:gosec // this package chooses the arguments
}

func writeProperties(dir string, values map[string]string) error {
	text := os.Expand(properties, func(name string) string { return values[name] })
	return os.WriteFile(filepath.Join(dir, propertiesFile), []byte(text), 0o600)
}

// writeCertificate creates a self-signed certificate for 127.0.0.1.
func writeCertificate(caFile, keystore string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "kafka"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(48 * time.Hour)}
	certificateDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificateDER})
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	return errors.Join(os.WriteFile(caFile, certificate, 0o600), os.WriteFile(keystore, append(private, certificate...), 0o600))
}
