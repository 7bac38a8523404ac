package source

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

const (
	maxBrokers    = 100
	maxBrokerName = 255 // bytes in the name of a Kafka group or a RabbitMQ queue
	maxQueueURL   = 2048
)

var (
	validTopic  = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	validHost   = regexp.MustCompile(`^[A-Za-z0-9._:%-]{1,253}$`)
	validRegion = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)
	// The hosts of SQS: regional, FIPS, dual-stack, through a VPC endpoint, and legacy.
	sqsHost = regexp.MustCompile(`(?:^|\.)sqs(?:-fips)?\.([a-z0-9-]+)\.(?:(?:vpce\.)?amazonaws\.com(?:\.cn)?|api\.aws)$|^([a-z0-9-]+)\.queue\.amazonaws\.com(?:\.cn)?$`)
)

func (r *reader) kafka(v yamlfile.Value, get fields) *Kafka {
	k := &Kafka{
		Brokers:         brokerAddresses(v, get("brokers")),
		Topic:           topic(get("topic")),
		Group:           brokerName(v, get("group")),
		Start:           choice(get("start"), StartEarliest, StartLatest),
		DeadLetterTopic: topic(get("dead_letter_topic")),
		TLS:             r.tls(get("tls")),
		SASL:            r.sasl(get("sasl")),
	}
	if !get("topic").Given() {
		missing(v, get("topic"))
	}
	if k.Topic != "" && k.DeadLetterTopic == k.Topic {
		get("dead_letter_topic").Fault("must differ from topic, or bad messages would be read again forever")
	}
	return k
}

// brokerAddresses reads a list of addresses, or one text with commas as in Kafka's bootstrap.servers.
func brokerAddresses(parent, v yamlfile.Value) []string {
	if !v.Given() {
		missing(parent, v)
		return nil
	}
	entries := []yamlfile.Value{v}
	if v.Node.Kind != yaml.ScalarNode {
		entries = v.List()
	}
	var addresses []string
	for _, entry := range entries {
		text := optional(entry)
		if text == "" {
			continue
		}
		for address := range strings.SplitSeq(text, ",") {
			address = parse.Trim(address)
			if !isHostPort(address) {
				entry.Fault("must be host:port without a scheme, such as kafka.internal:9092")
			}
			addresses = append(addresses, address)
		}
	}
	if len(addresses) > maxBrokers || v.Node.Kind == yaml.SequenceNode && len(entries) == 0 {
		v.Fault("must list 1 to %d addresses", maxBrokers)
	}
	return addresses
}

func isHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	return validHost.MatchString(host) && isPort(port)
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return false
	}
	return n > 0
}

func topic(v yamlfile.Value) string {
	name := optional(v)
	if name != "" && (!validTopic.MatchString(name) || name == "." || name == "..") {
		v.Fault("must be one topic's name, at most 249 characters of A-Z a-z 0-9 . _ -")
	}
	return name
}

func brokerName(parent, v yamlfile.Value) string {
	name := required(parent, v)
	if len(name) > maxBrokerName {
		v.Fault("must be at most %d bytes", maxBrokerName)
	}
	return name
}

func (r *reader) sasl(v yamlfile.Value) *SASL {
	if !v.Mapping() {
		return nil
	}
	get := strictFields(v, "mechanism", "username", "password_env", "password_file")
	return &SASL{
		Mechanism: requiredChoice(v, get("mechanism"), "plain", "scram-sha-256", "scram-sha-512"),
		Username:  brokerName(v, get("username")),
		Password:  r.secret(v, get, "password", true),
	}
}

func (r *reader) rabbitMQ(v yamlfile.Value, get fields) *RabbitMQ {
	q := &RabbitMQ{URL: r.secret(v, get, "url", true), Queue: brokerName(v, get("queue")), TLS: r.tls(get("tls"))}
	if q.URL == "" {
		return q
	}
	u := parseAMQPURL(string(q.URL))
	switch {
	case u == nil:
		secretField(get, "url").Fault("must name a URL of the form amqp://user:password@host:5672/vhost or amqps://…; " +
			"percent-encode characters such as / # ? %% and spaces in the user, password and virtual host")
	case q.TLS != nil && u.Scheme != "amqps":
		get("tls").Fault("needs a URL that starts with amqps://")
	case q.TLS == nil && u.Scheme == "amqps" && get("tls").Given() && !reported(v, get("tls").Path):
		get("tls").Fault("cannot be false with a URL that starts with amqps://")
	}
	return q
}

func parseAMQPURL(text string) *url.URL {
	u := parseServerURL(text)
	if u == nil || u.Scheme != "amqp" && u.Scheme != "amqps" {
		return nil
	}
	return u
}

