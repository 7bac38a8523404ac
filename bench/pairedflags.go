package main

import (
	"context"
	"flag"
	"io"

	"github.com/surehook/surehook/bench/paired"
)

func defineCompare(fs *flag.FlagSet) job {
	var o paired.Options
	o.RegisterFlags(fs)
	return job{
		check: func(arguments []string) error {
			if len(arguments) > 0 {
				o.Against = arguments[0]
			}
			return o.Complete(fs)
		},
		run: func(ctx context.Context, _, progress io.Writer) (report, error) {
			return paired.Run(ctx, o, progress)
		},
	}
}

func defineRetention(fs *flag.FlagSet) job {
	var o paired.RetentionOptions
	o.RegisterFlags(fs)
	return job{
		check: func([]string) error { return o.Validate() },
		run: func(ctx context.Context, out, progress io.Writer) (report, error) {
			return nil, paired.RunRetention(ctx, o, out, progress)
		},
	}
}

func defineSoak(fs *flag.FlagSet) job {
	var o paired.SoakOptions
	o.RegisterFlags(fs)
	return job{
		check: func([]string) error { return o.Validate() },
		run: func(ctx context.Context, out, progress io.Writer) (report, error) {
			return nil, paired.RunSoak(ctx, o, out, progress)
		},
	}
}
