package endpoints

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// settingFlags maps each API field that --clear can remove to the flags that set it.
var settingFlags = map[string][]string{
	"filter":            {"filter"},
	"transform":         {"transform", "preset"},
	"request_transform": {"request-transform"},
	"success_statuses":  {"success-status"},
	"method":            {"method"},
	"batch":             {"batch", "batch-max-events", "batch-max-wait"},
	"metadata":          {"metadata"},
	"headers":           {"header"},
	"subjects":          {"subject"},
	"identity_ids":      {"identity"},
	"oauth2":            {"oauth2-token-url", "oauth2-client-id", "oauth2-secret-file", "oauth2-scope", "oauth2-audience", "oauth2-resource"},
	"basic_auth":        {"basic-auth-user", "basic-auth-password-file"},
	"tls":               {"tls-cert-file", "tls-key-file", "tls-ca-file", "tls-max-version"},
	"secondary_signature": {"secondary-signature", "secondary-secret-file", "secondary-header", "secondary-algorithm", "secondary-encoding", "secondary-prefix",
		"secondary-timestamp-header", "secondary-content"},
	"destination": {"destination", "aws-region", "aws-access-key-id", "aws-secret-file", "aws-role-arn", "aws-server-identity", "event-bus", "event-source"},
}

// replaceable lists the settings whose flags, beside --clear, keep no stored member.
var replaceable = []string{"oauth2", "tls", "secondary_signature"}

func clearableSettings() string { return strings.Join(slices.Sorted(maps.Keys(settingFlags)), ", ") }

// receiverFlags are an endpoint's expressions, credentials, delivery options, success statuses and metadata.
type receiverFlags struct {
	auth                        authFlags
	delivery                    deliveryFlags
	destination                 destinationFlags
	statuses, metadata, cleared []string
}

func (r *receiverFlags) add(cc *cobra.Command) {
	addExpressionFlags(cc)
	r.auth.add(cc)
	r.delivery.add(cc)
	r.destination.add(cc)
	cc.Flags().StringSliceVar(&r.statuses, "success-status", nil, "additional HTTP statuses that count as success, such as 409")
	cc.Flags().StringArrayVar(&r.metadata, "metadata", nil, kit.MetadataHelp)
}

// read sets the fields of in whose flags were given.
func (r *receiverFlags) read(files *kit.FlagFiles, in *client.WebhookInput) (err error) {
	for _, text := range r.statuses {
		status, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil {
			return kit.Usage("--success-status must list HTTP status codes, such as 404,409")
		}
		in.SuccessStatuses = append(in.SuccessStatuses, status)
	}
	if in.Metadata, err = kit.MetadataOf(r.metadata); err != nil {
		return err
	}
	in.RequestTransform = files.Expression("request-transform")
	if in.Filter, in.Transform, err = expressionsOf(files); err != nil {
		return err
	}
	if err := r.delivery.read(files.Flags, in); err != nil {
		return err
	}
	return r.auth.read(files, in)
}

// create is read for a new endpoint.
func (r *receiverFlags) create(files *kit.FlagFiles, in *client.WebhookInput) (err error) {
	if err := r.read(files, in); err != nil {
		return err
	}
	in.Destination, err = r.destination.read(files, nil)
	return err
}

// patch is read for an update of the endpoint id. It also applies --clear.
func (r *receiverFlags) patch(ctx context.Context, api *client.Client, id string, files *kit.FlagFiles, p *client.WebhookPatch) (err error) {
	var in client.WebhookInput
	if err := r.read(files, &in); err != nil {
		return err
	}
	if err := copyGivenSettings(p, in); err != nil {
		return err
	}
	p.Destination, err = r.destination.patch(ctx, api, id, files)
	if err != nil {
		return err
	}
	p.Clear, err = r.clearedFields(files.Flags)
	if p.Destination != nil { // it is complete, and an empty flag removes a member
		p.Clear = append(p.Clear, "destination")
	}
	return err
}

// copyGivenSettings relies on both types having the same JSON fields, and omitting empty ones.
func copyGivenSettings(p *client.WebhookPatch, in client.WebhookInput) error {
	given, err := json.Marshal(in) //nolint:gosec // the secrets stay in memory
	if err != nil {
		return err
	}
	return json.Unmarshal(given, p)
}

func (r *receiverFlags) clearedFields(f *pflag.FlagSet) (fields []string, err error) {
	for _, name := range r.cleared {
		field := strings.ReplaceAll(strings.ToLower(name), "-", "_")
		flags, ok := settingFlags[field]
		if !ok {
			return nil, kit.Usage("--clear must list some of %s", clearableSettings())
		}
		if i := slices.IndexFunc(flags, f.Changed); i >= 0 && !slices.Contains(replaceable, field) {
			return nil, kit.Usage("use --%s or --clear %s, not both", flags[i], name)
		}
		fields = append(fields, field)
	}
	return fields, nil
}

// receiverFields returns the labels and values of the settings that receiverFlags sets.
func receiverFields(w client.Webhook) []string {
	var statuses []string
	for _, status := range w.SuccessStatuses {
		statuses = append(statuses, strconv.Itoa(status))
	}
	return slices.Concat(destinationFields(w), deliveryFields(w), []string{"filter", w.Filter, "transform", w.Transform, "request transform", w.RequestTransform,
		"success statuses", strings.Join(statuses, ", "), "metadata", kit.DescribeMetadata(w.Metadata)}, authFields(w))
}
