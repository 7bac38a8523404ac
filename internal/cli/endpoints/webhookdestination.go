package endpoints

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// destinationFlags are an endpoint's AWS destination.
type destinationFlags struct {
	value          client.Destination
	serverIdentity bool
}

func (d *destinationFlags) add(cc *cobra.Command) {
	f := cc.Flags()
	f.StringVar(&d.value.Type, "destination", "", "deliver to an AWS service: sqs, s3 or eventbridge")
	f.StringVar(&d.value.Region, "aws-region", "", "the destination's region (default: the one in the URL)")
	f.StringVar(&d.value.AccessKeyID, "aws-access-key-id", "", "ID of the destination's access key")
	f.String("aws-secret-file", "", "file with the secret access key; - for standard input")
	f.StringVar(&d.value.RoleARN, "aws-role-arn", "", "IAM role to assume, instead of an access key")
	f.BoolVar(&d.serverIdentity, "aws-server-identity", false, "use the server's own AWS identity; only for platform endpoints")
	f.StringVar(&d.value.EventBus, "event-bus", "", "for eventbridge: the bus's name or ARN")
	f.StringVar(&d.value.Source, "event-source", "", "for eventbridge: the events' source (default surehook)")
	kit.Offer(cc, "destination", "sqs", "s3", "eventbridge")
	cc.MarkFlagsMutuallyExclusive("aws-access-key-id", "aws-role-arn", "aws-server-identity")
}

// read returns stored with the changes that the flags make, or nil if none was given.
// stored is nil if the endpoint has no destination yet.
func (d *destinationFlags) read(files *kit.FlagFiles, stored *client.Destination) (*client.Destination, error) {
	f := files.Flags
	if !given(f, settingFlags["destination"]) {
		return nil, nil
	}
	if f.Changed("aws-access-key-id") != f.Changed("aws-secret-file") {
		return nil, kit.Usage("--aws-access-key-id and --aws-secret-file must be given together")
	}
	next := d.value
	if f.Changed("aws-secret-file") {
		next.SecretAccessKey = files.Secret("aws-secret-file")
	}
	if d.serverIdentity {
		next.Auth = "server"
	}
	if stored != nil {
		keepDestination(files, &next, stored)
	}
	if next.Type == "" {
		return nil, kit.Usage("the AWS flags also need --destination sqs, s3 or eventbridge")
	}
	return &next, files.Err
}

func keepDestination(files *kit.FlagFiles, next, stored *client.Destination) {
	f := files.Flags
	kit.Keep(f, "destination", &next.Type, stored.Type)
	kit.Keep(f, "aws-region", &next.Region, stored.Region)
	if next.Type == stored.Type {
		kit.Keep(f, "event-bus", &next.EventBus, stored.EventBus)
		kit.Keep(f, "event-source", &next.Source, stored.Source)
	}
	if !given(f, []string{"aws-access-key-id", "aws-role-arn", "aws-server-identity"}) {
		next.Auth = stored.Auth
		next.RoleARN = stored.RoleARN
	}
}

// patch is read for an update of the endpoint id.
func (d *destinationFlags) patch(ctx context.Context, api *client.Client, id string, files *kit.FlagFiles) (*client.Destination, error) {
	if !given(files.Flags, settingFlags["destination"]) {
		return nil, nil
	}
	w, err := api.Webhook(ctx, id)
	if err != nil {
		return nil, err
	}
	return d.read(files, w.Destination)
}

// destinationFields returns the labels and values that describe an endpoint's destination.
func destinationFields(w client.Webhook) []string {
	d := w.Destination
	if d == nil {
		return nil
	}
	return []string{
		"destination", d.Type,
		"region", d.Region,
		"AWS credentials", d.Auth,
		"role", d.RoleARN,
		"external ID", d.ExternalID,
		"event bus", d.EventBus,
		"event source", d.Source,
	}
}

func hookDestinationSetupCmd(c *kit.CLI) *cobra.Command {
	var query client.DestinationQuery
	cc := &cobra.Command{
		Use:   "destination-setup [URL]",
		Short: "Print the IAM policies and the external ID for an AWS destination",
		Long: `Print what the owner of an AWS account needs before an endpoint can deliver to it: the
minimal permission policy and, for an IAM role, the external ID and the trust policy.
The external ID belongs to the tenant or partner.`,
		Example: "  surehook endpoints destination-setup https://sqs.us-east-1.amazonaws.com/123456789012/orders --destination sqs --tenant acme",
		Args: func(cc *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return kit.Exactly("URL")(cc, args)
		},
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			query.URL = strings.Join(args, "")
			if query.URL != "" && query.Type == "" {
				return kit.Usage("a URL also needs --destination sqs, s3 or eventbridge")
			}
			setup, err := api.DestinationSetup(ctx, query)
			if err != nil {
				return err
			}
			return destinationSetup(c, setup)
		}),
	}
	f := cc.Flags()
	f.StringVar(&query.Type, "destination", "", "print the permission policy for sqs, s3 or eventbridge")
	f.StringVar(&query.TenantID, "tenant", "", "tenant that will own the endpoint")
	f.StringVar(&query.PartnerID, "partner", "", "partner that will own the endpoint")
	f.StringVar(&query.Region, "aws-region", "", "the region, if the URL does not name it")
	f.StringVar(&query.EventBus, "event-bus", "", "for eventbridge: the bus's name or ARN")
	f.StringVar(&query.RoleARN, "aws-role-arn", "", "for eventbridge: a role in the bus's account")
	kit.Offer(cc, "destination", "sqs", "s3", "eventbridge")
	return cc
}

func destinationSetup(c *kit.CLI, setup client.DestinationSetup) error {
	if c.JSON {
		return c.Out.Value(setup)
	}
	allowed := strings.Join(setup.Types, ", ")
	if allowed == "" {
		allowed = "none"
	}
	if err := c.Out.Fields("allowed types", allowed, "external ID", setup.ExternalID, "principal", setup.Principal); err != nil {
		return err
	}
	for _, policy := range [][2]string{{"Permission policy", setup.PermissionPolicy}, {"Trust policy", setup.TrustPolicy}} {
		if policy[1] == "" {
			continue
		}
		if _, err := fmt.Fprintf(c.Out.W, "\n%s:\n%s\n", policy[0], policy[1]); err != nil {
			return err
		}
	}
	if setup.Principal == "" {
		c.Hint("The server has no AWS identity, so it cannot assume roles. Use an access key.")
	}
	return nil
}