// parseServerURL returns nil instead of an error, which would quote the password.
func parseServerURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil {
		return nil
	}
	// An unescaped / # or ? in a password ends the host early, and errors would then show part of the password.
	misplaced := strings.Contains(u.EscapedPath()+u.RawQuery, "@") && u.User == nil
	switch {
	case u.Hostname() == "", misplaced, strings.ContainsAny(text, "# "):
		return nil
	case u.Port() != "" && !isPort(u.Port()):
		return nil
	}
	return u
}

func readSQS(v yamlfile.Value, get fields) *SQS {
	q := &SQS{QueueURL: required(v, get("queue_url")), Region: optional(get("region"))}
	if q.Region != "" && !validRegion.MatchString(q.Region) {
		get("region").Fault("must be an AWS region, such as us-east-1")
		return q
	}
	if q.QueueURL == "" {
		return q
	}
	u := parseQueueURL(q.QueueURL)
	if u == nil {
		get("queue_url").Fault("must be a queue's URL, such as https://sqs.us-east-1.amazonaws.com/123456789012/orders, not its name or ARN")
		return q
	}
	var named string
	if m := sqsHost.FindStringSubmatch(strings.ToLower(u.Hostname())); m != nil {
		named = m[1] + m[2]
	}
	switch {
	case named == "" && !get("region").Given():
		v.FaultAt(get("region").Path, "is required, because queue_url does not name a region")
	case q.Region == "":
		q.Region = named
	case named != "" && named != q.Region:
		get("region").Fault("differs from the region in queue_url, %s", named)
	}
	return q
}

func parseQueueURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil {
		return nil
	}
	switch {
	case len(text) > maxQueueURL, u.Scheme != "https" && u.Scheme != "http":
		return nil
	case u.Hostname() == "", u.User != nil, strings.Trim(u.Path, "/") == "":
		return nil
	}
	return u
}

// tls reads true, false or a mapping. It returns nil for plain text.
func (r *reader) tls(v yamlfile.Value) *tls.Config {
	if !v.Given() {
		return nil
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if v.Node.Kind != yaml.MappingNode {
		on, err := parse.Bool(v.Node.Value)
		if err != nil {
			v.Fault("must be true, false, or a mapping with ca_file, cert_file, key_file or server_name")
		}
		if !on {
			return nil
		}
		return cfg
	}
	get := strictFields(v, "ca_file", "cert_file", "key_file", "server_name")
	cfg.ServerName = optional(get("server_name"))
	if cfg.ServerName != "" && !validHost.MatchString(cfg.ServerName) {
		get("server_name").Fault("must be a host name")
	}
	if ca, ok := r.pem(get("ca_file")); ok {
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(ca) {
			get("ca_file").Fault("names a file that contains no PEM certificate")
		}
	}
	cfg.Certificates = r.clientCertificate(v, get)
	return cfg
}

func (r *reader) clientCertificate(v yamlfile.Value, get fields) []tls.Certificate {
	if get("cert_file").Given() != get("key_file").Given() {
		v.Fault("needs both cert_file and key_file, or neither")
	}
	certificate, hasCertificate := r.pem(get("cert_file"))
	key, hasKey := r.pem(get("key_file"))
	if !hasCertificate || !hasKey {
		return nil
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		get("cert_file").Fault("and key_file must name a PEM certificate and its unencrypted key: %s", err)
		return nil
	}
	return []tls.Certificate{pair}
}

// pem reads the file that v names, and reports whether there is one.
func (r *reader) pem(v yamlfile.Value) ([]byte, bool) {
	path := optional(v)
	if path == "" {
		return nil, false
	}
	raw, err := r.readFile(path)
	if err != nil {
		v.Fault("names a file that %s", err)
		return nil, false
	}
	text, err := usertext.Decode(raw)
	if err != nil {
		v.Fault("names a file that cannot be read: %s", err)
		return nil, false
	}
	return text, true
}

// checkKafkaPair refuses a source that would take another one's records, or could
// exchange dead letters with it forever.
func checkKafkaPair(entry yamlfile.Value, k *Kafka, earlier *Config) {
	other := earlier.Kafka
	if k == nil || other == nil || k.Topic == "" || other.Topic == "" {
		return
	}
	if !slices.ContainsFunc(k.Brokers, func(addr string) bool { return slices.Contains(other.Brokers, addr) }) {
		return
	}
	if k.Topic == other.Topic && k.Group == other.Group {
		entry.FaultAt(entry.Path+".group", "is also used for this topic by source %q, so each would get only some records; use another group", earlier.Name)
	}
	if passesOnDeadLetters(k, other) || passesOnDeadLetters(other, k) {
		entry.FaultAt(entry.Path+".dead_letter_topic", "forms a chain with source %q; a source that reads dead letters cannot have a dead_letter_topic", earlier.Name)
	}
}

func passesOnDeadLetters(reader, writer *Kafka) bool {
	return reader.Topic == writer.DeadLetterTopic && reader.DeadLetterTopic != ""
}
